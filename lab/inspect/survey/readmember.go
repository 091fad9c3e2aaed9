package survey

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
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
		rd.readOwnList(ctx, r)
	case Outline:
		r.Outline, err = datadir.ReadOutline(ctx, m)
	case V2Keys:
		r.readV2Keys(ctx, m)
	case Joined:
		r.Joined, err = datadir.JoinedMembers(ctx, m)
	case Room:
		r.Space, err = readSpace(ctx, rd.env.Cluster, m)
	case content:
		r.readContent(ctx, m)
	case entries:
		r.readEntries(ctx, m, n.after)
	case difference:
		err = rd.readDifference(ctx, r, rd.Records.Find(n.other))
	}
	return err
}

func (rd *Reader) service(r *Record) *lab.ServiceState {
	return &rd.services[slices.Index(rd.Records, r)]
}

// markUnread drops what was read before the failure, so that half a reading decides nothing.
func (rd *Reader) markUnread(r *Record, err error) {
	if err == nil {
		return
	}
	rd.env.Note(r.Name, "can't be reached: %s", err)
	r.Unread = &ReadFailure{Why: err.Error(), Answered: errors.As(err, new(*lab.ExitError)), Running: rd.service(r).Running}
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

func (rd *Reader) askService(ctx context.Context, m *lab.Node) (lab.ServiceState, error) {
	if !rd.isQuick {
		return AskTwice(ctx, rd.env, m.Etcd.State)
	}
	ctx, cancel := context.WithTimeout(ctx, rd.env.Spec.Long(glanceLimit))
	defer cancel()
	return m.Etcd.State(ctx)
}

func (rd *Reader) readHost(ctx context.Context, r *Record) {
	m := rd.Node(r)
	service, err := rd.askService(ctx, m)
	if err != nil {
		rd.markUnread(r, fmt.Errorf("process of %s: %w", m.Name, err))
		return
	}
	*rd.service(r) = service
	if !service.Running {
		r.PID = 0
		r.Exit = service.Exit
		r.Answer.Refusal = ""
	}

	_, err = AskTwice(ctx, rd.env, func(ctx context.Context) (any, error) { return nil, r.readPlaces(ctx, m) })
	if lab.VerdictOf(err) == lab.Fail {
		r.Unmovable = err.Error()
		return
	}
	rd.markUnread(r, err)
}

// readPlaces finds out whether the member has settings and data. It returns a *lab.Failure if its WAL can't be moved.
func (r *Record) readPlaces(ctx context.Context, m *lab.Node) (err error) {
	if r.HasConfig, err = settings.Configured(ctx, m); err != nil {
		return err
	}
	if err := settings.VerifyWALDir(ctx, m); err != nil {
		return err
	}
	r.AsideDir = m.AsidePath("")
	if r.HasDir, err = etcd.Exists(ctx, m, m.Etcd.DataDir); err != nil {
		return err
	}
	return r.ReadIdentity(ctx, m)
}

// ReadIdentity sets Identity, and the IDs of a member that has not told them.
func (r *Record) ReadIdentity(ctx context.Context, m *lab.Node) error {
	ids, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
	if err != nil {
		return err
	}
	r.Identity = ids[0]
	if r.Member == "" {
		r.Member = r.Identity.Member
		r.Cluster = r.Identity.Cluster
	}
	return nil
}

func (rd *Reader) readFiles(ctx context.Context, r *Record) error {
	if err := rd.Read(ctx, Host, r); err != nil || r.Unread != nil {
		return err
	}
	m := rd.Node(r)
	service := *rd.service(r)
	if !r.Answer.Serves() {
		r.Cause = cause.Ask(ctx, m, service)
	}
	if r.Unmovable != "" {
		return nil
	}

	err := retry(func() error { return r.ReadFiles(ctx, m) })
	lacksFiles := !r.Stored.WAL || !r.Stored.Database
	if err == nil && service.Running && lacksFiles {
		r.Volatile, err = AskTwice(ctx, rd.env, func(ctx context.Context) (Volatile, error) { return FindDeleted(ctx, m, service.PID) })
	}
	rd.markUnread(r, err)
	return nil
}

// ReadFiles sets Stored. For a stopped member it also sets Data and Log, and lets the files correct the Cause that its messages have given.
func (r *Record) ReadFiles(ctx context.Context, m *lab.Node) error {
	files, isBad, err := datadir.ReadOnBadDisk(func() (datadir.DataFiles, error) { return datadir.ReadDataFiles(ctx, m) })
	switch {
	case isBad:
		files.Damage = err.Error()
		files.Database = true
	case err != nil:
		return err
	}
	r.Stored = files
	if r.Runs() {
		return nil
	}

	r.Data = Missing
	if files.HasData() {
		r.Data = Present
	}
	err = r.readLog(ctx, m)
	r.Cause = cause.Explain(files, r.Log, r.Cause)
	return err
}

// readLog leaves a log empty that is damaged or missing. One that could not be read is an error.
func (r *Record) readLog(ctx context.Context, m *lab.Node) error {
	if !r.Stored.WAL {
		return nil
	}
	log, isBad, err := datadir.ReadOnBadDisk(func() (datadir.Log, error) { return datadir.ReadStoredLog(ctx, m) })
	switch {
	case err == nil:
		r.Log = log
	case errors.Is(err, datadir.ErrUnread) && !isBad:
		return fmt.Errorf("log of %s: %w", m.Name, err)
	default:
		r.Log = datadir.Log{Damaged: errors.Is(err, datadir.ErrDamagedWAL)}
	}
	return nil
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
	if !r.Runs() || r.Unread != nil || !endsSoon(ctx, rd.Node(r), rd.service(r).PID, limit) {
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
func (rd *Reader) readOwnList(ctx context.Context, r *Record) {
	m := rd.Node(r)
	switch {
	case r.Answer.Status.Up:
		list, _ := etcd.Members(ctx, rd.env.Cluster, true, m)
		r.Members = list.Members
	case r.Identity.IsKnown() && r.Stored.Damage == "":
		r.Members, _ = datadir.DatabaseMembers(ctx, m)
	}
	if len(r.Members) == 1 { // otherwise its list has the others
		given, _ := settings.Read(ctx, m)
		initial, _ := given.Get("initial-cluster").(string)
		r.Configured = ParseInitialCluster(initial)
	}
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
		d.Has, err = datadir.FindStoredHistory(ctx, rd.env.Cluster, rd.Node(r), rd.Node(serving))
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
