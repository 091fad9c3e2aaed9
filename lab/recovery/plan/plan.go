// Package plan decides what an operation does, and which operations `recover` offers. Each decision is a function of a survey
// and a request. It takes no context and touches no host, so a typed operation, `recover` and the gate's second look can't
// disagree, and every combination of failures can be tested without a cluster.
//
// A refusal is a *lab.Failure. Any other error means that the survey doesn't tell.
//
// Afterwards an operation may test its hosts for what its steps need, such as room and tools. That can only refuse a plan.
package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Planner decides on one survey.
type Planner struct {
	*survey.Cluster
	// Token is a part of the names of all files that the operation keeps.
	Token string
	// HasKubernetes says that API servers use the cluster. Only a restore makes them drop what they have cached.
	HasKubernetes bool
	// IsChosen says that somebody has confirmed to continue with the side of a split brain that now serves.
	IsChosen bool
	// Notes explain its decisions.
	Notes []Note
}

// Note is a remark about a host, or about the cluster if Host is empty.
type Note struct {
	Host, Text string
	Routine    bool // only --verbose shows it
}

func (p *Planner) note(host, format string, args ...any) {
	p.Notes = append(p.Notes, Note{Host: host, Text: fmt.Sprintf(format, args...)})
}

func join(names []string) string { return strings.Join(names, ", ") }

func without(names []string, others ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// GivesUpV2 is what a plan says if it makes a new cluster of members that have v2 keys.
const GivesUpV2 = "all v2 keys, because a snapshot can't hold them"

// DescribeUnread is what a plan gives up if it replaces the cluster without having read some members.
func DescribeUnread(members []string) string {
	return "an unknown number of writes on " + strings.Join(members, ", ") + ", whose data was not read"
}

// describeV2Keys is empty if no member has any.
func (p *Planner) describeV2Keys() (text string, err error) {
	members := p.Records.WithData()
	for _, r := range members {
		text = cmp.Or(text, r.V2Keys)
	}
	return text, p.Require(survey.V2Keys, members...)
}

// newNode is what a journal keeps of a record.
func newNode(r *survey.Record) state.Node {
	if r.Unread != nil {
		return state.Node{Name: r.Name, Away: true}
	}
	return state.Node{Name: r.Name, Ran: r.Runs(), Config: r.HasConfig, Dir: r.HasDir, Old: r.Identity}
}

func serves(r *survey.Record) bool { return r.Answer.Serves() }

func isUnread(r *survey.Record) bool { return r.Unread != nil }

// isSilent tells that a host was named, and could not be read.
func isSilent(r *survey.Record) bool { return r.Unread != nil && !r.Lost }

// isSetUp tells a member's host from a spare one.
func isSetUp(r *survey.Record) bool { return r.Unread == nil && (r.HasConfig || r.Identity.HasData()) }

func is(wanted survey.DataState) func(*survey.Record) bool {
	return func(r *survey.Record) bool { return r.DataState() == wanted }
}
