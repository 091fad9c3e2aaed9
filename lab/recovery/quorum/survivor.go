package quorum

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/inspect/survivor"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// SurvivorPart is the name of SaveSurvivor in journals.
const SurvivorPart = "save-survivor"

// SaveSurvivor saves a snapshot of the member whose data loses nothing that another one has
// committed, for a cluster without quorum.
//
// It reads the files, because a snapshot that the member serves (FE31) lacks what it doesn't know to be committed.
// The member may run meanwhile, see datadir.SaveSurvivor. The restore that follows is refused if any log has got a write since.
type SaveSurvivor struct {
	Member lab.Selector // the survivor is the best of these (default: of all)

	Decided SurvivorPlan `yaml:"-" json:",omitzero"`

	restore     *restore.Restore // of the snapshot; it is not decided yet, but knows its nodes
	split       survey.Split
	description string
}

// Describe says after Decide what the survivor has, and what it lacks.
func (s *SaveSurvivor) Describe() string { return s.description }

// SurvivorPlan is the plan of a SaveSurvivor.
type SurvivorPlan struct {
	Survivor string           // name of the node
	Old      datadir.Identity // the identity in its data
	Live     bool             // it runs meanwhile
	Stop     bool             // it is stopped meanwhile, as journals of older versions say
	End      datadir.Position
	Tail     []string // entries of its log that may not have been committed
	// Found says what each member has, and Only what is lost with the others.
	Found []string         `json:",omitempty"`
	Only  []state.OnlyCopy `json:",omitempty"`
	// Next are members with the same changes. They are tried if etcd doesn't start with the data of Survivor.
	Next  []string `json:",omitempty"`
	Away  []string `json:",omitempty"` // members whose hosts can't be read
	V2    bool     `json:",omitempty"` // the members have v2 keys
	Token string
	File  string // the snapshot, in the lab's directory on that node

	Corrupt      bool `json:",omitempty"` // its database has that alarm
	BeginsBackup bool `json:",omitempty"` // see backup.BeginLate
}

func (s *SaveSurvivor) Decide(ctx context.Context, e *lab.Env) error {
	if etcd.ServesNow(ctx, e.Cluster) == nil {
		return lab.Failf("the cluster is serving requests. Save a snapshot of it instead")
	}
	h, err := readHosts(ctx, e)
	if err != nil {
		return err
	}
	return s.decideDown(ctx, e, h)
}

// decideDown is Decide for a cluster that was just seen not to serve.
func (s *SaveSurvivor) decideDown(ctx context.Context, e *lab.Env, h hosts) error {
	places := h.nodes
	silent := h.silent
	all := h.data

	have := all.Nodes
	var away []string
	for _, p := range places {
		if p.Problem != "" && !control.NamesMember(s.Member) {
			return fmt.Errorf("the data of %s is unknown: %s. Fix that, or stop its etcd and leave its host out", p.Name, p.Problem)
		}
		if p.Away {
			away = append(away, p.Name)
		}
	}
	if len(have) == 0 && len(away) > 0 {
		return fmt.Errorf("can't tell whether any member still has its data, because %s can't be reached", strings.Join(away, ", "))
	}
	if len(silent) > 0 && !control.NamesMember(s.Member) {
		return fmt.Errorf("%s can't be reached, and may have newer data than %s. Try again when they are back. If they are gone for good, name the member whose data to keep (`member`), and the cluster continues without them",
			strings.Join(silent, ", "), control.JoinNames(have))
	}
	if err := all.Compare(ctx); err != nil {
		return err
	}
	if all.HasOnlyRemains() {
		return newRemainsError(all, places, silent)
	}
	candidates, err := s.findCandidates(ctx, e, all)
	if err != nil {
		return err
	}
	order, err := chooseSurvivor(all, candidates)
	if err != nil {
		return err
	}
	best, found := order[0], all.Describe()
	kept := have[best]
	s.description = found[best]
	why := s.explainChoice(all, best, candidates, away)
	found = append(found, fmt.Sprintf("The cluster continues with the data of %s. %s", kept.Name, why))
	e.Note("", "%s", found[len(found)-1])
	if len(silent) > 0 {
		found = append(found, strings.Join(silent, ", ")+" can't be reached, and are left out. Wipe their disks before you turn them on again")
	}
	for _, p := range places {
		if p.Name == kept.Name {
			s.Decided = SurvivorPlan{Survivor: p.Name, Old: p.Old, Live: p.Ran, End: all.Logs[best].End, Found: found, Away: away}
		}
	}
	for _, lost := range all.FindLost(best) {
		s.Decided.Only = append(s.Decided.Only, state.OnlyCopy{Member: lost.Member, OnlyCopy: lost.OnlyCopy})
	}
	for _, i := range order[1:] {
		s.Decided.Next = append(s.Decided.Next, have[i].Name)
	}
	if len(order) > 1 {
		s.Decided.Found = append(found, "If etcd doesn't start with that data, etcdrill takes the same changes from "+strings.Join(s.Decided.Next, " or "))
	}
	for _, entry := range all.Logs[best].Tail {
		s.Decided.Tail = append(s.Decided.Tail, fmt.Sprintf("keep entry %d, which may not have been acknowledged to a client: %s", entry.Index, entry.What))
	}
	if v2 := state.DescribeStoredV2Keys(ctx, all); v2 != "" {
		s.Decided.V2 = true
		s.Decided.Found = append(s.Decided.Found, v2)
	}
	s.Decided.Token = settings.NewToken()
	s.Decided.File = "survivor-" + s.Decided.Token + ".snapshot"
	s.planRestore(e, places, all, best)
	outline, err := restore.Precheck(ctx, e, kept, s.restore.Decided.Nodes)
	s.Decided.Corrupt = slices.Contains(outline.Alarms, "CORRUPT")
	return err
}

