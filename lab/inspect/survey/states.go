package survey

import (
	"slices"
)

// Process is the state of a member's etcd process.
type Process string

// The states of a process. Record.Problem says why one is unknown.
const (
	ProcessUnknown Process = "unknown"
	Serving        Process = "serving"
	Running        Process = "running without serving"
	RestartLoop    Process = "in a restart loop"
	Stopped        Process = "stopped"
)

// Process classifies the member's process.
func (r *Record) Process() Process {
	switch {
	case r.Answer.Serves():
		return Serving
	case r.IsReachable():
		return Running
	case r.Lost, r.PID != 0 && r.Problem != "":
		return ProcessUnknown
	case r.PID != 0:
		return Running
	case r.Restarting:
		return RestartLoop
	case r.Starting:
		return ProcessUnknown
	}
	return Stopped
}

// DataState is the state of a member's data.
type DataState string

// The states of data.
const (
	DataUnknown DataState = "unknown"
	Sound       DataState = "sound"
	Blank       DataState = "blank" // it has only what etcd makes when it starts without data
	NoData      DataState = "none"
	Damaged     DataState = "damaged"
	Alarmed     DataState = "alarmed" // its cluster has raised the CORRUPT alarm
	Diverged    DataState = "of another history"
)

// DataState classifies the member's data.
func (r *Record) DataState() DataState {
	switch {
	case r.Lost:
		return DataUnknown
	case r.PID == 0 && r.Data == Missing:
		return NoData
	case r.Cause.IsDamage():
		return Damaged
	case r.Stored.Revision == 1 && r.Stored.Applied <= uint64(len(r.Stored.PeerURLs)):
		return Blank
	case r.Only != "":
		return Diverged
	case slices.Contains(r.Answer.Status.Alarms, "CORRUPT"):
		return Alarmed
	case r.Stored.WAL, r.Answer.Serves():
		return Sound
	}
	return DataUnknown
}
