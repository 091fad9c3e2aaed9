package lab

// The kinds of events around a step that gives the store other data, such as a restore. Name identifies the replacement.
const (
	EventReplacing = "replacing" // from now on, members may serve the other data
	EventReplaced  = "replaced"  // the replacement is complete, or was undone before a client wrote to the other data
)

// BeginReplacement records that members may serve other data from now on. Unless EndReplacement follows with the
// same name, the judge doesn't blame etcd for the data that clients saw.
func (e *Env) BeginReplacement(name string) { e.Journal.Add(Event{Kind: EventReplacing, Name: name}) }

// EndReplacement records that it is known again which data the members serve.
func (e *Env) EndReplacement(name string) { e.Journal.Add(Event{Kind: EventReplaced, Name: name}) }
