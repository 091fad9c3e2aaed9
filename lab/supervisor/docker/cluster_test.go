package docker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestOnlyTheContainersOfOneClusterAreMembers(t *testing.T) {
	withExtra := func(change func(*inspected)) []*inspected {
		extra := newMember("shop", "a", "a", "b", "c")
		extra.ID = "extra"
		extra.Name = "/extra"
		change(extra)
		return append(newProject("shop"), extra)
	}
	grown := func() *inspected { return stopped(newMember("shop", "d", "a", "b", "c", "d")) }
	exposed := newMember("shop", "a", "a")
	exposed.HostConfig.NetworkMode = "host"
	misspelt := newProject("shop")
	stopped(misspelt[1]).Args = []string{"nonsense"}

	const shop = "shop-a shop-b shop-c"
	for name, c := range map[string]struct {
		containers []*inspected
		unit, want string
	}{
		"by project":             {containers: slices.Concat(newProject("blog"), newProject("shop")), unit: "shop", want: shop},
		"by container":           {containers: slices.Concat(newProject("blog"), newProject("shop")), unit: "shop-b", want: shop},
		"an unknown unit":        {containers: newProject("shop"), unit: "etcd"},
		"wrong settings":         {containers: misspelt, want: shop},
		"a predecessor":          {containers: withExtra(func(c *inspected) { stopped(c) }), want: shop},
		"compose run":            {containers: withExtra(func(c *inspected) { c.Config.Labels[oneOffLabel] = "True" }), want: shop},
		"a client":               {containers: withExtra(func(c *inspected) { c.Path = "etcdctl" }), want: shop},
		"a proxy":                {containers: withExtra(func(c *inspected) { c.Args[0] = "grpc-proxy" }), want: shop},
		"removed by a stop":      {containers: withExtra(func(c *inspected) { c.HostConfig.AutoRemove = true }), want: shop},
		"added later":            {containers: append(newProject("shop"), grown()), want: shop + " shop-d"},
		"an orphan":              {containers: withFile(t, append(newProject("shop"), grown())...), want: shop},
		"removed containers":     {containers: withFile(t, newProject("shop")[0]), want: "shop-a b c"},
		"peers on other hosts":   {containers: newProject("shop")[:1]},
		"others may have joined": {containers: []*inspected{exposed}},
	} {
		var names []string
		if cluster := newEngine(t, c.containers...).open(t, c.unit); cluster != nil {
			members, err := cluster.List(t.Context())
			must(t, err)
			for _, m := range members {
				names = append(names, m.Name)
			}
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%s: the members are %q, want %q", name, got, c.want)
		}
	}
}

func TestARunningClusterDoesNotHideAStoppedOne(t *testing.T) {
	engine := newEngine(t, append(newProject("shop"), stopped(newMember("blog", "a", "a")))...)
	_, err := Open(t.Context(), Options{Engine: engine})
	if text := fmt.Sprint(err); !strings.Contains(text, "--unit blog ") || !strings.Contains(text, "--unit shop ") {
		t.Errorf("want both as choices: %v", err)
	}
}

func TestNoChangeWhileAMemberIsOutOfReach(t *testing.T) {
	exposed := newProject("shop")[:2]
	exposed[0].HostConfig.NetworkMode = "host"
	divided := newProject("shop")
	divided[2].Config.Labels[projectLabel] = "blog"

	for name, c := range map[string]struct {
		containers []*inspected
		refusal    string
	}{
		"no container":    {containers: withFile(t, newProject("shop")[:2]...), refusal: "up --no-start --no-deps c"},
		"another host":    {containers: exposed, refusal: "http://c:2380"},
		"another project": {containers: divided, refusal: "http://c:2380"},
		"gone for good":   {containers: newProject("shop")[:2], refusal: "<nil>"},
	} {
		err := newEngine(t, c.containers...).open(t, "shop").Check(t.Context())
		if !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: %v, want %s", name, err, c.refusal)
		}
	}
}
