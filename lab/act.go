package lab

import (
	"cmp"
	"strings"
)

// Act is one change to a cluster, whether etcdrill makes it or advises it. Package harm says what a list of acts would do, and package
// supervisor has the commands for each. The zero Act changes nothing.
type Act struct {
	Verb   Verb
	Object Object
	// Members are the hosts whose members it changes. An act without any is about the whole cluster.
	Members []string
	// ID names a line of the member list, for a member that may be on no host.
	ID string
	// Args are what its commands need, such as a URL, a file or a revision. The constants of Verb and Object list them.
	Args []string
	// Through is the host on which its commands run, if that is not the first of Members.
	Through string
}

// Verb is a kind of act.
type Verb string

// The verbs.
const (
	VerbSave    Verb = "save" // a copy of the data
	VerbStop    Verb = "stop"
	VerbStart   Verb = "start"
	VerbRestart Verb = "restart"
	// VerbAwait waits until the cluster has a leader. Only etcdrill does that, because a person pastes one command after the other.
	VerbAwait Verb = "await"
	// VerbUnblock is any repair after which a member may run or reach its peers, and then goes on by itself.
	VerbUnblock Verb = "unblock"
	// VerbAdjust is a change that has no effect on who runs, and with which data.
	VerbAdjust   Verb = "adjust"
	VerbSetAside Verb = "set aside" // the data
	VerbRestore  Verb = "restore"   // new data, as a new cluster of Members
	// VerbRejoin is the recipe that stops a member, sets its data aside, and gives it that of the others.
	VerbRejoin Verb = "rejoin"
	// VerbGiveUp is the decision to do without the writes that only Members have. In advice, the rest of a fix depends on it.
	VerbGiveUp       Verb = "give up"
	VerbAddLearner   Verb = "add as a learner"
	VerbPromote      Verb = "promote"
	VerbRemoveMember Verb = "remove"
	VerbSetPeerURL   Verb = "set the peer URL of" // Args: the URL
	VerbCompact      Verb = "compact"             // Args: the revision
	VerbDefrag       Verb = "defragment"
	VerbDisarm       Verb = "disarm"
)

// Object says what an act works on, where its verb leaves that open.
type Object string

// The objects.
const (
	ObjectSnapshot     Object = "snapshot"
	ObjectFiles        Object = "files"    // Args: directories
	ObjectDatabase     Object = "database" // Args: the file
	ObjectSalvage      Object = "salvage"  // Args: the directory
	ObjectCertificates Object = "certificates"
	ObjectDisk         Object = "disk"
	ObjectNetwork      Object = "network"
	ObjectAddresses    Object = "addresses"   // Args: the old address of each member
	ObjectOwner        Object = "owner"       // Args: a directory, and the user who gets it
	ObjectDirectory    Object = "directory"   // Args: one that etcd may not enter
	ObjectUnits        Object = "units"       // which systemd must read again
	ObjectManifest     Object = "manifest"    // Args: one that the kubelet must no longer read
	ObjectUnit         Object = "unit"        // Args: one that runs etcd among other things
	ObjectBoot         Object = "boot"        // Args: a unit that is disabled
	ObjectBootTarget   Object = "boot target" // Args: a unit that names no target, so that it can't be enabled
	ObjectDropIn       Object = "drop-in"     // Args: one of an earlier etcdrill, and the file with its settings
	ObjectEqualData    Object = "equal data"  // of all members, which a step has just compared
	ObjectProduct      Object = "product"     // that has set up the host
	ObjectProcess      Object = "process"     // that a signal has stopped
	ObjectClock        Object = "clock"       // of the host
	ObjectKubeadm      Object = "kubeadm"     // its configuration in the cluster
	ObjectKubeletLogin Object = "kubelet key" // Args: the name of the node
)

// NewAct returns an act on members.
func NewAct(verb Verb, members ...string) Act { return Act{Verb: verb, Members: members} }

// ActOn returns an act on the members of nodes.
func ActOn(verb Verb, nodes ...*Node) Act {
	act := Act{Verb: verb}
	for _, m := range nodes {
		act.Members = append(act.Members, m.Name)
	}
	return act
}

// Host is where the commands of the act run. It is empty for the whole cluster.
func (a Act) Host() string { return cmp.Or(a.Through, cmp.Or(a.Members...)) }

func (a Act) String() string {
	words := []string{string(a.Verb), string(a.Object), strings.Join(a.Members, ","), a.ID, strings.Join(a.Args, " ")}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}
