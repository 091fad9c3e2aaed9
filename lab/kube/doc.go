// Package kube talks to the API servers of a cluster, over a [lab.Host].
// It speaks HTTP and
// JSON: the typed clients of Kubernetes would make each local member larger, since
// that is the same binary.
//
// An API server uses the etcd member of its own node, as kubeadm sets it up.
package kube
