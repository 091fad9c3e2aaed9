package results

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge"
	"github.com/etcdrill/etcdrill/reports/stats"
)

// These keys of lab.Report.Environment place a run among the others. They are stored, so they must never change.
const (
	KeyBatch         = "batch"          // It is the same for all runs of one command.
	KeyBatchSize     = "batch-runs"     // It counts the runs that this command was to make.
	KeyShard         = "shard"          // It is a Shard.
	KeySelection     = "selection"      // It is a digest of the drills and flags, which shards and retries share.
	KeyVariant       = "variant"        // It has the values of --vary, such as "members=5 election=1s".
	KeyVariantNumber = "variant-number" // It counts from 1, in the order of the command line.
	KeyFile          = "drill-file"     // It is the user's own file; on GitHub, relative to the repository.
	KeyHost          = "host"           // It names the machine on which etcdrill ran.
	KeyCPU           = "cpu"            // It is that machine's processor model.
)

// Run is one run among several.
type Run struct {
	ID          string      `json:"id"`
	Verdict     lab.Verdict `json:"verdict"`
	Reason      string      `json:"reason"`
	Interrupted bool        `json:"interrupted,omitempty"`
	Seed        uint64      `json:"seed"`
	Started     time.Time   `json:"started"`
	Duration    float64     `json:"duration_s"`
	LostWrites  *int        `json:"lost_writes"`
	File        string      `json:"file,omitempty"`
	Problems    []Problem   `json:"problems,omitempty"`
	// Page is the path from the summary to the run's report. It is set when the summary is saved.
	Page string `json:"report,omitempty"`
	// Figures has the run's values, by the name of their metric.
	Figures map[string][]stats.Range `json:"figures,omitempty"`
	// Advice has sentences about the cause of a failure and its fix.
	Advice []string `json:"advice,omitempty"`
	// Log has the last lines of a program under test.
	Log string `json:"-"`
	// Dir is empty for a run without a record.
	Dir string `json:"-"`

	report       *lab.Report
	setup        setup
	measurements []lab.Measurement

	// These are set together with Figures.
	series     map[lab.Quantity]series
	endedEarly bool
	// noticed is Figures with 0 for each value that is too small to be measured, such as an outage of under 20ms.
	noticed map[string][]stats.Range
}

// setup is what the runs of a drill must share to be one sample.
type setup struct {
	variant string
	driver  string
	options string // These are flags such as --etcd and --set.
	text    string // This is a digest of the drill file, or empty if the record lacks it.
}

// NewRun describes a run from its report and from the record in dir, which may be empty.
func NewRun(dir string, r *lab.Report) *Run {
	run := &Run{
		ID:          r.ID,
		Verdict:     cmp.Or(r.Verdict, lab.Error),
		Reason:      r.Reason,
		Interrupted: r.Interrupted,
		Seed:        r.Seed,
		Started:     r.Started,
		Duration:    r.Duration,
		LostWrites:  r.LostWrites,
		File:        r.Environment[KeyFile],
		Dir:         dir,
		report:      r,
		setup:       setup{variant: NameVariant(r), driver: r.Driver, options: extractOptions(r.Repeat)},
	}
	upgraded := *r
	judge.Upgrade(&upgraded)
	run.measurements = upgraded.Measurements

	d := readDrill(dir)
	if d.Source != "" {
		run.setup.text = Digest(strings.TrimSpace(d.Source))
	}
	if run.IsBad() {
		run.Problems = listProblems(r, d)
		run.Reason = addStepErrors(r)
	}
	return run
}

// NameVariant returns the values of --vary in a run. Secret values all look alike, so their number is added.
func NameVariant(r *lab.Report) string {
	name := r.Environment[KeyVariant]
	if strings.Contains(name, "[redacted") {
		return fmt.Sprintf("(%s) %s", r.Environment[KeyVariantNumber], name)
	}
	return name
}

// Report returns the run's own report.
func (r *Run) Report() *lab.Report { return r.report }

// IsBad tells whether the run neither passed nor was skipped.
func (r *Run) IsBad() bool { return isBad(r.Verdict) }

func isBad(v lab.Verdict) bool { return v != lab.Pass && v != lab.Skipped && v != "" }

// wasCancelled tells whether the user ended the run before it had found anything.
func (r *Run) wasCancelled() bool { return r.Interrupted && r.Verdict != lab.Fail }

// Identity is the same for all copies of a run.
func (r *Run) Identity() string {
	return Digest(fmt.Sprintln(r.ID, r.report.Drill, r.Seed, r.Started.UnixNano()))
}

// Digest returns a short hash.
func Digest(text string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text)))
}

// readDrill returns the drill with which a record begins, or an empty one if that can't be read.
func readDrill(dir string) *lab.Drill {
	if dir == "" {
		return &lab.Drill{}
	}
	f, err := os.Open(filepath.Join(dir, fileEvents))
	if err != nil {
		return &lab.Drill{}
	}
	defer func() { _ = f.Close() }()

	var first lab.Event
	err = json.NewDecoder(io.LimitReader(f, lab.MaxLine)).Decode(&first)
	if err != nil || first.Run == nil || first.Run.Drill == nil {
		return &lab.Drill{}
	}
	return first.Run.Drill
}

// extractOptions returns the flags of `etcdrill run DRILL …` that no other field of a setup covers.
func extractOptions(repeat []string) string {
	if len(repeat) < 3 || repeat[1] != "run" {
		return ""
	}
	var options []string
	isCovered := false
	for _, word := range repeat[3:] {
		if strings.HasPrefix(word, "--") {
			isCovered = slices.Contains([]string{"--seed", "--driver", "--vary", "--allow-commands"}, word)
		}
		if !isCovered {
			options = append(options, word)
		}
	}
	return lab.Quote(options)
}
