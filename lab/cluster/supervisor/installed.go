package supervisor

import (
	"path"
)

// UnitDir is where an administrator's units are.
const UnitDir = "/etc/systemd/system"

// An etcd that etcdrill installs for an existing cluster stays when the lab is removed, if it is a member then. So nothing
// of it is in the directory of the lab.
const (
	InstalledBinary = "/usr/local/bin/etcd"
	InstalledConfig = "/etc/etcd/etcd.yaml" // only while it is a member
	// KeptManifest is the manifest of one that was a static Pod, for the way back.
	KeptManifest = "/etc/etcd/static-pod.yaml"
)

// InstalledUnit runs such an etcd. It doesn't start while that is no member.
const InstalledUnit = `
[Unit]
Description=etcd
After=network-online.target
Wants=network-online.target
ConditionPathExists=` + InstalledConfig + `

[Service]
Type=notify
ExecStart=` + InstalledBinary + ` --config-file ` + InstalledConfig + `
Restart=always
RestartSec=5s
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`

// LabUnit is the unit that a program of a lab runs in.
func LabUnit(id, program string) string { return "etcdrill-" + id + "-" + program + ".service" }

// DropInDir is where systemd finds what holds until the next boot.
const DropInDir = "/run/systemd/system"

// DropInName is the name of the file with which a lab holds a unit. The tilde sorts it after the owner's drop-ins, so it has the last word.
func DropInName(id string) string { return "~etcdrill-" + id + ".conf" }

// DropInPath is where a unit has that file.
func DropInPath(id, unit string) string { return path.Join(DropInDir, unit+".d", DropInName(id)) }
