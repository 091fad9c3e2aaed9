package ssh

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestThisMachineIsAHost(t *testing.T) {
	needLinux(t)
	t.Setenv("ETCDCTL_ENDPOINTS", "elsewhere")
	for _, way := range []string{"served", "shell"} {
		t.Run(way, func(t *testing.T) {
			newHost := func() *Host {
				h := hostAt(t, newLocalLogin(), newNetwork(false), SudoNo)
				if way == "shell" {
					must(t, os.RemoveAll(filepath.Dir(h.executable())))
				}
				return h
			}
			testRun(t, newHost())
			testFiles(t, newHost())
			if strings.Contains(run(t, newHost(), "env"), "ETCDCTL_ENDPOINTS") {
				t.Error("commands get the login's settings of etcdctl")
			}
		})
	}

	other := hostAt(t, Login{Machine: "another-machine"}, newNetwork(false), SudoNo)
	if other.Connect(limit(t)) == nil {
		t.Error("the localhost of another machine is taken for this one")
	}
}

func TestOnlyPlainLocalhostIsThisMachine(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	for text, want := range map[string]bool{
		"localhost":                     true,
		"hosts: [LocalHost]":            true,
		"hosts: [{address: localhost}]": true,
		"localhost:22":                  false,
		"root@localhost":                false,
		"127.0.0.1":                     false,
		"Host localhost":                false,
		"Host vm\n HostName localhost":  false,
	} {
		inv, err := inventoryOf(t, text+"\n")
		must(t, err)
		if login := inv.Hosts[0].Login; (login.Machine != "") != want {
			t.Errorf("%q is reached as %s", text, login)
		}
	}
}
