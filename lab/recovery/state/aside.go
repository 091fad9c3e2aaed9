package state

import (
	"path"

	"github.com/etcdrill/etcdrill/lab"
)

func (s Cluster) DataAside(m *lab.Node, why string) string {
	return path.Join(m.Etcd.DataDir, why+"-"+s.Token)
}

func (s Cluster) ConfigAside(m *lab.Node, why string) string {
	return m.Etcd.Config + "." + why + "-" + s.Token
}
