package found

import (
	"context"
	"errors"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// ReadNode describes a node that a driver has opened, as Read, Ask and ReadDetails describe a host. It has one server.
// The host of a member that has a leader is not read at all.
func ReadNode(ctx context.Context, c *lab.Cluster, m *lab.Node, status lab.Status) Host {
	s := NewServer(m.Etcd.LocalURL, status)
	s.DataDir = m.Etcd.DataDir
	host := Host{Name: m.Name, Servers: []*Server{s}}
	if status.Leader != "" {
		return host
	}

	quick, cancel := context.WithTimeout(ctx, c.Spec.Long(askLimit)) // its host may be gone
	defer cancel()
	state, err := m.Etcd.State(quick)
	if err == nil {
		slow, cancel := c.WithTimeout(ctx, time.Minute)
		defer cancel()
		err = s.readService(slow, m, state)
	}
	if err != nil && !status.Up {
		s.PID = survey.SomePID
		s.Problem = err.Error()
		s.Lost = errors.Is(err, lab.ErrNoHost)
	}
	return host
}

// NewServer describes a server of which only the status is known.
func NewServer(url string, status lab.Status) *Server {
	s := &Server{Manager: &Manager{},
		Record: survey.Record{PID: survey.SomePID, Wanted: true, Member: status.ID, Cluster: status.Cluster}}
	s.Settings.ClientURLs = []string{url}
	s.Answer = survey.Answer{URL: url, Status: status, Why: status.Error}
	if !status.Up {
		s.Answer.Refusal = etcd.NoAnswer
	}
	return s
}

func (s *Server) readService(ctx context.Context, m *lab.Node, state lab.ServiceState) (err error) {
	s.Cause = cause.Ask(ctx, m, state)
	if state.Running {
		s.Stored, err = datadir.ReadDataFiles(ctx, m)
		return err
	}
	s.PID = 0
	s.Answer = survey.Answer{}
	s.Exit = state.Exit
	s.StoppedOnPurpose = !s.HasFailed() // or by a fault of the lab
	if err := settings.VerifyWALDir(ctx, m); lab.VerdictOf(err) == lab.Fail {
		return nil // its data is unknown
	}
	return s.inspectFiles(ctx, m)
}

// Trial is what happened when etcd was started on a copy of a server's data.
type Trial struct {
	Release string // of that etcd
	Started bool
	Cause   cause.Cause // if the data is to blame
	Problem string      // why it shows nothing
}
