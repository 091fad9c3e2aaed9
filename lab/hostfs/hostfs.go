// Package hostfs changes files so that a power cut leaves the old file or the new one, and never a part of one.
package hostfs

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/etcdrill/etcdrill/lab"
)

// functions are described at Script. The temporary file begins with a dot, so that the kubelet doesn't take it
// for a manifest. A file that is a mount point, as /etc/hosts in a container, can only be written in place.
const functions = `flush() { sync "$@" 2>/dev/null || sync; }
move() { mv -f -- "$1" "$2" && flush "${2%/*}/" "${1%/*}/"; }
copy() { _new=${2%/*}/.${2##*/}.part; rm -f -- "$_new" && cp -Pp -- "$1" "$_new" && flush "$_new" && move "$_new" "$2"; }
rewrite() {
	_to=$(readlink -f -- "$2") || return
	if grep -qsF " $_to " /proc/self/mountinfo; then cat -- "$1" >"$_to" && flush "$_to"; return; fi
	_new=${_to%/*}/.${_to##*/}.part
	cp -a -- "$_to" "$_new" && cat -- "$1" >"$_new" && flush "$_new" && move "$_new" "$_to"
}
`

// Script is the command that runs a shell script with arguments. The script can call these functions, with
// absolute paths. When they return, the change is on disk.
//
//	move FROM TO      renames a file or directory
//	copy FROM TO      replaces TO by a copy of FROM, with the owner and mode of FROM
//	rewrite FROM TO   gives the existing file TO the content of FROM; its owner, mode and links to it stay
//	flush PATH...     writes files and directories to disk
func Script(script string, args ...string) lab.Cmd {
	return lab.Cmd{Dir: "/", Argv: append([]string{"sh", "-c", functions + script, "sh"}, args...)}
}

// Move is the command that renames a file or directory on a host. The new name is on disk when it ends.
func Move(from, to string) lab.Cmd {
	return lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", `mv -- "$1" "$2" && { sync "${2%/*}/" "${1%/*}/" 2>/dev/null || sync; }`, "sh", from, to}}
}

// Rename is Move for a file of this machine.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(lab.SyncDir(filepath.Dir(to)), lab.SyncDir(filepath.Dir(from)))
}
