package ssh

import (
	"os"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestLockNeedsEachMember(t *testing.T) {
	sound, _ := startHost(t)
	dead, server := startHost(t)
	server.Stop()
	dir := t.TempDir()
	silent := LockFile{host: dead, path: dir + "/second", need: ifReached}
	for name, c := range map[string]struct {
		second LockFile
		isHeld bool
	}{
		"a host has died within an operation": {second: silent, isHeld: true},
		"a host that was just read is silent": {second: silent.Required()},
		"a host answers, and can't be locked": {second: LockFile{host: sound, path: "/dev/null/lock", need: ifReached}},
	} {
		release, err := Lock(limit(t), []LockFile{{host: sound, path: dir + "/first"}, c.second}, dir, func(error) {})
		if (err == nil) != c.isHeld {
			t.Errorf("%s: %v", name, err)
		}
		if err == nil {
			release()
		}
	}
}

func TestLockOfACloneWithTheSameNameIsNotOurs(t *testing.T) {
	h, _ := startHost(t)
	dir := t.TempDir()
	name, err := os.Hostname()
	must(t, err)
	must(t, os.WriteFile(dir+"/lock", []byte(name+":"+dir), 0o600))
	if _, err := Lock(limit(t), []LockFile{{host: h, path: dir + "/lock"}}, dir, func(error) {}); lab.VerdictOf(err) != lab.Fail {
		t.Errorf("got %v, want a refusal", err)
	}
}