func newRemainsError(all survivor.Set, places []state.Node, silent []string) error {
	remains := &remainsError{error: all.RefuseAll()}
	for _, p := range places {
		if len(silent) > 0 && (p.Config || p.Old.HasData()) {
			remains.hosts = append(remains.hosts, p.Name)
		}
	}
	return remains
}

func (s *SaveSurvivor) explainChoice(all survivor.Set, best int, candidates []*lab.Node, away []string) string {
	why := "It has all committed changes that the others have"
	switch {
	case control.NamesMember(s.Member) && len(candidates) > 1:
		why = "Its data is the newest of " + control.JoinNames(candidates)
	case control.NamesMember(s.Member):
		why = "`member` names it"
	case len(all.FindLost(best)) > 0:
		why = "The other members' databases have nothing newer, but their logs may have later writes"
	case len(all.Nodes) == 1:
		why = "No other member has data"
		if len(away) > 0 {
			why = fmt.Sprintf("It is the only reachable member with data. %s may have more", strings.Join(away, ", "))
		}
	}
	return why
}

// ChoiceError says that the cluster loses writes whichever member it continues with.
type ChoiceError struct {
	Why     string
	Members []string // those that can start
}

func (e *ChoiceError) Error() string {
	return e.Why + ". Name the member whose data to keep (`member`). The other members' data stays on their hosts"
}

// Unwrap makes it a refusal.
func (e *ChoiceError) Unwrap() error { return lab.Failf("%s", e.Error()) }

// findCandidates finds the members whose data may be kept: the named ones, or else all.
func (s *SaveSurvivor) findCandidates(ctx context.Context, e *lab.Env, all survivor.Set) ([]*lab.Node, error) {
	canStart := func(m *lab.Node) bool { return all.CanStart(slices.Index(all.Nodes, m)) }
	if !slices.ContainsFunc(all.Nodes, canStart) {
		return nil, all.RefuseAll()
	}
	if !control.NamesMember(s.Member) {
		return all.Nodes, nil
	}
	named, err := state.ResolveNodes(ctx, e, s.Member)
	if err != nil {
		return nil, err
	}
	var found []string
	for _, m := range named {
		i := slices.Index(all.Nodes, m)
		if i < 0 {
			if _, err := m.Etcd.State(ctx); err != nil {
				return nil, fmt.Errorf("%s can't be reached, so its data is unknown: %w", m.Name, err)
			}
			return nil, lab.Failf("%s has no data", m.Name)
		}
		found = append(found, all.Describe()[i])
	}
	if !slices.ContainsFunc(named, canStart) {
		return nil, lab.Failf("%s. Name another member", strings.Join(found, ". "))
	}
	return named, nil
}

// chooseSurvivor finds the candidate whose data is kept, and those that can stand in for it.
func chooseSurvivor(all survivor.Set, candidates []*lab.Node) ([]int, error) {
	if order := all.FindSurvivors(candidates); len(order) > 0 {
		return order, nil
	}
	what := "the members have different histories"
	if slices.ContainsFunc(all.Members, func(d survivor.Member) bool { return d.Cause.IsDamage() }) {
		what = "no member that can start is known to have all writes"
	}
	choice := &ChoiceError{Why: what + ". " + strings.Join(all.Describe(), ". ")}
	for i, m := range all.Nodes {
		if all.CanStart(i) {
			choice.Members = append(choice.Members, m.Name)
		}
	}
	return nil, choice
}

// planRestore decides which nodes become the members of the new cluster: those that can be reached and voted
// according to the survivor's log, or have lost their data.
func (s *SaveSurvivor) planRestore(e *lab.Env, places []state.Node, all survivor.Set, best int) {
	d := s.Decided

	s.restore = restore.OfSurvivor(d.Survivor, d.File, all)
	for _, p := range places {
		votes := slices.ContainsFunc(all.Logs[best].Voters, func(voter uint64) bool { return etcd.HexID(voter) == p.Old.Member })
		// The hosts of an existing cluster have a removed member only if it is still meant to run.
		isListed := slices.Contains(all.Members[best].Files.PeerURLs, e.Nodes[state.IndexOfNode(e, p.Name)].Etcd.PeerURL)
		votes = votes || e.Spec.IsDirect() && !isListed
		if p.Target = p.Config || p.Old.HasData(); p.Old.IsKnown() && p.Old.Cluster == d.Old.Cluster && !votes && p.Name != d.Survivor && s.split.SideOf(p.Name) == s.split.SideOf(d.Survivor) {
			e.Note(p.Name, "is not a voting member, but restored members always vote, so it is fenced. Add it back after the restore")
			p.Target = false
		}
		if p.Target {
			s.restore.Hosts = append(s.restore.Hosts, p.Name)
		}
		s.restore.Decided.Nodes = append(s.restore.Decided.Nodes, p)
	}
}

