package main

import "testing"

// The cluster still serves, because the member with the wrong URL connects to the other one.
//
//test:needs labs
func TestRecoverCorrectsAPeerURL(t *testing.T) {
	o := sickLab(t, "--members", "2")
	o.run(0, "", "do", "member-update", "--member", "m2", "--url", "wrong")
	o.change("Correct 1 peer URL", "recover")
	o.run(0, "Nothing to do", "recover")
	o.haveKeys("m1,m2")
}
