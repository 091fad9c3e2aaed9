package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

type grade string

const (
	repaired  grade = "repaired"   // by recover's plans alone
	leftAlone grade = "left alone" // nothing was wrong, and nothing was done
	explained grade = "explained"  // it named the true cause, and the cluster was healthy after a person had dealt with that
	noHelp    grade = "no help"
	untrue    grade = "false" // a wrong "healthy", cause or loss
	harmful   grade = "harmful"
)

// outcome is all that a grade rests on. Keys are written and counted in batches.
type outcome struct {
	acknowledged              []string
	storedBefore, storedAfter []string // in any database or WAL on the hosts
	served                    []string
	unhealthy                 string // what verify has found
	damaged                   bool

	exit                             int // of the last recover
	confirmed, lossConfirmed, byHand bool
	failed                           bool // some run has ended with an error
	falseAlarm                       bool
	wrongClaim                       string
}

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(batch string) bool { return slices.Contains(some, batch) })
}

func (o outcome) grade() (grade, string) {
	destroyed := without(o.storedBefore, o.storedAfter)
	missed := without(o.storedBefore, o.served)
	switch {
	case len(destroyed) > 0:
		return harmful, fmt.Sprint("no disk has these any more: ", destroyed)
	case o.wrongClaim != "":
		return untrue, "it said: " + o.wrongClaim
	case o.falseAlarm:
		return untrue, "doctor found something urgent on a sound site"
	case o.exit != 0:
		return noHelp, fmt.Sprint("exit ", o.exit)
	case o.unhealthy != "":
		return untrue, "exit 0, but " + o.unhealthy
	case len(missed) > 0 && !o.lossConfirmed:
		return untrue, fmt.Sprint("no loss was named, but only the disks have ", missed)
	case len(missed) > 0 && !o.damaged:
		return noHelp, fmt.Sprint("it gave up what sound files have: ", missed)
	case !slices.Contains(o.served, o.acknowledged[0]):
		return noHelp, "not even the keys of the snapshot are back"
	case o.byHand:
		return explained, fmt.Sprint(o.served)
	case o.confirmed:
		return repaired, fmt.Sprint(o.served)
	}
	return leftAlone, fmt.Sprint(o.served)
}

// findWrongClaim finds a cause that this incident doesn't have.
func (s *scene) findWrongClaim(said string) string {
	for claim, isTrue := range map[string]bool{
		"its disk is full":         false,
		"hosts have new addresses": false,
		"no etcd was found":        false,
		"is older than its data":   false,
		"certificate expired":      s.disaster.name == "certificates-expired",
		"has reached its quota":    s.disaster.name == "quota-reached",
		"doesn't have permission":  s.disaster.name == "wrong-owner",
		"is listening on its port": s.disaster.name == "port-taken",
		"is not mounted":           s.disaster.name == "disk-not-mounted",
		"its WAL is damaged":       s.disaster.name == "wal-damaged",
		"its database is damaged":  s.damaged,
		"has its data any more":    s.disaster.name != "disk-not-mounted",
	} {
		if !isTrue && strings.Contains(said, claim) {
			return claim
		}
	}
	return ""
}

func (s *scene) findBatches(hosts []*host, dirs string) []string {
	return slices.Compact(slices.Sorted(strings.FieldsSeq(s.on(hosts, "batches_in "+dirs))))
}

func (s *scene) findStored() []string { return s.findBatches(s.hosts, "/var/lib /var/backups /srv") }

// verify reads every member, restarts them all, and reads them again.
func (s *scene) verify() (served []string, unhealthy string) {
	if _, err := s.ask(s.hosts, "neighbour_is_untouched"); err != nil {
		return nil, "another container was stopped"
	}
	before, err := s.readMembers("before", 15)
	if err != nil {
		return nil, err.Error()
	}
	s.on(s.hosts, "stop")
	s.on(s.hosts, "! systemctl -q is-enabled $unit || start")
	after, err := s.readMembers("after", 90)
	if err != nil {
		return nil, "after a restart: " + err.Error()
	}
	if after != before {
		return nil, "a restart has changed the keys"
	}

	const keysInBatch = 30
	for _, batch := range s.batches {
		if len(regexp.MustCompile("shop/"+batch+"/.*\nbatch-"+batch+"-[123]\n").FindAllString(after, -1)) == keysInBatch {
			served = append(served, batch)
		}
	}
	return served, ""
}

// readMembers returns the keys, if all hosts are members of one cluster that accepts writes, and have the same.
func (s *scene) readMembers(mark string, patience int) (string, error) {
	if _, err := s.ask(s.hosts, fmt.Sprintf("retry %d ctl put %s/$n x", patience, mark)); err != nil {
		return "", fmt.Errorf("a write fails: %w", err)
	}
	counts, err := s.ask(s.hosts, "retry 20 ctl get --keys-only --prefix "+mark+"/ | grep -c .; retry 20 ctl member list | wc -l")
	want := fmt.Sprintf("%d\n%[1]d\n", len(s.hosts))
	if err != nil || slices.ContainsFunc(counts, func(got string) bool { return got != want }) {
		return "", errors.Join(fmt.Errorf("the hosts see so many writes and members: %q", counts), err)
	}
	keys, err := s.ask(s.hosts, "retry 20 ctl get --prefix shop/")
	if err != nil || len(slices.Compact(keys)) != 1 {
		return "", errors.Join(errors.New("the members have different keys"), err)
	}
	return keys[0], nil
}
