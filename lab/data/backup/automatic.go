package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// etcdrill saves a backup or a snapshot before each change. Such a save usually has the accident in it, so it never
// takes the place of one that the user has saved.

// IsAutomatic tells whether etcdrill saved it by itself.
func (e Entry) IsAutomatic() bool { return e.Backup != nil && e.Backup.Before != "" }

// WarnIfAutomatic is a line for a plan that restores the entry. It is empty if the user saved it.
func (e Entry) WarnIfAutomatic() string {
	if !e.IsAutomatic() {
		return ""
	}
	return fmt.Sprintf("%s is an automatic save from before %s, so it has what that command replaced", e.Name, e.Backup.Before)
}

// IsAutomaticFile tells whether a file of the store is the data or the index of an automatic save.
func (s Store) IsAutomaticFile(ctx context.Context, file string) bool {
	if !strings.Contains(file, "-"+automatic) {
		return false
	}
	name := strings.TrimSuffix(strings.TrimSuffix(unpackedName(file), dataExt), indexExt)
	return s.entry(ctx, name, nil).IsAutomatic() // users may have such labels too
}

// SaveAutomatic saves a backup before a change.
func SaveAutomatic(ctx context.Context, e *lab.Env, before string) (name string, b *Backup, err error) {
	return (&Save{Label: automatic + before, NoBoot: true, before: before}).Do(ctx, e)
}

// SaveKeysBefore saves a snapshot in the cluster's own store before a command writes keys, and returns its name.
func SaveKeysBefore(ctx context.Context, e *lab.Env, command string) (string, error) {
	name, _, err := (&SaveSnapshot{Label: "before-" + command, NoBoot: true, before: command}).Do(ctx, e)
	if err != nil {
		return "", fmt.Errorf("nothing was changed, because a snapshot of the current keys could not be saved: %w", err)
	}
	return name, nil
}

// SaveMemberBefore saves a snapshot of what one member has, whatever the others serve.
func SaveMemberBefore(ctx context.Context, e *lab.Env, member, op string) error {
	alone := *e
	look := e.Look(ctx)
	own := status(look, member)
	isSplit := slices.ContainsFunc(answering(look), func(other lab.Status) bool { return other.Cluster != own.Cluster })
	if isSplit || own.Leader == "" { // Without a leader its files are quiet, and it may be unable to send a snapshot.
		alone.Cluster = e.Only(func(m *lab.Node) bool { return m.Name == member })
	}
	save := SaveSnapshot{Member: member, Survivor: true, NoBoot: true, Label: automatic + op, before: op}
	if _, _, err := save.Do(ctx, &alone); err != nil {
		return fmt.Errorf("can't save the data of %s before %s: %w. `no-backup` continues without that", member, op, err)
	}
	return nil
}

// FindAutomatic finds the last backup that etcdrill has saved before an operation within a time, if that can be restored
// on the hosts that it has. Otherwise it returns nil.
func FindAutomatic(ctx context.Context, e *lab.Env, op string, from, to time.Time) (*Entry, error) {
	store, err := OpenStore(e, "")
	if err != nil {
		return nil, err
	}
	all, err := store.List(ctx, OfHosts)
	for _, entry := range slices.Backward(all) {
		b := entry.Backup
		if b == nil || b.Before != op || b.Time.Before(from) || b.Time.After(to) {
			continue
		}
		lacksVoter := slices.ContainsFunc(b.Hosts, func(h Host) bool { return h.Role == Voter && h.Problem != "" })
		if entry.Problem == nil && b.Data != nil && !lacksVoter {
			return &entry, nil
		}
	}
	return nil, err
}
