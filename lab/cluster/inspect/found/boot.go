package found

import "strings"

// Boot says why a unit won't start when its host boots. It is empty if it will, or if that is unknown.
type Boot string

// The reasons.
const (
	NotEnabled Boot = "is not enabled"
	NoInstall  Boot = "has no [Install] section, and no other unit wants it"
)

// CheckBoot says why nothing starts the unit at boot. Units of labs, and those that a lab holds, are up to etcdrill.
func (u SystemdUnit) CheckBoot() Boot {
	isOurs := strings.Contains(u["Id"]+u["DropInPaths"], "etcdrill-")
	isPulledIn := u["WantedBy"]+u["RequiredBy"]+u["BoundBy"]+u["UpheldBy"]+u["TriggeredBy"] != ""
	switch state := u["UnitFileState"]; {
	case isOurs:
	case state == "enabled-runtime":
		return NotEnabled
	case isPulledIn:
	case state == "disabled", state == "linked":
		return NotEnabled
	case state == "static":
		return NoInstall
	}
	return ""
}
