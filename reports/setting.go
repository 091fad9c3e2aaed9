package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

func writeSetting(b *strings.Builder, r *lab.Report, o Options) {
	if r.Setting == nil {
		return
	}
	b.WriteByte('\n')
	for _, text := range drill.DescribeSetting(r.Setting) {
		writeHanging(b, "  ", oneLine(text), o)
	}
}

func writeSettingMarkdown(b *strings.Builder, r *lab.Report) {
	if r.Setting == nil {
		return
	}
	for _, text := range drill.DescribeSetting(r.Setting) {
		fmt.Fprintf(b, "- %s\n", md(text))
	}
	b.WriteByte('\n')
}

// SiteOf returns the site of a member, for the label of its lane.
func (t timeline) SiteOf(member string) string {
	if t.setting == nil {
		return ""
	}
	for _, site := range t.setting.Sites {
		if slices.Contains(site.Members, member) {
			return shorten(site.Name, 9)
		}
	}
	return ""
}
