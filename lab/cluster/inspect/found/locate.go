package found

import (
	"cmp"
	"context"
	"regexp"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// LocateSetting says how and where people have given a setting, such as "ETCD_ENABLE_V2 in /etc/default/etcd". It names every
// file that has it, because removing it from one would let another take effect. It is empty if nothing is known.
func (s *Server) LocateSetting(ctx context.Context, h lab.Host, key string) string {
	if s.Settings.Config != "" { // etcd then ignores flags and variables.
		return key + " in " + cmp.Or(s.findConfigFile(), s.Settings.Config)
	}
	flag := settings.FlagOf(key)
	variable := settings.VariableOf(flag)
	pattern := regexp.MustCompile(`(?m)(?:^|[^\w-])(--?` + regexp.QuoteMeta(flag) + `|` + regexp.QuoteMeta(variable) + `)(?:$|[^\w-])`)

	var places []string
	for _, d := range s.readDefinitions(ctx, h, s.listDefinitions()) {
		for _, match := range pattern.FindAllStringSubmatch(d.text, -1) {
			if place := match[1] + " in " + d.file; !slices.Contains(places, place) {
				places = append(places, place)
			}
		}
	}
	if len(places) == 0 && s.Supervision.Definition != "" {
		return flag + " in " + s.Supervision.Definition
	}
	return lab.JoinAll(places)
}
