package diagnosis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

func TestCertificatesWaitForMembersThatLackWhatACopyHas(t *testing.T) {
	for name, c := range map[string]struct {
		remedy RemedyKind
		member survey.Record
		unit   string
		want   string
	}{
		"it runs":           {remedy: RestoreCopy, member: survey.Record{PID: 7}, unit: "kv", want: "systemctl stop kv"},
		"it restarts":       {remedy: RestoreCopy, member: survey.Record{Starting: true}, want: "stop its etcd"},
		"it is stopped":     {remedy: RestoreCopy},
		"it serves already": {remedy: RestoreCopy, member: survey.Record{PID: 7, Answer: survey.Answer{Health: survey.Healthy}}},
		"there is no copy":  {remedy: Start, member: survey.Record{PID: 7}},
	} {
		s := server{Server: &found.Server{Record: c.member, Unit: c.unit}, host: &found.Host{Name: "m1"}}
		got := ""
		for _, f := range AdviseStops([]Finding{{Remedy: Remedy{Kind: c.remedy}, servers: []server{s}}}) {
			got += fmt.Sprint(f.Fix)
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
