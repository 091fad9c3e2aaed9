package reports

import (
	"errors"
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge/raftview"
)

// readWithRaft returns the page's script or style sheet, after that of the cluster's picture.
func readWithRaft(extension string) ([]byte, error) {
	raft, raftErr := pageFiles.ReadFile("page/raft." + extension)
	page, pageErr := pageFiles.ReadFile("page/page." + extension)
	return append(raft, page...), errors.Join(raftErr, pageErr)
}

// raftData is what page/raft.html and page/raft.js draw.
type raftData struct {
	Pictures  []raftview.Picture   `json:"pictures,omitempty"`
	Elections []*raftview.Election `json:"elections,omitempty"`
	raftLogs

	HasPicture bool     `json:"-"`
	Missing    []string `json:"-"` // Missing says which elections are not told.
}

// raftLogs is the part of raftData that changes all the time.
type raftLogs struct {
	Tables   []raftview.LogTable `json:"tables,omitempty"`
	NoLogs   string              `json:"noLogs,omitempty"`
	IsLesson bool                `json:"lesson,omitempty"`
}

// How many changes of the picture a page has for each row of its room, and how many rows an election takes.
const (
	changesPerRow   = 2
	rowsPerElection = 10
)

// viewRaft returns the elections of a finished run, with pictures if it was a lesson or had a live page.
func (p *page) viewRaft(show room) *raftData {
	if p.Running() {
		return nil // Live keeps a record of its own.
	}
	record := raftview.Read(p.Events)
	view := listElections(record, show.rows/rowsPerElection)
	view.raftLogs = raftLogs{Tables: record.LogTables(show.rows), NoLogs: record.NoLogs, IsLesson: p.Drill.IsLesson()}
	view.HasPicture = p.Time.Drawn() && (len(view.Tables) > 0 || view.NoLogs != "")
	if view.HasPicture {
		view.Pictures = record.Pictures(show.rows * changesPerRow)
	}
	return view
}

// listElections returns the last elections of a record.
func listElections(record *raftview.Record, most int) *raftData {
	view := &raftData{Elections: record.Elections()}
	if n := record.CountUntold(view.Elections); n > 0 {
		view.Missing = append(view.Missing, fmt.Sprintf("%s can't be told: that needs each member's output, at log level info.",
			lab.Counted(n, "election")))
	}
	if n := len(view.Elections) - most; n > 0 {
		view.Elections = view.Elections[n:]
		view.Missing = append(view.Missing, fmt.Sprintf("%s left out: see %s.", lab.Counted(n, "earlier election"), fileEvents))
	}
	return view
}

func writeElectionsMarkdown(b *strings.Builder, s *saved) {
	const most = 10
	view := listElections(raftview.Read(s.Events), most)
	if len(view.Elections) == 0 {
		return
	}
	b.WriteString("<details>\n<summary>Elections: who voted for whom</summary>\n\n")
	for _, election := range view.Elections {
		fmt.Fprintf(b, "**%s**\n\n", md(election.Title()))
		for _, sentence := range election.Story {
			fmt.Fprintf(b, "- %s: %s\n", s.clock.formatWithGap(sentence.T, " "), md(sentence.String()))
		}
		b.WriteByte('\n')
	}
	for _, text := range view.Missing {
		fmt.Fprintf(b, "%s\n\n", md(text))
	}
	b.WriteString("</details>\n\n")
}
