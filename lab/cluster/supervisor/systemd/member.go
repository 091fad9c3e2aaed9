package systemd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// foundEtcd is the etcd of a unit that was there before the lab, or that stays after it. As long as
// it is stopped it also doesn't start when its host boots: the data of a removed member must not
// serve again.
type foundEtcd struct {
	unit
	config string // see supervisor.Program. It doesn't exist while the etcd is no member.
	found  *supervisor.Member
	source source
	wasPod bool // so the unit has no settings of its own
	// stopped is the path of supervisor.StoppedFile.
	stopped string
	// grace is how long it may take to stop before it is killed.
	grace time.Duration
}

// stopGrace is shorter than the limit of a step. A former leader may never finish its shutdown (FE71), and a unit's own
// limit is usually 90 s, or endless. A kill loses nothing that was acknowledged.
const stopGrace = 20 * time.Second

func (u *foundEtcd) Start(ctx context.Context) error {
	if member, err := supervisor.IsMember(u.config); err != nil || !member {
		return errors.Join(err, fmt.Errorf("%s is not a member: %s does not exist", u.name, u.config))
	}
	values, err := u.changeSettings(ctx)
	if err := errors.Join(err, u.giveFiles(ctx)); err != nil {
		return err
	}
	if len(values) == 0 {
		return errors.Join(u.forgetStop(), u.enableAndStart(ctx))
	}

	if err := u.enableAndStart(ctx); err != nil {
		return err
	}
	if err := u.confirmStart(ctx, values); err != nil {
		return err
	}
	canRestart, err := u.endFirstStart(ctx, values)
	if err != nil || !canRestart {
		return err
	}
	return u.forgetStop()
}

// changeSettings gives the unit the settings of the lab, and returns those that must be read back.
func (u *foundEtcd) changeSettings(ctx context.Context) (map[string]string, error) {
	if u.wasPod {
		return nil, u.writeFormerPod(ctx, "")
	}
	if !u.found.EditsFiles {
		return nil, nil
	}
	if state, err := u.State(ctx); err != nil || state.Running { // It won't read them.
		return nil, err
	}
	return u.source.prepareStart(ctx)
}

// forgetStop lets the end of the lab start the member.
func (u *foundEtcd) forgetStop() error {
	if err := os.Remove(u.stopped); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (u *foundEtcd) enableAndStart(ctx context.Context) error {
	if u.found.Enabled {
		if _, err := Systemctl(ctx, "enable", "-q", "--no-reload", u.name); err != nil {
			return err
		}
	}
	return u.unit.Start(ctx)
}

func (u *foundEtcd) Stop(ctx context.Context) error {
	if err := u.disableAndStop(ctx); err != nil || !u.found.EditsFiles {
		return err
	}
	return u.source.files.settle(ctx)
}

func (u *foundEtcd) disableAndStop(ctx context.Context) error {
	if u.found.Enabled {
		if _, err := Systemctl(ctx, "disable", "-q", "--no-reload", u.name); err != nil {
			return err
		}
	}

	stopped := make(chan error, 1)
	go func() { stopped <- u.unit.Stop(ctx) }()
	select {
	case err := <-stopped:
		return err
	case <-time.After(u.grace):
	}
	_ = u.Signal(ctx, "KILL") // If that fails, the stop may still end by itself.
	return <-stopped
}

func (u *foundEtcd) Revive(ctx context.Context) error {
	if member, err := supervisor.IsMember(u.config); err != nil || !member {
		return err
	}
	if _, err := os.Stat(u.stopped); err == nil {
		return u.release(ctx)
	}
	return errors.Join(supervisor.Resume(ctx, u), u.release(ctx), u.Start(ctx))
}

// giveScript gives files to a user, and adds the user if a new host lacks it.
//
//	$1 user  $2 data directory  $3 WAL directory, if it is separate  $4… other files, which need not exist
const giveScript = `user=$1
shift
id -- "$user" >/dev/null 2>&1 ||
	PATH=$PATH:/usr/sbin useradd --system --user-group --home-dir "$1" --shell /usr/sbin/nologin -- "$user"
mkdir -p -m 700 -- "$1"
[ -z "$2" ] || [ -e "${2%/*}/" ] || install -d -m 700 -o "$user" -- "${2%/*}"
for f; do [ ! -e "$f" ] || chown -RH -- "$(id -u -- "$user"):$(id -g -- "$user")" "$f"; done
for f; do case $f in /etc/etcd/*) [ ! -e "$f" ] || chmod a+x /etc/etcd ;; esac; done`

// giveFiles gives the data to the user that the etcd runs as, and the files of a new member too. Operations write them as root.
func (u *foundEtcd) giveFiles(ctx context.Context) error {
	if user := u.found.User; user != "" {
		argv := []string{"-ec", giveScript, "sh", user, u.found.DataDir, u.found.WALDir}
		switch {
		case u.found.Spare && u.found.EditsFiles: // Its other files have the owners of its peer's.
			argv = append(argv, settings.ListSecretFiles(u.found.Start)...)
		case u.found.Spare:
			argv = append(argv, settings.InstalledPKI, u.config)
		}
		if out, err := exec.CommandContext(ctx, "sh", argv...).CombinedOutput(); err != nil {
			return fmt.Errorf("can't give etcd's files to user %s: %w: %s", user, err, bytes.TrimSpace(out))
		}
		return nil
	}
	info, err := os.Stat(u.found.DataDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // it makes the directory
	}
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}
	give := func(file string) error { return os.Lchown(file, int(owner.Uid), int(owner.Gid)) }
	return filepath.WalkDir(u.found.DataDir, func(file string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return give(file)
	})
}
