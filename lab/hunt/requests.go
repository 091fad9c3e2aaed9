package hunt

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab/hunt/model"
	"github.com/etcdrill/etcdrill/lab/hunt/requests"
)

// Drills of requests, whose answers the model judges.

// drawKinds chooses about so many percent of the API.
func drawKinds(r *rand.Rand, percent int) []any {
	// Expiry makes the client wait, and few programs keep values. Deletions and users have state of their own.
	fixed := map[model.Kind]int{model.KindExpiry: 15, model.KindKeep: 25, model.KindDelete: 90, model.KindAuth: 50}
	var kinds []any
	for len(kinds) == 0 {
		for _, k := range model.DefaultKinds() {
			if r.IntN(100) < cmp.Or(fixed[k], percent) {
				kinds = append(kinds, string(k))
			}
		}
	}
	// The other drills with users let permissions pile up.
	if slices.Contains(kinds, any(string(model.KindAuth))) && isOneIn(r, 2) {
		kinds = append(kinds, string(model.KindWithdrawal))
	}
	return kinds
}

// drawRequestCluster has no setting by which etcd compacts on its own, and TLS for the logins of users.
func drawRequestCluster(seed Seed, members, spares int) file {
	r := seed.source(partSettings)
	flags := newFile("strict-reconfig-check", "false", "compaction-batch-limit", pick(r, "", "", "10", "100"), "backend-batch-interval", pick(r, "", "", "1ms", "20s"))
	return newFile("members", members, "spares", spares, "heartbeat", "50ms", "election", "500ms", "snapshot-count", pick(r, 0, 10, 10, 10, 100, 100), "catch-up-entries", pick(r, 5, 50), "flags", flags)
}

// drawRequests draws a cheap drill: thousands of requests, and no fault.
func drawRequests(seed Seed) (cluster file, steps []file) {
	members := pick(seed.source(partCluster), 1, 1, 1, 3)
	cluster = with(drawRequestCluster(seed, members, 0), "snapshot-count", nil)
	cluster = with(cluster, "flags", with(valueOf(cluster, "flags").(file), "unsafe-no-fsync", "true"))
	kinds := drawKinds(seed.source(partLoad), 65)
	for n := range maxMoves {
		steps = append(steps, newFile("do", "requests", "count", 600/members, "draw", 1+seed.source(n).IntN(1_000_000), "kinds", kinds))
	}
	return cluster, steps
}

// drawRequestsWithFaults draws requests, and between them the moves that write no keys and lose none.
func drawRequestsWithFaults(seed Seed, target Target) (cluster file, steps []file) {
	members := pick(seed.source(partCluster), 1, 1, 2, 3, 3, 3)
	d := &draft{target: target, voters: names(1, members), spares: names(members+1, members+2), kinds: drawKinds(seed.source(partLoad), 60),
		unsure: true, written: true}
	d.r = seed.source(partLength)
	for n := range 2 + d.r.IntN(3) {
		d.serve()
		d.r = seed.source(n)
		d.addMove()
		d.unsure = true
	}
	d.serve()
	if d.heal(); d.unsure {
		d.serve()
	}
	return drawRequestCluster(seed, members, 2), d.steps
}

// request sends some requests to the members without a fault. The step waits for them by itself.
func (d *draft) request() {
	d.add("do", "requests", "count", pick(d.r, 30, 100, 200), "draw", 1+d.r.IntN(1_000_000), "kinds", d.kinds, "through", strings.Join(d.up(), ", "))
}

// listRequests returns the requests of a step, if it has any.
func listRequests(s file) []model.Request {
	texts := func(key string) (out []string) {
		list, _ := valueOf(s, key).([]any)
		for _, v := range list {
			out = append(out, fmt.Sprint(v))
		}
		return out
	}
	step := requests.Requests{Send: texts("send"), Kinds: texts("kinds"), Avoid: texts("avoid")}
	step.Count, _ = strconv.Atoi(textOf(s, "count"))
	step.Draw, _ = strconv.ParseInt(textOf(s, "draw"), 10, 64)
	if textOf(s, "do") != "requests" || step.Valid() != nil {
		return nil
	}
	return step.List()
}

// withRequests returns a step that spells out its requests.
func withRequests(s file, list []model.Request) file {
	lines := make([]any, len(list))
	for i, r := range list {
		lines[i] = r.String()
	}
	for _, key := range []string{"count", "draw", "kinds", "avoid"} {
		s = with(s, key, nil)
	}
	return with(s, "send", lines)
}

func hasRequests(drill string) bool { return strings.Contains(drill, "do: requests") }

// spellOut returns a drill in which all requests can be read.
func spellOut(drill string) string {
	f, err := readFile(drill)
	if err != nil || !hasRequests(drill) {
		return drill
	}
	steps := stepsOf(f, "steps")
	for i, s := range steps {
		if list := listRequests(s); list != nil {
			steps[i] = withRequests(s, list)
		}
	}
	return writeFile(withSteps(f, "steps", steps))
}

// listFewer lists forms of a step with fewer requests, and when few are left, with simpler ones.
func listFewer(s file) (out []file) {
	list := listRequests(s)
	// The requests after the failure are of no use, and those long before it seldom are.
	for size := (len(list) + 1) / 2; size > len(list)/32 && size < len(list); size /= 2 {
		for to := len(list); to > 0; to -= size {
			out = append(out, withRequests(s, slices.Concat(list[:max(0, to-size)], list[to:])))
		}
	}
	for i := 0; len(list) <= 16 && i < len(list); i++ {
		for _, simpler := range list[i].Simpler() {
			out = append(out, withRequests(s, slices.Concat(list[:i], []model.Request{simpler}, list[i+1:])))
		}
	}
	return out
}
