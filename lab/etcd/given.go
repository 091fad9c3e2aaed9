package etcd

import (
	"context"
	"maps"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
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

// VerifyCommonFiles returns a *lab.Failure if a host lacks a file that all members need. A member with
// other keys refuses the tokens of the others, and without the files it doesn't start, or accepts no
// certificate.
func VerifyCommonFiles(ctx context.Context, spec lab.Spec, m *lab.Node) error {
	for _, file := range settings.ListCommonFiles(given(spec, m)) {
		there, err := Exists(ctx, m, file)
		if err != nil {
			return err
		}
		if !there {
			return lab.Failf("the host of %s has no file %s, which the members' settings refer to. Copy it from another member's host", m.Name, file)
		}
	}
	return nil
}
