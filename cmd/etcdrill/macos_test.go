package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// macCommands are what a stock macOS has, of the commands that operations might use.
const macCommands = "awk basename cat chmod cmp cp cut date dd df dirname du env find grep gzip head id ln ls mkdir mktemp mv od ps " +
	"readlink rm rmdir sed sleep sort stat sync tail tar test touch tr uname wc xargs"

// refuseGNU notes and refuses options that only GNU's commands have.
const refuseGNU = `#!/bin/sh
for word; do
	case ${0##*/}:$word in
	env:[!-]*) break ;; # the rest belongs to the command that it runs
	*:--?* | mv:-*T | cp:-*T | ln:-*T | stat:-*c | find:-printf | sed:-i | df:-B* | du:-*b | dd:iflag=* | date:*%N*)
		echo "${0##*/} $word" >>"${0%/*}/refused"
		exit 64
	esac
done
`

//test:needs labs
func TestOperationsNeedOnlyTheCommandsOfMacOS(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	bin := t.TempDir()
	for name := range strings.FieldsSeq(macCommands) {
		if file, err := exec.LookPath(name); err == nil {
			failOn(t, testenv.WriteProgram(filepath.Join(bin, name), []byte(refuseGNU+"exec "+file+` "$@"`), 0o700))
		}
	}
	for _, name := range []string{"sh", "etcdrill"} {
		file, err := exec.LookPath(name)
		failOn(t, errors.Join(err, os.Symlink(file, filepath.Join(bin, name))))
	}

	const script = `has() { [ "$(etcdrill exec m2 -- etcdctl get color --print-value-only)" = "$1" ]; }
etcdrill up mac
etcdrill do put color blue
etcdrill snapshot save --label night
etcdrill do put color green
etcdrill exec m3 -- etcdctl get color
etcdrill do stop m1,m2
etcdrill exec m1 -- rm -r data/member
etcdrill exec m2 -- rm -r data/member
etcdrill recover-quorum
has green
etcdrill restore night --force
has blue
etcdrill backup restore before-recover-quorum --force
has green
mkdir next
cat "$(command -v etcdrill)" /etc/hosts >next/etcd
chmod +x next/etcd
ln next/etcd next/etcdctl
ln next/etcd next/etcdutl
etcdrill upgrade --to next
has green`
	home := t.TempDir()
	t.Cleanup(func() { removeLabs(t, home) })
	cmd := exec.Command("sh", "-exc", script)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "PATH="+bin, "ETCDRILL_HOME="+home, "ETCDRILL_DRIVER=", "ETCDRILL_LAB=")
	out, err := cmd.CombinedOutput()
	refused, _ := os.ReadFile(filepath.Join(bin, "refused"))
	if err != nil || len(refused) > 0 {
		t.Errorf("%v; GNU options: %q\n%s", err, refused, out[max(0, len(out)-2000):])
	}
}
