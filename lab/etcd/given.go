package etcd

import (
	"maps"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
)

// given are the settings that a member was given beyond those of every lab.
func given(spec lab.Spec, m *lab.Node) map[string]string {
	all := map[string]string{}
	maps.Copy(all, spec.Flags)
	maps.Copy(all, m.Etcd.Started)
	return all
}

// IsStrict tells whether a member refuses changes of the members that could cost the quorum
// (--strict-reconfig-check).
func IsStrict(spec lab.Spec, m *lab.Node) bool {
	strict, err := strconv.ParseBool(given(spec, m)["strict-reconfig-check"])
	return err != nil || strict
}
