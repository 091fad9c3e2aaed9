package witness

import (
	"fmt"
	"hash/fnv"
	"iter"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// A part of a drill is drawn again until the binary accepts it. It is asked about a batch of attempts at once.
const attempts, batch = 2000, 20

const adviceOnChoices = "In choices_test.go, add values, or a reason to exclude it"

// dice decide each question on its own. So a new key in the catalogue changes no other choice of a seed.
type dice string

func (d dice) about(topic ...any) dice { return d + dice(fmt.Sprintln(topic...)) }

func (d dice) roll() *rand.Rand {
	h := fnv.New64a()
	_, _ = h.Write([]byte(d)) // A hash takes everything.
	return rand.New(rand.NewPCG(h.Sum64(), 0))
}

func pick[T any](d dice, choices ...T) T { return choices[d.roll().IntN(len(choices))] }

// chooseFaults deals the faults like cards: each round of as many seeds as there are faults has all of them.
func (c *catalogue) chooseFaults(seed int) []string {
	names := c.listDrawnFaults()
	d := dice("").about(seed)
	order := dice("").about("round", seed/len(names)).roll().Perm(len(names))
	dealt, other := names[order[seed%len(names)]], pick(d.about("other"), names...)
	isAlone := pick(d.about("alone"), true, true, false)
	if isAlone || findNeeds(other).isLast || findNeeds(other).hosts || findNeeds(dealt).hosts {
		return []string{dealt}
	}
	return []string{other, dealt}
}

// drawDrill draws the drill of a seed around some faults. Every fourth one runs on docker.
func (c *catalogue) drawDrill(t *testing.T, seed int, faults []string) drill {
	d := dice("").about(seed)
	drawn := drawCluster(d, faults)
	if seed%4 == 0 {
		drawn.driver = "docker"
	}
	for i, name := range faults {
		drawn = drawFirstValid(t, d.about("fault", i), func(d dice) drill { return c.addFault(d, drawn, name) })
	}
	return drawFirstValid(t, d.about("load"), func(d dice) drill { return c.addLoad(d, drawn) })
}

// drawValid leaves it to the binary which keys go together.
func drawValid(t *testing.T, d dice, draw func(dice) drill) iter.Seq[drill] {
	return func(yield func(drill) bool) {
		for first := 0; first < attempts; first += batch {
			var drawn []drill
			for i := range batch {
				drawn = append(drawn, draw(d.about(first+i)))
			}
			for _, valid := range keepValid(t, drawn) {
				if !yield(valid) {
					return
				}
			}
		}
	}
}

func drawFirstValid(t *testing.T, d dice, draw func(dice) drill) drill {
	for valid := range drawValid(t, d, draw) {
		return valid
	}
	t.Fatalf("the binary accepts none of %d drills such as %s. %s", attempts, draw(d), adviceOnChoices)
	return drill{}
}

func drawCluster(d dice, faults []string) drill {
	drawn := newPlainDrill()
	sizes := []string{"3", "3", "3", "4", "5"}
	if !slices.ContainsFunc(faults, func(name string) bool { return !findNeeds(name).oneMember }) {
		sizes = append(sizes, "1", "1")
	}
	election := pick(d.about("election"), 500*time.Millisecond, time.Second, 1500*time.Millisecond)
	drawn.cluster = values{
		"members":   pick(d.about("members"), sizes...),
		"election":  election.String(),
		"heartbeat": (election / 10).String(),
	}
	if pick(d.about("pre-vote"), true, false, false) {
		drawn.cluster["flags"] = "{pre-vote: 'false'}"
	}
	for _, name := range faults {
		maps.Copy(drawn.cluster, findNeeds(name).cluster)
		if findNeeds(name).hosts {
			drawn.driver = "docker"
		}
	}
	return drawn
}

func (c *catalogue) addFault(d dice, to drill, name string) drill {
	args := drawValues(d, name, c.faults[name], findNeeds(name).always)
	if args["member"] != "" && to.cluster["members"] == "1" {
		args["member"] = "m1"
	}
	args["for"] = (2*to.getElectionTimeout() + pick(d.about("for"), time.Second, 2*time.Second)).String()
	if args["revived"] == "true" {
		to.cluster = maps.Clone(to.cluster)
		to.cluster["revive"] = "true"
	}
	to.faults = append(slices.Clone(to.faults), fault{name: name, args: args})
	return to
}

// addLoad always sets a rate. Without one, the clients would take the processors from the witness.
func (c *catalogue) addLoad(d dice, to drill) drill {
	to.load = drawValues(d, "load", c.load, []string{"rate"})
	return to
}

// drawValues leaves out about half of the optional keys.
func drawValues(d dice, owner string, keys []key, always []string) values {
	drawn := values{}
	for _, k := range keys {
		choices := listValues(owner, k)
		isWritten := k.Required || slices.Contains(always, k.Name) || pick(d.about(k.Name, "is written"), true, false)
		if !isWritten || len(choices) == 0 || explainExclusion(owner+"."+k.Name) != "" {
			continue
		}
		drawn[k.Name] = pick(d.about(k.Name), choices...)
		if strings.Contains(drawn[k.Name], ",") {
			drawn[k.Name] = "[" + drawn[k.Name] + "]"
		}
	}
	return drawn
}

func readCatalogueOrSkip(t *testing.T) *catalogue {
	if os.Getenv("ETCDRILL_BINARY") == "" {
		t.Skip("it asks the binary in ETCDRILL_BINARY, which `make test` sets")
	}
	return readCatalogue(t)
}

func TestEachFaultAndKeyIsDrawnOrExcluded(t *testing.T) {
	c := readCatalogueOrSkip(t)
	for _, name := range c.listDrawnFaults() {
		drills := drawValid(t, "", func(d dice) drill { return c.addFault(d, drawCluster(d, []string{name}), name) })
		requireDrawn(t, name, c.faults[name], drills, func(d drill) values { return d.faults[0].args })
	}
	drills := drawValid(t, "", func(d dice) drill { return c.addLoad(d, newPlainDrill()) })
	requireDrawn(t, "load", c.load, drills, func(d drill) values { return d.load })
}

// requireDrawn takes drills until each key that isn't excluded has been in one.
func requireDrawn(t *testing.T, owner string, keys []key, drills iter.Seq[drill], getValues func(drill) values) {
	var missing []string
	for _, k := range keys {
		if explainExclusion(owner+"."+k.Name) == "" {
			missing = append(missing, k.Name)
		}
	}
	for d := range drills {
		missing = slices.DeleteFunc(missing, func(name string) bool { return getValues(d)[name] != "" })
		if len(missing) == 0 {
			return
		}
	}
	t.Errorf("no valid drill was drawn for %s with the keys %v. %s", owner, missing, adviceOnChoices)
}

func TestEachRoundOfSeedsHasEveryFault(t *testing.T) {
	c := readCatalogueOrSkip(t)
	all := c.listDrawnFaults()
	var dealt []string
	for i := range all {
		faults := c.chooseFaults(7*len(all) + i)
		dealt = append(dealt, faults[len(faults)-1])
	}
	if slices.Sort(dealt); len(all) == 0 || !slices.Equal(dealt, all) {
		t.Errorf("a round has %v, want %v", dealt, all)
	}
}
