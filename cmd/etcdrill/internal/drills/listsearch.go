package drills

import (
	"slices"
	"strings"
	"unicode"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// hasWords tells whether a text has all the words that someone has typed, in any case, form and order.
func hasWords(text string, typed []string) bool {
	text = strings.ToLower(text)
	isSeparator := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`-_,:?!"`, r) }
	words := strings.FieldsFunc(strings.ToLower(strings.Join(typed, " ")), isSeparator)
	if len(words) == 0 {
		return len(typed) == 0
	}
	if meant := slices.DeleteFunc(slices.Clone(words), isFiller); len(meant) > 0 {
		words = meant
	}
	for _, word := range words {
		hasForm := func(form string) bool { return strings.Contains(text, form) }
		if !slices.ContainsFunc(listForms(word), hasForm) {
			return false
		}
	}
	return true
}

func isFiller(word string) bool {
	return slices.Contains(strings.Fields("a an the is are has have was of my etcd etcdserver"), word)
}

// synonyms has words that mean the same to someone who searches, a group to a line.
const synonyms = `cert certs certificate certificates x509
expire expired expires expiry expiration expiring
loss lost lose loses losing
splitbrain split-brain
partition partitioned netsplit
kubernetes k8s
corrupt corrupted corruption
defrag defragment defragmentation
auth authentication rbac
migrate migration
quorum majority
member node
latency slow`

// listForms returns a word, its stem and its synonyms.
func listForms(word string) []string {
	const shortestStem = 4
	forms := []string{word}
	for _, ending := range []string{"s", "es", "ed", "ing"} {
		if stem, ok := strings.CutSuffix(word, ending); ok && len(stem) >= shortestStem {
			forms = append(forms, stem)
		}
	}
	for line := range strings.Lines(synonyms) {
		group := strings.Fields(line)
		if slices.ContainsFunc(forms, func(form string) bool { return slices.Contains(group, form) }) {
			return append(forms, group...)
		}
	}
	return forms
}

// listTopics returns the usual names of what a drill does, since its title may only give the symptom.
func listTopics(d *lab.Drill) []string {
	var topics []string
	for step := range d.Each {
		topics = append(topics, nameTopic(step))
	}
	return topics
}

func nameTopic(step *lab.Step) string {
	isSet := func(key string) bool {
		return !slices.Contains([]string{"", "0", "false"}, drill.FindValue(step.Args, key))
	}
	switch step.Kind + " " + step.Name {
	case "break cut":
		return "network partition"
	case "break slow":
		if isSet("loss") {
			return "network latency delay, packet loss, dropped packets"
		}
		return "network latency delay"
	case "break throttle":
		return "network bandwidth"
	case "break slow-disk":
		return "slow disk fsync"
	case "break fill":
		return "database full, nospace alarm, quota"
	case "break fill-disk":
		return "disk full"
	case "break clock-step":
		return "clock skew, time drift, ntp"
	case "break power-off":
		return "power outage, power failure, power loss"
	case "break certificate", "break api-certificate":
		return "tls ssl certificate"
	case "check leader":
		if isSet("changed") {
			return "raft leader election, failover"
		}
	}
	return ""
}
