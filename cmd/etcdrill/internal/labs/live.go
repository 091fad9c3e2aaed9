package labs

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/reports/live"
)

func (a commands) live() *cobra.Command {
	var listen string
	var withLoad bool
	cmd := &cobra.Command{
		Use:   "live [NAME]",
		Short: "Watch and control a lab in the browser",
		Long: `live prints the address of a page that shows a lab's members, their faults and everything done
to them, including by other commands. Each button runs the command shown next to it. A cluster
adopted read-only can only be viewed. The page stays up until Ctrl-C.`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: a.CompleteLabs,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Cluster(cmd.Context(), strings.Join(args, ""))
			if err != nil {
				return err
			}
			if target := c.Spec.Target(); withLoad && !target.CanWrite {
				return exit.Usagef("live --load: %s is adopted read-only, but the clients would write to it", target.Adopt.Name)
			}
			return a.showLab(cmd.Context(), c, listen, withLoad)
		},
	}
	cli.ListenFlag(cmd, &listen)
	cmd.Flags().BoolVar(&withLoad, "load", false, "run read and write clients so that the page shows rates and outages")
	return cmd
}

// showLab serves the page of a lab until ctx ends.
func (a commands) showLab(ctx context.Context, c *lab.Cluster, listen string, withLoad bool) error {
	page, err := reports.NewLive("Lab " + c.ID)
	if err != nil {
		return err
	}
	page.Acts = a.listActs(c)
	acts := &acts{app: a.App, ctx: ctx, cluster: c}
	a.Interrupts.Set(cli.Interruption{Changes: true, Cleans: "stopping what the page started", Left: "Faults may still be active.", Next: "`etcdrill status` shows them."})
	s, err := a.ServeLive(page, live.Options{Listen: listen, Act: acts.run})
	if err != nil {
		return err
	}
	journal := lab.NewJournal(nil, page.Start(), page.Tell)
	var watching sync.WaitGroup
	watching.Go(func() { a.Parts.Watch(ctx, c, journal) })
	watching.Go(func() { followSession(ctx, c, page) })
	stop := func() error { return nil }
	if withLoad {
		stop, err = a.startLiveLoad(ctx, c, page, journal)
	}
	if err == nil {
		err = a.Print(map[string]string{"url": s.URL(), "token_file": s.TokenFile()}, func() {})
	}
	if err == nil {
		<-ctx.Done()
	}
	err = errors.Join(err, s.Close())
	acts.running.Wait()
	watching.Wait()
	return errors.Join(err, stop())
}

// startLiveLoad starts clients whose record is not kept.
func (a commands) startLiveLoad(ctx context.Context, c *lab.Cluster, page *reports.Live, journal *lab.Journal) (stop func() error, err error) {
	dir, err := os.MkdirTemp(c.Dir, "live-*")
	if err != nil {
		return func() error { return nil }, err
	}
	remove := func() error { return os.RemoveAll(dir) }
	history, err := lab.NewHistory(filepath.Join(dir, "history.jsonl"), page.Start())
	if err != nil {
		return remove, err
	}
	history.Tell(page.Count)
	spec := lab.LoadSpec{EtcdTimeoutFor: lab.OnlyProbes}
	drill.Defaults(&spec)
	spec.Rate, spec.Watch = 50, false
	load, err := a.Parts.Load(context.WithoutCancel(ctx), c, spec, history, journal, cli.AnySeed())
	if err != nil {
		return func() error { return errors.Join(history.Close(), remove()) }, err
	}
	return func() error {
		end, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		_ = load.Stop(end) // what it reads back is not judged
		return errors.Join(history.Close(), remove())
	}, nil
}

// followSession shows what commands do to a lab, of this process and of others. They write it
// into the lab's directory. Of what they did before, it shows the faults that are still active.
func followSession(ctx context.Context, c *lab.Cluster, page *reports.Live) {
	var file *os.File
	var lines *bufio.Reader
	var line []byte
	begun := map[string][]lab.Event{} // faults of earlier steps
	var sessions []time.Time          // when each command began
	past := true
	for {
		if file == nil {
			if f, err := os.Open(filepath.Join(c.Dir, cli.SessionFile)); err == nil {
				file, lines = f, bufio.NewReader(f)
				defer func() { _ = f.Close() }()
			}
		}
		for file != nil {
			part, err := lines.ReadSlice('\n')
			line = append(line, part...)
			if err == bufio.ErrBufferFull {
				continue
			}
			if err != nil {
				break // the rest of the line is still to be written
			}
			var e lab.Event
			if json.Unmarshal(line, &e) == nil {
				switch {
				case !past:
					e.Step = numberSession(&sessions, e)
					page.TellOther(e)
				case e.Kind == lab.EventFault:
					begun[e.Fault] = []lab.Event{e}
				case e.Kind == lab.EventActive, e.Kind == lab.EventCuts:
					begun[e.Fault] = append(begun[e.Fault], e)
				}
			}
			line = line[:0]
		}
		if past {
			past = false
			active, _ := cli.ActiveFaults(c) // one that can't be read is one that is not known
			for _, name := range active {
				for _, e := range begun[name] {
					page.TellOther(e)
				}
			}
		}
		if lab.Sleep(ctx, 50*time.Millisecond) != nil {
			return
		}
	}
}

// numberSession numbers the commands that write into the same file, by the times when they began.
func numberSession(sessions *[]time.Time, e lab.Event) string {
	began := e.Wall.Add(-time.Duration(e.T * 1e9))
	i := slices.IndexFunc(*sessions, func(t time.Time) bool { return began.Sub(t).Abs() < time.Millisecond })
	if i < 0 {
		i = len(*sessions)
		*sessions = append(*sessions, began)
	}
	return fmt.Sprint(i + 1)
}
