package rehearsal

import (
	"fmt"
	"regexp"

	"github.com/etcdrill/etcdrill/lab"
)

// names translates the names of nodes. Those of a lab are m1, m2, …, and the hosts of an existing cluster have their own.
type names map[string]string

// matchNames returns the way from the names in a cluster to those in its copy, and the way back.
func matchNames(c *lab.Cluster) (there, back names) {
	there, back = names{}, names{}
	for i, n := range c.Nodes {
		copied := fmt.Sprintf("m%d", i+1)
		if copied != n.Name {
			there[n.Name], back[copied] = copied, n.Name
		}
	}
	return there, back
}

var nodeWord = regexp.MustCompile(`[^\s,\[\]()]+`)

// translate replaces the names in a list or a sentence.
func (n names) translate(text string) string {
	return nodeWord.ReplaceAllStringFunc(text, func(word string) string {
		if other, ok := n[word]; ok {
			return other
		}
		return word
	})
}
