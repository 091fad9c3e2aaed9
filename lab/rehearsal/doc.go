// Package rehearsal makes labs that are copies of a cluster, so that a drill or an operation
// can be tried there before it is done to the cluster.
//
// [Take] only reads from the original. Labs of [Copy.Driver] have as many members under the same
// names, the same settings and data, API servers if there are any, and the latency that the
// members measured between each other.
//
// A copy can't talk to the original. It is a cluster of its own id, on hosts of its own, with
// certificates that the original doesn't accept. Its API servers connect to nothing but etcd, so
// webhooks in the data are never called. It has no controllers and no kubelets, so no Pod starts.
//
// An [Original] combines such a copy, or a snapshot file, with files of settings. It is what --like names.
//
// [BackupTest] restores the snapshots of any tool in a lab, and tells whether they would save their cluster.
package rehearsal
