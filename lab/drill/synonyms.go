package drill

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// synonyms has on each line one of our words, and then what other tools call that. The first line that fits wins.
const synonyms = `cut partition network-partition netsplit split isolate disconnect blackhole
wait sleep pause delay
crash kill sigkill
pause freeze hang suspend sigstop
slow delay latency lag packet-loss
fill-disk disk-full
power-off power-cut power-loss
clock-step clock-skew skew
put set write
get read
restart reboot
run exec shell script
members nodes replicas size servers
member node target host
etcd version
outage downtime unavailability
lost data-loss loss
failed errors error-rate failures
memory rss ram
latency write-latency
metric prometheus promql
within timeout deadline
for duration
break fault inject
do action
check assert verify
expect assert assertions
load workload traffic
why description
prepare setup before given init
sites zones regions datacenters
round-trips rtt rtts latency latencies
ranges lists list reads
dry-run dry noop check plan`

// findSynonym returns the one of some words that means the same as another word, or "".
func findSynonym(word string, words []string) string {
	word = strings.ReplaceAll(strings.ToLower(word), "_", "-")
	for line := range strings.Lines(synonyms) {
		names := strings.Fields(line)
		if slices.Contains(names[1:], word) && slices.Contains(words, names[0]) {
			return names[0]
		}
	}
	return ""
}

// suggestStep is SuggestWord among the steps of all kinds, for a name that is ours or a synonym.
func suggestStep(word string, c lab.Catalog) string {
	kinds := []struct {
		key   string
		names []string
	}{
		{"break", slices.Collect(maps.Keys(c.Break))},
		{"do", slices.Collect(maps.Keys(c.Do))},
		{"check", slices.Collect(maps.Keys(c.Check))},
	}
	for _, kind := range kinds {
		name := cmp.Or(findSynonym(word, kind.names), word)
		if slices.Contains(kind.names, name) {
			return fmt.Sprintf(` (did you mean "%s: %s"?)`, kind.key, name)
		}
	}
	return ""
}
