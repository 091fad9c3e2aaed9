package restore

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

func TestAPreviewDoesNotMissTheLinksToCertificates(t *testing.T) {
	for _, adopt := range []*lab.Adopt{nil, {Name: "shop"}} {
		then := &backup.Backup{Hosts: []backup.Host{{Name: "m1", Files: []backup.File{{Path: "pki/ca.crt", Kind: backup.PKI}}}}}
		now := &backup.Backup{Hosts: []backup.Host{{Name: "m1"}}}
		r := &BackupRestore{Hosts: []string{"m1"}, Files: map[string][]File{}}
		err := r.planHosts(&lab.Env{Cluster: &lab.Cluster{Spec: lab.Spec{Adopt: adopt}}}, then, now)
		if isLab := adopt == nil; (err != nil) != isLab {
			t.Errorf("in a lab, where they are files: %t; got %v", isLab, err)
		}
	}
}
