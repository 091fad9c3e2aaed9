package survey

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

func (rd *Reader) readOfMember(ctx context.Context, n need) (err error) {
	r := rd.Records.Find(n.members)
	m := rd.Node(r)
	switch n.part {
	case Host:
		rd.readHost(ctx, r)
	case Files:
		err = rd.readFiles(ctx, r)
	case Logs:
		err = rd.readLog(ctx, r)
	case Steadiness:
		err = rd.Read(ctx, Host, r)
		rd.noticeEnd(ctx, r, rd.env.Spec.Long(removedLifetime))
	case OwnList:
		rd.reportGap(r, rd.readOwnList(ctx, r))
	case Outline:
		r.Outline, err = r.Stored.ReadOutline(ctx, m)
	case V2Keys:
		r.readV2Keys(ctx, m)
	case Joined:
		r.Joined, err = datadir.JoinedMembers(ctx, m)
	case Room:
		r.Space, err = readSpace(ctx, rd.env.Cluster, m)
	case Program, PeerTrust, Supplies:
		err = rd.readEquipment(ctx, r, n.part)
	case UploadRoom:
		rd.readUploadRoom(ctx, r)
	case content:
		r.readContent(ctx, m)
	case entries:
		r.readEntries(ctx, m, n.after)
	case difference:
		err = rd.readDifference(ctx, r, rd.Records.Find(n.other))
	case outlived:
		rd.readOutlived(ctx, r, n.other)
	}
	return err
}

// reportGap also tells those who have typed an operation, and see no findings.
func (rd *Reader) reportGap(r *Record, err error) {
	if err != nil {
		r.NoteGap(err)
		rd.env.Note(r.Name, "not everything could be read: %s", err)
	}
}

// markUnread drops what was read before the failure, so that half a reading decides nothing.
func (rd *Reader) markUnread(r *Record, err error) {
	if err == nil {
		return
	}
	rd.env.Note(r.Name, "can't be reached: %s", err)
	r.Unread = &ReadFailure{Why: err.Error(), Answered: errors.As(err, new(*lab.ExitError))}
	if service := rd.services[slices.Index(rd.Records, r)]; service != nil {
		r.Unread.Running = service.Running
	} else if known := rd.discovered.Find(r.Name); known != nil {
		r.Unread.Running = known.Runs()
	}
	r.PID = SomePID
	r.Data = ""
	r.Identity = datadir.Identity{}
	r.Stored = datadir.DataFiles{}
	if !r.IsReachable() {
		r.Problem = err.Error()
		r.Lost = errors.Is(err, lab.ErrNoHost)
	}
}

// glanceLimit is how long a quick survey waits for a host to say whether its etcd runs. It may be gone.
const glanceLimit = 5 * time.Second

func (rd *Reader) askService(ctx context.Context, r *Record) (lab.ServiceState, error) {
	m := rd.Node(r)
	return once(&rd.services[slices.Index(rd.Records, r)], func() (lab.ServiceState, error) {
		if !rd.isQuick {
			return AskTwice(ctx, rd.env, m.Etcd.State)
		}
		ctx, cancel := context.WithTimeout(ctx, rd.env.Spec.Long(glanceLimit))
		defer cancel()
		return m.Etcd.State(ctx)
	})
}

func (rd *Reader) readHost(ctx context.Context, r *Record) {
	m := rd.Node(r)
	service, err := rd.readPlaces(ctx, r)
	if err != nil {
		rd.markUnread(r, err)
		return
	}
	if !service.Running {
		r.PID = 0
		r.Exit = service.Exit
		r.Answer.Refusal = ""
	}
	r.AsideDir = m.AsidePath("")
	if err := r.Config.VerifyWALDir(m); err != nil {
		r.Unmovable = err.Error()
	}
}

