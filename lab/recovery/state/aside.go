package state

import (
	"github.com/etcdrill/etcdrill/lab"
)

func (s Cluster) DataAside(m *lab.Node, why string) string {
	return m.AsidePath(why + "-" + s.Token)
}

func (s Cluster) ConfigAside(m *lab.Node, why string) string {
	return m.Etcd.Config + "." + why + "-" + s.Token
}