func (s *SaveSurvivor) Steps(e *lab.Env) ([]operation.Step, error) {
	d := s.Decided
	m, err := e.Node(d.Survivor)
	if err != nil {
		return nil, err
	}
	next, err := control.FindNodes(e.Cluster, d.Next)
	if err != nil {
		return nil, err
	}
	limit := 10 * time.Minute
	save := operation.Step{
		Name:    "save the data of " + m.Name,
		Details: slices.Concat(d.Found, d.Tail),
		GivesUp: d.describeLoss(),
		Limit:   limit,
		Before: func(ctx context.Context, e *lab.Env) error {
			is, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
			if err == nil && is[0] != d.Old {
				err = &lab.Failure{What: "data directory of " + m.Name, Want: d.Old.String(), Got: is[0].String()}
			}
			return err
		},
		Do: func(ctx context.Context, e *lab.Env) error {
			var both errgroup.Group
			both.Go(func() error { return d.save(ctx, e, m, next, limit) })
			if d.BeginsBackup {
				both.Go(func() error { return backup.BeginLate(ctx, e, "recover-quorum", m, d.path(m)) })
			}
			return both.Wait()
		},
		Verify: func(ctx context.Context, e *lab.Env) error {
			saved, err := datadir.Summarize(ctx, e, m, d.path(m))
			if err != nil {
				return err
			}
			if s.restore != nil {
				s.restore.UseSaved(saved)
			}
			e.NoteRoutine(m.Name, "saved %s at revision %d in %s", lab.Counted(int(saved.Count), "key"), saved.Database.Revision, d.File)
			return nil
		},
		Undo: func(ctx context.Context, e *lab.Env) error {
			return lab.Each(append(next, m), func(_ int, m *lab.Node) error { return datadir.RemoveSurvivor(ctx, e, m, d.path(m)) })
		},
	}
	if !d.Stop {
		return []operation.Step{save}, nil
	}
	node := []*lab.Node{m}
	stop := func(ctx context.Context, e *lab.Env) error { return control.Stop(ctx, e, node) }
	start := func(ctx context.Context, e *lab.Env) error { return control.Start(ctx, e, node) }
	return []operation.Step{
		{Name: "stop " + m.Name, Do: stop, Undo: start, Verify: func(ctx context.Context, _ *lab.Env) error { return control.VerifyStopped(ctx, node) }},
		save,
		{Name: "start " + m.Name + " again", Restarts: node, Do: start, Undo: stop},
	}, nil
}

// GivenUp names the members that have, or may have, writes that the survivor lacks.
func (d SurvivorPlan) GivenUp() []string {
	others := slices.Clone(d.Away)
	for _, o := range d.Only {
		others = append(others, o.Member)
	}
	return others
}

func (d SurvivorPlan) describeLoss() string {
	var losses []string
	if others := d.GivenUp(); len(others) > 0 {
		losses = append(losses, fmt.Sprintf("any writes on %s that %s lacks", strings.Join(others, ", "), d.Survivor))
	}
	if d.Corrupt {
		losses = append(losses, "the right values of any keys that are wrong on "+d.Survivor+", whose database has a CORRUPT alarm")
	}
	if d.V2 {
		losses = append(losses, state.GivesUpV2)
	}
	return strings.Join(losses, "; ")
}

func (d SurvivorPlan) path(m *lab.Node) string { return path.Join(m.Host.Dir(), d.File) }

// save makes the snapshot on the host of the survivor: from its own data, or else from that of the next member.
func (d SurvivorPlan) save(ctx context.Context, e *lab.Env, m *lab.Node, next []*lab.Node, limit time.Duration) error {
	err := datadir.SaveSurvivor(ctx, e, m, d.path(m), limit)
	for _, other := range next {
		if !errors.Is(err, datadir.ErrDoesNotStart) {
			break
		}
		e.Note("", "%s. Trying %s", err, other.Name)
		if err = datadir.SaveSurvivor(ctx, e, other, d.path(other), limit); err != nil {
			continue
		}
		err = errors.Join(datadir.Relay(ctx, other, m, d.path), datadir.RemoveSurvivor(ctx, e, other, d.path(other)))
	}
	if errors.Is(err, datadir.ErrDoesNotStart) {
		err = fmt.Errorf("%w. `recover-quorum` with `member` tries another member, and `etcdrill salvage` makes a snapshot from a copy of the files", err)
	}
	return err
}