// readPlaces finds out whether the member runs, and whether it has settings and data.
func (rd *Reader) readPlaces(ctx context.Context, r *Record) (lab.ServiceState, error) {
	m := rd.Node(r)
	known := rd.discovered.Find(r.Name)
	if known != nil && !known.Runs() && r.IsReachable() { // It has been started since.
		r.read = readings{}
	}
	if known != nil && r.read.identity != nil {
		r.HasDir = known.HasDir
		r.Config = known.Config
		r.HasConfig = known.HasConfig
		return lab.ServiceState{Running: known.Runs(), Exit: known.Exit}, r.ReadIdentity(ctx, m)
	}

	service, err := rd.askService(ctx, r)
	if err != nil {
		return service, fmt.Errorf("process of %s: %w", m.Name, err)
	}
	return AskTwice(ctx, rd.env, func(ctx context.Context) (lab.ServiceState, error) {
		reads := []func(context.Context, *lab.Node) error{r.readConfig, r.readDir, r.ReadIdentity}
		if !r.Answer.Serves() {
			reads = append(reads, r.ListFiles)
		}
		return service, ReadTogether(ctx, m, reads...)
	})
}

// ReadTogether is hostfs.Together for a node.
func ReadTogether(ctx context.Context, m *lab.Node, reads ...func(context.Context, *lab.Node) error) error {
	var all []func(lab.Host) error
	for _, read := range reads {
		all = append(all, func(h lab.Host) error {
			shared := *m
			shared.Host = h
			return read(ctx, &shared)
		})
	}
	return hostfs.Together(ctx, m.Host, all...)
}

