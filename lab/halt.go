package lab

// Halt says how a fault keeps its member from running. It is zero for a fault that doesn't.
type Halt struct {
	Stops    bool // The member does no work until the fault is healed.
	IsSudden bool // It gets no time to hand over, or to answer what it has begun.
	IsSilent bool // Requests to it time out, where they would otherwise be refused.
	Ends     bool // Its process is gone.
}

// FindHalt returns what a kind of fault does to the process that it hits.
func FindHalt(kind string) Halt {
	switch kind {
	case "stop":
		return Halt{Stops: true, Ends: true}
	case "crash", "wipe":
		return Halt{Stops: true, IsSudden: true, Ends: true}
	case "pause":
		return Halt{Stops: true, IsSudden: true, IsSilent: true}
	case "power-off":
		return Halt{Stops: true, IsSudden: true, IsSilent: true, Ends: true}
	}
	return Halt{}
}
