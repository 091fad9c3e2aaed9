package witness

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// rewindWrites is how many writes the fault rewind makes itself before it takes the data back.
const rewindWrites = 200

// drill is what a seed has drawn.
type drill struct {
	driver   string
	members  int
	election time.Duration
	preVote  bool

	clients, rate, keys, size int
	through                   []int         // through has the numbers of the members that the load uses, or nil for all.
	timeout                   time.Duration // timeout is 0 if the drill doesn't set it.

	faults []string
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// drawDrill draws the drill of a seed. Every fourth one runs on docker.
func drawDrill(seed uint64) drill {
	r := rand.New(rand.NewPCG(seed, 0))
	d := drill{
		driver:   "local",
		members:  pick(r, 1, 3, 3, 3, 4, 5),
		election: pick(r, 500*time.Millisecond, time.Second, 1500*time.Millisecond),
		preVote:  pick(r, true, true, false),
		clients:  pick(r, 1, 4, 8),
		rate:     pick(r, 10, 50, 200),
		keys:     pick(r, 4, 16),
		size:     pick(r, 64, 1024),
		timeout:  pick(r, 0, 0, 0, 3*time.Second),
	}
	if seed%4 == 0 {
		d.driver = "docker"
	}
	if d.members > 1 {
		d.through = pick(r, nil, nil, []int{1}, []int{1, 2})
	}
	for range pick(r, 1, 2) {
		d.faults = append(d.faults, d.drawFault(r))
	}
	if r.IntN(5) == 0 {
		d.faults[len(d.faults)-1] = fmt.Sprintf("rewind, by: %d, for: 100ms", rewindWrites) // This one loses acknowledged writes.
	}
	return d
}

func (d drill) drawFault(r *rand.Rand) string {
	duration := 2*d.election + time.Duration(1+r.IntN(2))*time.Second
	if d.members == 1 {
		return fmt.Sprintf("%s, member: m1, for: %s", pick(r, "crash", "stop", "pause"), duration)
	}
	switch kind := pick(r, "crash", "stop", "pause", "cut", "slow", "slow"); kind {
	case "slow": // It lasts long enough to move the median.
		return fmt.Sprintf("slow, member: %s, delay: %dms, for: 7s", pick(r, "all", "all", "m1"), pick(r, 30, 70, 150, 400))
	case "crash", "pause":
		return fmt.Sprintf("%s, member: %s, for: %s", kind, pick(r, "leader", "m1", "majority"), duration)
	default:
		return fmt.Sprintf("%s, member: %s, for: %s", kind, pick(r, "leader", "m1"), duration)
	}
}

// format returns the drill file. Its first and last steps wait until the witness has closed a named pipe.
func (d drill) format(firstPipe, lastPipe string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "apiVersion: etcdrill/v1\nkind: Drill\nname: witness\ntitle: A generated drill\n")
	fmt.Fprintf(&b, "cluster: {members: %d, election: %s, heartbeat: %s, flags: {pre-vote: '%t'}}\n",
		d.members, d.election, d.election/10, d.preVote)
	fmt.Fprintf(&b, "load: {clients: %d, rate: %d/s, keys: %d, size: %d, min-rate: 1/s, warmup: 100ms", d.clients, d.rate, d.keys, d.size)
	if d.timeout > 0 {
		fmt.Fprintf(&b, ", timeout: %s", d.timeout)
	}
	if d.through != nil {
		var names []string
		for _, n := range d.through {
			names = append(names, fmt.Sprint("m", n))
		}
		fmt.Fprintf(&b, ", through: %q", strings.Join(names, ", "))
	}
	fmt.Fprintf(&b, "}\nsteps:\n  - {do: run, command: [cat, %q]}\n  - {do: wait, for: 500ms}\n", firstPipe)
	for i, fault := range d.faults {
		fmt.Fprintf(&b, "  - {break: %s, as: fault-%d, within: 2m}\n", fault, i+1)
		fmt.Fprintf(&b, "  - {check: writes, through: all, within: 1m}\n  - {do: wait, for: 500ms}\n")
	}
	fmt.Fprintf(&b, "  - {do: run, command: [cat, %q]}\nexpect: [elections <= 100]\n", lastPipe)
	return b.String()
}
