package check

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Watch asks about a watch that `do: watch` opened, or about all its copies.
type Watch struct {
	Name     string `need:"yes" doc:"name of the watch"`
	Ends     string `doc:"it must have ended for this reason, such as no leader or compacted"`
	Silent   bool   `doc:"it must be open, with no events in the last second"`
	Events   int    `min:"1" doc:"minimum number of events received"`
	Complete bool   `doc:"it must have seen every event so far, once and in order"`
	OrEnded  bool   `yaml:"complete-or-ended" doc:"it must have seen every event so far, once and in order, or have ended with an error"`
}

func (w *Watch) Valid() error {
	switch {
	case w.Ends != "" && (w.Silent || w.Complete || w.OrEnded):
		return lab.KeyErrorf("{ends}: expected without {silent}, {complete} and {complete-or-ended}")
	case w.Complete && w.OrEnded:
		return lab.KeyErrorf("{complete}, {complete-or-ended}: expected one of them")
	case w.Ends == "" && !w.Silent && w.Events == 0 && !w.Complete && !w.OrEnded:
		return lab.KeyErrorf("expected {ends}, {silent}, {events}, {complete} or {complete-or-ended}")
	}
	return nil
}

func (*Watch) Doc() string { return "Compare what a watch has seen" }

// quiet is the time without events after which a watch counts as silent.
const quiet = time.Second

func (w *Watch) Holds(ctx context.Context, e *lab.Env) error {
	if e.Held == nil {
		return fmt.Errorf("only a drill can keep a watch open between two steps")
	}
	watches, ok := e.Held.Get(etcd.WatchKey(w.Name)).(etcd.Watches)
	if !ok {
		return fmt.Errorf("no watch named %q was opened: use `do: watch` first", w.Name)
	}
	if len(watches) == 1 {
		return w.judge(ctx, e, watches[0])
	}
	judged := map[string]bool{} // most copies got the same
	for i, watch := range watches {
		if judged[describeWatch(watch)] {
			continue
		}
		if err := w.judge(ctx, e, watch); err != nil {
			return fmt.Errorf("copy %d of %d: %w", i+1, len(watches), err)
		}
		judged[describeWatch(watch)] = true
	}
	return nil
}

// describeWatch returns the same text for watches that got the same.
func describeWatch(watch *etcd.Watch) string {
	return fmt.Sprint(watch.From(), watch.Events(), watch.Ended())
}

func (w *Watch) judge(ctx context.Context, e *lab.Env, watch *etcd.Watch) error {
	ended := watch.Ended()
	switch {
	case w.Ends != "" && ended == nil:
		return &lab.Failure{What: "watch " + w.Name, Want: "ended: " + w.Ends, Got: "it goes on"}
	case w.Ends != "" && !strings.Contains(ended.Error(), w.Ends):
		return &lab.Failure{What: "end of watch " + w.Name, Want: w.Ends, Got: ended.Error()}
	case w.Silent && ended != nil:
		return &lab.Failure{What: "watch " + w.Name, Want: "silent", Got: "ended: " + ended.Error()}
	}
	if since := time.Since(watch.Last()); w.Silent && since < quiet {
		return &lab.Failure{What: "watch " + w.Name, Want: "silent for " + quiet.String(), Got: "something arrived " + since.Round(time.Millisecond).String() + " ago"}
	}
	if n := len(watch.Events()); n < w.Events {
		return &lab.Failure{What: "watch " + w.Name, Want: fmt.Sprintf("at least %d events", w.Events), Got: fmt.Sprint(n)}
	}
	if !w.Complete && !w.OrEnded {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if err := watch.Complete(ctx, etcd.StepWrites(e.Held)); err != nil && (w.Complete || watch.Ended() == nil) {
		return fmt.Errorf("watch %s: %w", w.Name, err)
	}
	return nil
}
