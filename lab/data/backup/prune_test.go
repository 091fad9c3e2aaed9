package backup

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab/drill"
)

func TestChoose(t *testing.T) {
	day := time.Date(2026, 11, 21, 0, 30, 0, 0, time.UTC)
	var all []Entry
	for i := range 96 { // four days, one an hour
		at := day.Add(time.Duration(i) * time.Hour)
		all = append(all, Entry{Name: at.Format("20060102-150405.000") + "-r7", Backup: &Backup{Time: at}})
	}
	all = append([]Entry{{Name: "by-hand"}}, all...)
	names := func(list []Entry) string {
		var out []string
		for _, e := range list {
			out = append(out, strings.TrimSuffix(e.Name, "00.000-r7"))
		}
		return strings.Join(out, " ")
	}
	sound := func(Entry) error { return nil }
	stay, gone, err := (&Prune{Kind: OfData, Keep: 2, Hourly: 3, Daily: 2, Weekly: 1}).choose(all, sound)
	if got := names(stay); err != nil || got != "by-hand 20261123-2330 20261124-2130 20261124-2230 20261124-2330" || len(gone) != 92 {
		t.Errorf("%s stay, %d go, %v", got, len(gone), err)
	}
	// Only an old one is sound.
	stay, _, err = (&Prune{Kind: OfData, Keep: 1}).choose(all, func(e Entry) error {
		if strings.HasPrefix(e.Name, "20261121-05") {
			return nil
		}
		return errors.New("rotten")
	})
	if got := names(stay); err != nil || got != "by-hand 20261121-0530 20261124-2330" {
		t.Errorf("%s stay, %v", got, err)
	}
	_, _, err = (&Prune{Kind: OfData, Keep: 1}).choose(all, func(e Entry) error { return errors.New("rotten") })
	if err == nil {
		t.Error("something may go though nothing is sound")
	}
	for _, p := range []Retention{{}, {Keep: -1}, {Keep: 1, Daily: -1}} {
		if drill.Check(&p) == nil {
			t.Errorf("%+v is valid", p)
		}
	}
}
