package lab

// Exercise hands the cluster over to people, who solve a problem there. A run without people performs
// the solution.
type Exercise struct {
	Text     string   `yaml:"-" json:"text"` // what people are to do
	Given    []Step   `yaml:"given" json:"given,omitempty" doc:"steps that create the problem; going back repeats them"`
	Commands []string `yaml:"commands" json:"commands,omitempty" doc:"commands that students may use, such as [do start, etcdctl] (default: everything an exercise can allow, except heal)"`
	Hints    []string `yaml:"hints" json:"hints,omitempty" doc:"hints, revealed one at a time"`
	Solution []Step   `yaml:"solution" json:"solution" need:"yes" doc:"steps that solve it; students can have them run one at a time"`
	Goal     []Step   `yaml:"goal" json:"goal" need:"yes" doc:"checks; the exercise is solved when all of them hold"`
}

// inner lists the steps in a step.
func (s *Step) inner() [][]Step {
	if x := s.Exercise; x != nil {
		return [][]Step{x.Given, x.Solution, x.Goal}
	}
	return [][]Step{s.Steps}
}

// GoalResult is what a check of a goal has found.
type GoalResult struct {
	Text    string  `json:"text"`
	Verdict Verdict `json:"verdict"` // error: it could not tell
	Want    string  `json:"want,omitempty"`
	Got     string  `json:"got,omitempty"`
}

// ExerciseCommands are the commands that an exercise can allow, beside those that only show something.
var ExerciseCommands = map[string]string{
	"etcdctl":           "commands for keys, members, alarms, space and snapshots",
	"do":                "all actions below",
	"do start":          "start a member",
	"do stop":           "stop a member",
	"do restart":        "restart a member",
	"do compact":        "forget old revisions",
	"do defrag":         "reclaim space in the database file",
	"do disarm":         "end alarms",
	"do member-add":     "add a member",
	"do member-remove":  "remove a member from the list",
	"do member-promote": "promote a learner to a voting member",
	"do move-leader":    "choose another leader",
	"heal":              "end a fault that you can't repair, such as a network partition",
	"member":            "all operations below",
	"member replace":    "replace a member with one on another host",
	"member grow":       "add voting members",
	"member shrink":     "remove voting members",
	"member free-space": "clear a NOSPACE alarm",
	"member repair":     "rebuild a member whose data is wrong",
	"recover-quorum":    "recover a cluster that lost its quorum",
	"restore":           "restore a snapshot",
	"restore-prefix":    "restore some keys",
	"snapshot save":     "save a snapshot",
	"resume":            "resume an interrupted operation",
	"rollback":          "undo an interrupted operation",
}
