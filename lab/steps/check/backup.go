package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

// Backup asks about saved backups of the lab.
type Backup struct {
	lab.Zeros
	Backup string   `zero:"no" doc:"backup name or label, or latest; all its parts must be valid"`
	Live   string   `oneof:"true false" zero:"no" doc:"whether the lab's keys, users, roles, configuration and members now match the backup: true or false"`
	Served string   `oneof:"true false" zero:"no" doc:"whether the cluster was working when it was saved: true or false"`
	Lacks  []string `doc:"strings that the list of missing parts must contain; []: no part may be missing"`
	Before string   `zero:"no" doc:"the operation for which etcdrill saved it"`
	Store  string   `doc:"store: DIRECTORY, ssh://HOST/PATH or s3://BUCKET/PREFIX?endpoint=URL (default: the lab's store)"`
	Stored int      `default:"-1" doc:"number of backups in the store"`
}

func (s *Backup) Valid() error {
	switch {
	case s.Stored < -1:
		return errNegativeCount
	case slices.Contains(s.Lacks, ""):
		return lab.KeyErrorf("{lacks}: an empty text would check nothing")
	case s.Backup == "" && s.Stored < 0:
		return lab.KeyErrorf("expected {backup} or {stored}")
	case s.Backup == "" && (s.Live != "" || s.Served != "" || len(s.Lacks) > 0 || s.Before != ""):
		return lab.KeyErrorf("{live}, {served}, {lacks}, {before}: expected with {backup}")
	}
	return nil
}

func (*Backup) Doc() string { return "Verify a backup, or compare it with the lab" }

// Holds looks at the store, and with live at the lab.
func (s *Backup) Holds(ctx context.Context, e *lab.Env) error {
	store, err := countStored(ctx, e, s.Store, backup.OfHosts, s.Stored)
	if err != nil || s.Backup == "" {
		return err
	}
	found, err := store.Find(ctx, backup.OfHosts, s.Backup)
	if err != nil {
		return err
	}
	if err := found.Verify(ctx, ""); err != nil {
		return err
	}
	b := found.Backup
	if want, given := parseYesNo(s.Served); given && b.Served != want {
		return &lab.Failure{What: "the cluster of backup " + found.Name, Want: "served: " + s.Served, Got: fmt.Sprint(b.Served)}
	}
	if s.Before != "" && b.Before != s.Before {
		return &lab.Failure{What: "backup " + found.Name, Want: "saved by etcdrill before " + s.Before, Got: fmt.Sprintf("%q", b.Before)}
	}
	if s.Lacks != nil && len(s.Lacks) == 0 && len(b.Missing) > 0 {
		return &lab.Failure{What: "what backup " + found.Name + " lacks", Want: "nothing", Got: strings.Join(b.Missing, "; ")}
	}
	for _, word := range s.Lacks {
		if missing := strings.Join(b.Missing, "; "); !strings.Contains(missing, word) {
			return &lab.Failure{What: "what backup " + found.Name + " lacks", Want: word, Got: missing}
		}
	}
	want, given := parseYesNo(s.Live)
	if !given {
		return nil
	}
	d, err := backup.Diff{Kind: backup.OfHosts, Store: s.Store}.ToRestore(ctx, e, found.Name)
	if err != nil {
		return err
	}
	return sameAsLive("backup "+found.Name, d.Lines(), want)
}

// countStored opens a store, and counts what there is of a kind unless want is
// less than 0.
func countStored(ctx context.Context, e *lab.Env, ref string, kind backup.Kind, want int) (backup.Store, error) {
	store, err := backup.OpenStore(e, ref)
	if err != nil || want < 0 {
		return store, err
	}
	all, err := store.List(ctx, kind)
	if err != nil {
		return store, fmt.Errorf("%ss could not be counted: %w", kind, err)
	}
	var names []string
	for _, x := range all {
		names = append(names, x.Name)
	}
	if len(all) != want {
		return store, &lab.Failure{What: fmt.Sprintf("stored %ss", kind), Want: fmt.Sprint(want), Got: fmt.Sprintf("%d: %s", len(all), strings.Join(names, ", "))}
	}
	return store, nil
}

// sameAsLive judges the differences between what was saved and the lab.
func sameAsLive(what string, lines []string, want bool) error {
	if (len(lines) == 0) == want {
		return nil
	}
	f := &lab.Failure{What: "the lab and " + what, Want: "to be the same", Got: fmt.Sprintf("%d differences", len(lines))}
	if !want {
		f.Want, f.Got = "to differ", "no difference"
	} else {
		f.Got += ", the first is " + lines[0]
	}
	return f
}
