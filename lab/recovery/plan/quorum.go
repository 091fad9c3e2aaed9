package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Quorum is the plan of recover-quorum. It has one of Majority, Survivor and Salvage.
type Quorum struct {
	Majority *Majority
	Survivor *Survivor
	// Nodes are all nodes, for the restore of the survivor's data. Each has the End of its log.
	Nodes   []state.Node
	Salvage *Salvage
}

// Salvage is the plan to restore what can be read from the files of members that can't start.
type Salvage struct {
	Sources []string // whose files are read; default: all
	Why     string
	Hosts   []string // to restore on, if some can't be reached
}

// RecoverQuorum loses as little as possible. It starts a majority, or else rebuilds the cluster from the best member, or else
// salvages their files. If members are named, only their data counts.
func (p *Planner) RecoverQuorum(named []string) (Quorum, error) {
	if err := p.RefuseMoved(); err != nil {
		return Quorum{}, err
	}
	if err := p.Require(survey.Sides); err != nil {
		return Quorum{}, err
	}
	anySideServes := slices.ContainsFunc(p.Split.Sides, func(s survey.Side) bool { return s.Serves })
	if p.Split.Separate && (len(named) == 0 || anySideServes) {
		return Quorum{}, refuseSplit(p.Split)
	}
	if err := p.requireDown(); err != nil {
		return Quorum{}, err
	}

	if len(named) == 0 {
		majority, err := p.StartMajority()
		if err == nil {
			majority.First, err = p.findConnected(p.Records.Named(majority.WithData()...), len(majority.First))
			return Quorum{Majority: &majority}, err
		}
		if lab.VerdictOf(err) != lab.Fail { // It may be possible, so nothing harsher is planned.
			return Quorum{}, err
		}
		p.Notes = append(p.Notes, Note{Text: "no majority of the members can be started: " + err.Error(), Routine: true})
	}
	return p.rebuild(named)
}

// rebuild is RecoverQuorum without the start of a majority.
func (p *Planner) rebuild(named []string) (Quorum, error) {
	if err := cmp.Or(p.refuseVolatile(), p.refuseUnknownData(named), p.refuseUnstoppable()); err != nil {
		return Quorum{}, err
	}
	all := p.Records.WithData()
	if len(all) > 0 && !slices.ContainsFunc(all, mayBeUsable) {
		salvage := &Salvage{Sources: named, Why: p.refuseAll().Error()}
		if slices.ContainsFunc(p.Records, isSilent) {
			salvage.Hosts = p.Records.Where(isSetUp).Names()
		}
		return Quorum{Salvage: salvage}, nil
	}

	order, err := p.chooseSurvivor(named)
	if err != nil {
		return Quorum{}, err
	}
	survivor, err := p.newSurvivor(order, named)
	if err != nil {
		return Quorum{}, err
	}
	nodes := p.chooseRebuilt(order[0])
	return Quorum{Survivor: survivor, Nodes: nodes}, p.checkTargets(nodes)
}

var errDataElsewhere = errors.New("can't tell whether any member still has its data")

// refuseUnknownData refuses to choose while a member that could not be read may have the newest data.
func (p *Planner) refuseUnknownData(named []string) error {
	all := p.Records.WithData()
	away := p.Records.Where(isUnread)
	for _, r := range away {
		if r.Unread.Answered && len(named) == 0 {
			return fmt.Errorf("the data of %s is unknown: %s. Fix that, or stop its etcd and leave its host out", r.Name, r.Unread.Why)
		}
	}
	if len(all) == 0 && len(away) > 0 {
		return fmt.Errorf("%w, because %s can't be reached", errDataElsewhere, away)
	}
	if silent := away.Where(isSilent); len(silent) > 0 && len(named) == 0 {
		return fmt.Errorf("%s can't be reached, and may have newer data than %s. Try again when they are back. If they are gone for good, "+
			"name the member whose data to keep (`member`), and the cluster continues without them", silent, all)
	}
	return nil
}

// chooseRebuilt decides which nodes become the members of the new cluster: those that can be reached and voted according to the
// survivor's log, or have lost their data.
func (p *Planner) chooseRebuilt(kept *survey.Record) (nodes []state.Node) {
	for _, r := range p.Records {
		node := newNode(r)
		node.End = r.Log.End.Index
		node.Target = isSetUp(r)
		mayBeFenced := !r.Unfenceable && r != kept
		if node.Target && mayBeFenced && p.isNonVoter(r, kept) {
			p.note(r.Name, "is not a voting member, but restored members always vote, so it is fenced. Add it back after the restore")
			node.Target = false
		}
		nodes = append(nodes, node)
	}
	return nodes
}

// isNonVoter tells that a node has the data of a learner of the survivor's cluster, or of a removed member that is not wanted back.
func (p *Planner) isNonVoter(r, kept *survey.Record) bool {
	isApart := p.Split.Separate && p.Split.SideOf(r.Name) != p.Split.SideOf(kept.Name)
	isPeer := r.Identity.IsKnown() && r.Identity.Cluster == kept.Identity.Cluster && !isApart
	isWantedBack := p.WantsAll && !address.SharePort(kept.Stored.PeerURLs, r.PeerURLs[:1])
	return isPeer && !r.Votes(kept.Log) && !isWantedBack && r.DataState() != survey.Blank
}
