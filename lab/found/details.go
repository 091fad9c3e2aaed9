package found

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// Certificate is a file with a certificate on a host.
type Certificate struct {
	File    string
	For     string // what it is used for
	Renew   string // what kubeadm calls it; empty for that of an authority
	Until   time.Time
	Problem string   // why it can't be read
	Manager *Manager // that renews it; nil if it is unknown
}

// Program is a program of Kubernetes that should run and does not.
type Program struct {
	Name string
	Last string // the last important line of its log
}

// ReadDetails reads what only people want to know: until when certificates are valid, and why programs do
// not run. What can't be read is left out.
func (o *Host) ReadDetails(ctx context.Context, h lab.Host) {
	if o.Problem != "" {
		return
	}
	var all []Certificate
	for _, s := range o.Servers {
		if s.PID == 0 && s.Wanted {
			s.Last = s.readLastLine(ctx, h)
		}
		for _, c := range []Certificate{
			{File: s.Settings.Cert, For: "that etcd shows to its clients", Renew: "etcd-server"},
			{File: s.Settings.CA, For: "of the authority of etcd"},
			{File: s.Settings.All["peer-transport-security/cert-file"], For: "that members of etcd show to each other", Renew: "etcd-peer"},
			{File: s.Settings.All["peer-transport-security/trusted-ca-file"], For: "of the authority of etcd"},
		} {
			c.File, c.Manager = s.HostPath(c.File), s.Manager
			all = append(all, c)
		}
	}
	if a := o.API; a != nil {
		for _, c := range []Certificate{
			{File: a.Flags["etcd-certfile"], For: "by which the API server logs in to etcd", Renew: "apiserver-etcd-client"},
			{File: a.Flags["etcd-cafile"], For: "of the authority by which the API server knows etcd"},
			{File: a.Flags["tls-cert-file"], For: "of the API server", Renew: "apiserver"},
			{File: a.Flags["client-ca-file"], For: "of the authority of Kubernetes"},
			{File: a.Flags["kubelet-client-certificate"], For: "by which the API server logs in to kubelets", Renew: "apiserver-kubelet-client"},
		} {
			c.File, c.Manager = a.HostPath(c.File), o.Product
			all = append(all, c)
		}
	}
	o.readCertificates(ctx, h, all)
	for _, name := range []string{lab.ProgramAPIServer, lab.ProgramControllers, lab.ProgramScheduler} {
		if unit, expected := o.Units[name]; expected && unit == "" && o.PIDs[name] == 0 && (name != lab.ProgramAPIServer || o.API == nil || o.API.PID == 0) {
			log, _ := kube.ReadPodLog(ctx, h, name, logBytes)
			o.Stopped = append(o.Stopped, Program{name, findLast(log)})
		}
	}
}

// readCertificates reads until when certificates are valid. It never reads a key.
func (o *Host) readCertificates(ctx context.Context, h lab.Host, all []Certificate) {
	r := files{ctx, h, map[string]string{}}
	var names []string
	for _, c := range all {
		if path.IsAbs(c.File) && !slices.Contains(names, c.File) {
			names = append(names, c.File)
		}
	}
	r.fetch(names)
	for _, name := range names {
		c := all[slices.IndexFunc(all, func(c Certificate) bool { return c.File == name })]
		data, err := r.read(name)
		if err == nil {
			parsed, perr := etcd.ParseCertificate(data)
			if err = perr; err == nil {
				c.Until = parsed.NotAfter
			}
		}
		if err != nil {
			c.Problem = err.Error()
		}
		o.Certificates = append(o.Certificates, c)
	}
}

const logBytes = 32 << 10

// readLastLine reads why the server does not run.
func (s *Server) readLastLine(ctx context.Context, h lab.Host) string {
	var log []byte
	switch {
	case s.PodLogs != "":
		log, _ = kube.ReadLogFiles(ctx, h, s.PodLogs+"/"+lab.ProgramEtcd+"/*.log", logBytes)
	case s.Unit != "":
		log, _ = etcd.ReadJournal(ctx, h, s.Unit, logBytes)
	}
	return findLast(log)
}

func findLast(log []byte) string {
	lines := etcd.FindTellingLines(string(log))
	if len(lines) == 0 {
		return ""
	}
	return lines[len(lines)-1]
}

// By says what starts the server, for people.
func (s *Server) By() string {
	switch {
	case s.Manifest != "":
		return "static Pod " + s.Manifest
	case s.Unit != "":
		return "unit " + s.Unit
	case s.Container != "":
		return "container " + s.Container[:12]
	case s.PID != 0:
		return fmt.Sprintf("process %d", s.PID)
	}
	return s.Manager.Name
}
