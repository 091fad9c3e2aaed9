package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// obstacles are what keeps an operation from succeeding, all at once.
type obstacles struct {
	found   []obstacle
	unknown []error // what could not be determined
}

type obstacle struct {
	what    lab.Message // with its remedy
	members []string    // none: it is about the cluster
}

// add adds an obstacle, or a member to one that others have too.
func (o *obstacles) add(member, format string, args ...any) {
	what := lab.Messagef(format, args...)
	at := slices.IndexFunc(o.found, func(x obstacle) bool { return x.what.String() == what.String() })
	if at < 0 {
		at = len(o.found)
		o.found = append(o.found, obstacle{what: what})
	}
	if member != "" {
		o.found[at].members = append(o.found[at].members, member)
	}
}

// addError adds what a check of a member, or of the cluster, has returned.
func (o *obstacles) addError(member string, err error) {
	var f *lab.Failure
	switch {
	case err == nil:
	case lab.VerdictOf(err) == lab.Fail && errors.As(err, new(*lab.AdviceError)):
		o.add(member, "%s", err)
	case lab.VerdictOf(err) == lab.Fail && errors.As(err, &f):
		o.add(member, "%s", f)
	case member != "":
		o.unknown = append(o.unknown, fmt.Errorf("%s: %w", member, err))
	default:
		o.unknown = append(o.unknown, err)
	}
}

// err is nil if nothing was found and everything is known.
func (o *obstacles) err() error {
	if len(o.found) == 0 {
		return errors.Join(o.unknown...)
	}
	var lines []lab.Message
	for _, x := range o.found {
		if len(x.members) > 0 {
			x.what = lab.Messagef("%s: %s", strings.Join(x.members, ", "), x.what)
		}
		lines = append(lines, x.what)
	}
	for _, err := range o.unknown {
		lines = append(lines, lab.Messagef("not known: %s", err))
	}
	if len(lines) == 1 {
		return lab.Failf("%s", lines[0])
	}
	return lab.Failf("found %d blockers:\n  %s", len(lines), lab.JoinMessage(lines, "\n  "))
}

// readForRelease reads the parts of the survey that checkRelease needs.
func readForRelease(ctx context.Context, reader *survey.Reader, members survey.Records, to string) error {
	older := members.Where(func(r *survey.Record) bool {
		return versions.Numbers(r.Answer.Status.Version)[1] < versions.Numbers(to)[1]
	})
	err := cmp.Or(reader.Read(ctx, survey.Host, members...), reader.Read(ctx, survey.OwnList, members...))
	return cmp.Or(err, reader.Read(ctx, survey.Logs, older...))
}

func checkRead(r *survey.Record) error {
	switch {
	case r.Unread != nil:
		return errors.New(r.Unread.Why)
	case !r.HasConfig:
		return errors.New("it has no configuration")
	case len(r.Members) == 0:
		return errors.New("it has not told its member list")
	}
	return nil
}

// checkRelease finds what keeps a member from running another release, in its data and its
// settings. It returns its settings that get another key.
func (o *obstacles) checkRelease(ctx context.Context, e *lab.Env, m *lab.Node, r *survey.Record, will string) []string {
	from, ferr := versions.Parse(r.Answer.Status.Version)
	to, terr := versions.Parse(will)
	if err := errors.Join(ferr, terr); err != nil {
		o.addError(m.Name, err)
		return nil
	}
	renamed := o.checkSettings(m, r.Config, from[1], to[1], newLocator(ctx, e, m))
	if to[1] != from[1]+1 {
		return renamed
	}
	if !r.HasLog() {
		o.addError(m.Name, errors.New(r.WhyNoLog()))
		return renamed
	}
	switch to[1] {
	case 6:
		o.addError(m.Name, o.checkV2(ctx, m, r.Log, to))
		o.addError(m.Name, o.checkMemberList(ctx, m, r, from))
	case 7:
		if r.Log.Old > 0 {
			o.add(m.Name, "the log still has entries from etcd 3.5, and etcd 3.7 won't start with them. "+
				"They disappear with raft's next snapshot. Lower snapshot-count and restart the members to get one soon (`%s`)",
				lab.StepCommand("do", "reconfigure"))
		}
	}
	return renamed
}