func (r *Record) readConfig(ctx context.Context, m *lab.Node) (err error) {
	r.Config, err = settings.Read(ctx, m)
	r.HasConfig = err == nil
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (r *Record) readDir(ctx context.Context, m *lab.Node) (err error) {
	r.HasDir, err = etcd.Exists(ctx, m, m.Etcd.DataDir)
	return err
}

// ListFiles lets ReadStored share a call with earlier reads, for a member that doesn't serve. Only ReadStored reports an error.
func (r *Record) ListFiles(ctx context.Context, m *lab.Node) error {
	_, _ = once(&r.read.files, func() (datadir.DataFiles, error) { return datadir.ReadDataFiles(ctx, m) })
	return nil
}

func (rd *Reader) readFiles(ctx context.Context, r *Record) error {
	if err := rd.Read(ctx, Host, r); err != nil || r.Unread != nil {
		return err
	}
	rd.markUnread(r, retry(func() error { return rd.readData(ctx, r) }))
	return nil
}

// readMessages leaves only a gap if the log can't be read, because the files tell whether the data is damaged.
func (rd *Reader) readMessages(ctx context.Context, r *Record) error {
	if r.read.said != nil {
		r.Cause = *r.read.said
		return nil
	}
	service, err := rd.askService(ctx, r)
	if err != nil {
		return err
	}
	said, err := cause.Ask(ctx, rd.Node(r), service)
	if err == nil {
		r.SetSaid(said)
	}
	rd.reportGap(r, err)
	return nil
}

func (rd *Reader) readData(ctx context.Context, r *Record) (err error) {
	m := rd.Node(r)
	if !r.Answer.Serves() {
		err = rd.readMessages(ctx, r)
	}
	if err != nil || r.Unmovable != "" {
		return err
	}
	if err := r.ReadFiles(ctx, m); err != nil {
		return err
	}

	hasFiles := r.Stored.WAL && r.Stored.Database
	if !r.Runs() || hasFiles {
		return nil
	}
	service, err := rd.askService(ctx, r)
	if err != nil {
		return err
	}
	r.Volatile, err = AskTwice(ctx, rd.env, func(ctx context.Context) (Volatile, error) { return FindDeleted(ctx, m, service.PID) })
	return err
}

// crashLimit is how long an etcd may run on damaged files.
const crashLimit = 3 * time.Second

func (rd *Reader) readLog(ctx context.Context, r *Record) error {
	if err := rd.Read(ctx, Files, r); err != nil || !r.Runs() {
		return err
	}
	m := rd.Node(r)
	rd.markUnread(r, retry(func() error { return r.readLog(ctx, m) }))

	why := cause.Explain(r.Stored, r.Log, r.Cause)
	if why.IsDamage() && rd.noticeEnd(ctx, r, crashLimit) {
		r.Cause = why
	}
	return nil
}

// removedLifetime is how long a removed member may run until its peers tell it so.
const removedLifetime = 5 * time.Second

// noticeEnd corrects the record of a member whose process ends within the limit.
func (rd *Reader) noticeEnd(ctx context.Context, r *Record, limit time.Duration) bool {
	if !r.Runs() || r.Unread != nil {
		return false
	}
	service, err := rd.askService(ctx, r)
	rd.markUnread(r, err)
	if err != nil || !endsSoon(ctx, rd.Node(r), service.PID, limit) {
		return false
	}
	r.PID = 0
	r.Restarting = true
	return true
}

// endsSoon tells an etcd in a restart loop, which happens to run at this moment, from one that serves somebody.
func endsSoon(ctx context.Context, m *lab.Node, pid int, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for lab.Sleep(ctx, 200*time.Millisecond) == nil {
		now, err := m.Etcd.State(ctx)
		if err == nil && (!now.Running || now.PID != pid) {
			return true
		}
	}
	return false
}

// FindDeleted finds out whether a process runs on files that were deleted.
func FindDeleted(ctx context.Context, m *lab.Node, pid int) (Volatile, error) {
	const fleeting = ", and exists only as long as the process runs"
	const fix = "Once that has worked, stop etcd yourself, and don't start it again"
	deleted, err := datadir.FindDeleted(ctx, m.Host, pid)
	switch {
	case deleted.Database != "":
		return Volatile{Why: "its database file was deleted" + fleeting, Fix: fix, Database: deleted.Database}, nil
	case deleted.WAL:
		return Volatile{Why: "its WAL was deleted" + fleeting, Fix: fix, Database: datadir.DatabasePath(m.Etcd.DataDir)}, nil
	}
	return Volatile{}, err
}

// readOwnList leaves the list empty if it can't be read, which is no evidence of anything.
func (rd *Reader) readOwnList(ctx context.Context, r *Record) error {
	m := rd.Node(r)
	switch {
	case len(r.Members) > 0:
	case r.Answer.Status.Up:
		list, err := etcd.Members(ctx, rd.env.Cluster, true, m)
		if err != nil && r.Answer.Status.Role != "learner" { // Learners refuse that request.
			return err
		}
		r.Members = list.Members
	case r.Identity.IsKnown() && r.Stored.Damage == "":
		if err := r.CompleteMembers(ctx, m); err != nil {
			return err
		}
	}
	if len(r.Members) != 1 { // Its list has the others.
		return nil
	}
	given, err := settings.Read(ctx, m)
	initial, _ := given.Get("initial-cluster").(string)
	r.Configured = ParseInitialCluster(initial)
	if errors.Is(err, fs.ErrNotExist) || rd.env.Spec.IsEndpointsOnly() {
		return nil
	}
	return err
}

func (r *Record) readEntries(ctx context.Context, m *lab.Node, after uint64) {
	found, err := datadir.ReadEntries(ctx, m, after+1)
	switch {
	case err != nil:
		r.UnreadEntries = err.Error()
	case len(found) > len(r.Entries):
		r.Entries = found
	}
}

func (rd *Reader) readDifference(ctx context.Context, r, serving *Record) error {
	err := rd.Read(ctx, Host, r)
	if err != nil {
		return err
	}

	var d Difference
	both, _ := rd.findHashes([]string{r.Name, serving.Name})
	switch own := slices.IndexFunc(both, func(h etcd.Hash) bool { return h.Node.Name == r.Name }); {
	case r.Unread != nil && !r.Unread.Answered:
		d.Has.Unknown = r.Unread.Why
	case !r.Runs() || len(both) < 2:
		d.Has, err = r.ReadOnlyCopy(ctx, rd.env.Cluster, rd.Node(r), rd.Node(serving))
	case !etcd.Equal(both):
		d.Has, d.Lacks, err = datadir.CompareHistories(ctx, rd.env.Cluster, both[own], both[1-own])
	}
	if err != nil {
		d.Has.Unknown = err.Error()
	}

	if r.Differences == nil {
		r.Differences = map[string]Difference{}
	}
	r.Differences[serving.Name] = d
	return nil
}
