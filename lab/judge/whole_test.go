package judge

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
)

func TestARecordMustHaveAllThatItsRunWrote(t *testing.T) {
	const (
		loaded   = `{"kind":"run","run":{"drill":{"Load":{}}}}` + "\n"
		unloaded = `{"kind":"run","run":{"drill":{}}}` + "\n"
		phase    = `{"t":2,"kind":"phase","text":"end"}` + "\n"
		oldEnd   = `{"t":3,"kind":"end"}` + "\n"
		halted   = `{"t":3,"kind":"end","text":"interrupted"}` + "\n"
		counted  = `{"t":3,"kind":"end","lines":{"events.ndjson":2,"history.jsonl":1,"` + metrics.File + `":1}}` + "\n"
		put      = `{"c":1,"k":"put","key":"k","v":"v","b":1,"e":2,"o":"ok"}` + "\n"
		summed   = `{"t":3,"kind":"end","lines":{"events.ndjson":2,"history.jsonl":1},"history_sum":1}` + "\n"
		early    = `{"t":1}` + "\n"
		late     = `{"t":2}` + "\n"
	)
	for name, c := range map[string]struct{ events, history, metrics, report, want string }{
		"counted":                {events: loaded + phase + counted, history: put, metrics: late},
		"a late event":           {events: loaded + phase + phase + counted, history: put, metrics: late},
		"an event is gone":       {events: loaded + counted, history: put, metrics: late, want: "events.ndjson has only 1 of its 2"},
		"an operation is added":  {events: loaded + phase + counted, history: put + put, metrics: late, want: "but the run wrote 1"},
		"another run's history":  {events: loaded + phase + summed, history: put, want: "has other operations"},
		"the metrics are gone":   {events: loaded + phase + counted, history: put, want: metrics.File + " is missing"},
		"killed":                 {events: loaded + phase, history: put, report: `{"duration_s":2}`},
		"shorter than reported":  {events: loaded + phase, history: put, report: `{"duration_s":3}`, want: "ends earlier than it did"},
		"old, without a load":    {events: unloaded + phase + oldEnd, history: put, metrics: late, report: `{"ops":1}`},
		"old, without a drill":   {events: `{"kind":"run","run":{}}` + "\n" + phase + oldEnd, history: put},
		"old, without a run":     {events: `{"kind":"run"}` + "\n" + phase + oldEnd, history: put},
		"old, without a start":   {events: phase + oldEnd, history: put},
		"old, ended early":       {events: loaded + oldEnd, history: put, metrics: early},
		"old, not read back":     {events: loaded + phase + oldEnd, history: put, want: "ends before the load did"},
		"old, a torn operation":  {events: unloaded + oldEnd, history: put + "{", want: "history.jsonl ends in the middle"},
		"old, fewer operations":  {events: unloaded + oldEnd, history: put, report: `{"ops":2}`, want: "has only 1 of the 2"},
		"old, a torn sample":     {events: unloaded + oldEnd, history: put, metrics: late + "{", want: "ends in the middle"},
		"old, no last sample":    {events: unloaded + phase + oldEnd, history: put, metrics: early, want: "ends before the steps did"},
		"old, halted before one": {events: unloaded + phase + halted, history: put, metrics: early},
	} {
		dir := t.TempDir()
		for file, text := range map[string]string{fileEvents: c.events, fileHistory: c.history, metrics.File: c.metrics, fileReport: c.report} {
			if text != "" {
				testenv.Must(t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
			}
		}
		err := ReadRun(dir).checkWhole()
		_, isIncomplete := errors.AsType[*IncompleteError](err)
		if isIncomplete != (c.want != "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