// checkSettings finds settings that another minor release doesn't have.
func (o *obstacles) checkSettings(m *lab.Node, s settings.Settings, from, minor int, locate locator) (renamed []string) {
	canRewrite := !m.IsFound()
	if !canRewrite {
		s = settings.Found(m)
	}
	_, changes := s.ForMinor(minor)
	_, alreadyLost := s.ForMinor(from)
	for _, c := range changes {
		isIgnoredToday := c.Now == "" && slices.Contains(alreadyLost, c) // The member runs, so that is no flag.
		switch {
		case !canRewrite && isIgnoredToday:
		case !canRewrite:
			remedy := describeRemedy(c, locate(c.Key))
			o.add(m.Name, "etcd 3.%d has no setting %s. It won't start with that flag, and ignores it in a file or an environment variable. %s", minor, settings.DescribeKey(settings.FlagOf(c.Key)), remedy)
		case c.Now != "":
			renamed = append(renamed, c.String())
		case c.Idle:
		case c.Key == "enable-v2":
			o.add(m.Name, "etcd 3.%d has no v2 API, but this member serves it. Move its clients to the v3 API, and remove the "+
				"enable-v2 setting (`%s`)", minor, lab.StepCommand("do", "reconfigure"))
		default:
			o.add(m.Name, "etcd 3.%d has no setting %s, or has two values for it. Remove what the member can do without (`%s`)",
				minor, settings.DescribeKey(c.Key), lab.StepCommand("do", "reconfigure"))
		}
	}
	return renamed
}

// describeRemedy tells the owner what to do about a setting. place says where it is given, and may be empty.
func describeRemedy(c settings.KeyChange, place string) string {
	if c.Now == "" {
		return "Remove " + cmp.Or(place, "it")
	}
	remedy := "Use " + settings.DescribeKey(settings.FlagOf(c.Now))
	if place != "" {
		remedy += " instead of " + place
	}
	return remedy
}

// checkV2 finds what is left of the API v2 (FE67).
func (o *obstacles) checkV2(ctx context.Context, m *lab.Node, log datadir.Log, to [3]int) error {
	keys, err := datadir.ReadV2Keys(ctx, m, log.Snapshot, to)
	if err != nil {
		return err
	}
	remedy := lab.Messagef("Delete what is left of them with `etcdctl rm --recursive` from 3.5, ETCDCTL_API=2 and the "+
		"enable-v2 setting. Then remove that setting, lower snapshot-count and restart the members, so that raft takes a "+
		"snapshot without them (`%s`)", lab.StepCommand("do", "reconfigure"))
	if len(keys) > 0 {
		o.add(m.Name, "the v2 store has keys, such as %s. etcd 3.6 won't start with them. %s", keys[0], remedy)
	}
	if log.V2.Index > 0 {
		o.add(m.Name, "the log has v2 API requests, such as %s. etcd 3.6 panics when it reads them. %s", log.V2.What, remedy)
	}
	return nil
}

// checkMemberList compares the members that 3.5 knows with those in the database of a member. 3.6
// believes the database (FE49).
func (o *obstacles) checkMemberList(ctx context.Context, m *lab.Node, r *survey.Record, from [3]int) error {
	stored, err := r.ReadStoredMembers(ctx, m)
	if err != nil {
		return err
	}
	wrong := compareMemberLists(r.Members, stored)
	if len(wrong) == 0 {
		return nil
	}
	remedy := lab.Messagef("Restart all members, so that each corrects it (`%s`)", lab.StepCommand("member", "rolling-restart"))
	if slices.Compare(from[:], corrects[:]) < 0 {
		remedy = lab.Messagef("Upgrade all members to the newest 3.5 first, and restart them once more (`%s`)",
			lab.StepCommand("member", "rolling-restart"))
	}
	o.add(m.Name, "etcd 3.6 would start with a wrong member list: %s. %s", strings.Join(wrong, ", "), remedy)
	return nil
}

// corrects is the first release whose members correct the list in the database when they start.
var corrects = [3]int{3, 5, 26}

// compareMemberLists says what is wrong in the second list. Names may be missing there: each member
// reports its own when it starts.
func compareMemberLists(right, stored []etcd.Listed) (wrong []string) {
	for _, x := range right {
		at := slices.IndexFunc(stored, func(o etcd.Listed) bool { return o.ID == x.ID })
		switch {
		case at < 0:
			wrong = append(wrong, x.Name+" is missing")
		case stored[at].Learner != x.Learner && x.Learner:
			wrong = append(wrong, x.Name+" is a voting member")
		case stored[at].Learner != x.Learner:
			wrong = append(wrong, x.Name+" is a learner")
		case !slices.Equal(slices.Sorted(slices.Values(stored[at].PeerURLs)), slices.Sorted(slices.Values(x.PeerURLs))):
			wrong = append(wrong, x.Name+" has different peer URLs")
		}
	}
	for _, x := range stored {
		if !slices.ContainsFunc(right, func(o etcd.Listed) bool { return o.ID == x.ID }) {
			wrong = append(wrong, strings.TrimSpace("the removed member "+x.Name)+" "+x.HexID()+" returns")
		}
	}
	return wrong
}
