package renew

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// authority is a CA on a node.
type authority struct {
	File
	cert *x509.Certificate
	key  pki.CAKey
}

func (a authority) isValid() bool { return a.cert.NotAfter.After(time.Now()) }

// unsigned collects the certificates that nobody can sign.
type unsigned struct {
	withoutCA  []File
	withoutKey []File
	keys       []File // where the keys for withoutKey would be found
}

// add takes a certificate with the valid CAs that fit it, none of which has its key.
func (u *unsigned) add(certificate File, fitting []authority) {
	if len(fitting) == 0 {
		u.withoutCA = append(u.withoutCA, certificate)
		return
	}
	u.withoutKey = append(u.withoutKey, certificate)
	key := File{Node: fitting[0].Node, Path: pki.ListKeyFiles(fitting[0].Path)[0]}
	if !slices.Contains(u.keys, key) {
		u.keys = append(u.keys, key)
	}
}

// listLacks is empty if all certificates can be signed.
func (u *unsigned) listLacks() (lacks survey.Lacks) {
	if len(u.withoutCA) > 0 {
		what := fmt.Sprintf("no host has a valid CA for %s, so etcdrill can't renew the certificates", describeFiles(u.withoutCA))
		lacks = append(lacks, survey.Lack{Kind: survey.LackOfCertificate, What: what, IsCertain: true})
	}
	if len(u.withoutKey) > 0 {
		what := fmt.Sprintf("no host has the key of the CA for %s. Replace these certificates yourself, or copy the CA key to %s",
			describeFiles(u.withoutKey), describeFiles(u.keys))
		lacks = append(lacks, survey.Lack{Kind: survey.LackOfCAKey, What: what, IsCertain: true})
	}
	return lacks
}

// describeFiles names each path once, with its nodes.
func describeFiles(files []File) string {
	var paths []string
	nodes := map[string][]string{}
	for _, f := range files {
		if nodes[f.Path] == nil {
			paths = append(paths, f.Path)
		}
		nodes[f.Path] = append(nodes[f.Path], f.Node)
	}

	var described []string
	for _, path := range paths {
		described = append(described, path+" on "+lab.JoinAll(nodes[path]))
	}
	return strings.Join(described, "; ")
}
