package found

import "github.com/etcdrill/etcdrill/lab"

// Note is a cause that only the supervisor of a member can see, such as a probe that kills it.
type Note struct {
	What string
	// Fix has the commands that help, each with its act. Those without members are about the member of the note.
	Fix []lab.Advice
	// Blocks says that the member can't work until a person has done that, whatever data it gets.
	Blocks bool `json:",omitempty"`
	// Unsettled says that the member is still starting, so that its answers prove nothing yet.
	Unsettled bool `json:",omitempty"`
	// LostData says that the cluster lacks its earlier data, however well it works.
	LostData bool `json:",omitempty"`
}
