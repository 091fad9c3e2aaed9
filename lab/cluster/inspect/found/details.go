package found

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// Certificate is a file with a certificate on a host.
type Certificate struct {
	File    string
	For     string // what it is used for
	Renew   string // what kubeadm calls it; empty for that of an authority
	Until   time.Time
	Key     string       // a fingerprint of its public key
	Problem string       // why it can't be read
	Manager *Manager     // that renews it; nil if it is unknown
	Fix     []lab.Advice // how to renew it, if neither its manager nor etcdrill does
	// ForPeers says that etcd's peers refuse each other once it has expired.
	ForPeers bool `json:",omitempty"`

	optional bool // it need not exist
}

// Program is a program of Kubernetes that should run and does not.
type Program struct {
	Name string
	Last string // the last important line of its log
}

// ReadDetails reads what only people want to know: until when certificates are valid, and why programs do
// not run. It also finds copies of the data. Gaps say what can't be read. It follows Ask.
func (o *Host) ReadDetails(ctx context.Context, h lab.Host) {
	if o.Problem != "" {
		return
	}
	var copies []Copy
	reads := []func(lab.Host) error{func(h lab.Host) error { return o.readControlPlane(ctx, h) }}
	for _, s := range o.Servers { // Each sets other fields.
		reads = append(reads,
			func(h lab.Host) error { return s.readMessages(ctx, h) },
			func(h lab.Host) error { return s.findOOMKill(ctx, h) },
			func(h lab.Host) error { return s.findHidingDropIn(ctx, h) },
			func(h lab.Host) error {
				s.testNextStart(ctx, h)
				return nil
			})
		if s.Data != "" && !s.Answer.Serves() && !s.isLeftOver() {
			reads = append(reads, func(h lab.Host) error { return s.ListFiles(ctx, s.Node(h)) })
		}
	}
	reads = append(reads, func(h lab.Host) error {
		copies = o.findCopies(ctx, h)
		return nil
	})
	if err := hostfs.Together(ctx, h, reads...); err != nil {
		o.Gap, _, _ = strings.Cut(err.Error(), "\n")
	}

	for _, s := range o.Servers {
		s.readCause(ctx, h)
		s.NewWAL = s.hasNewWAL(ctx, h)
	}
	o.readCopies(ctx, h, copies)
}

func (o *Host) listCertificates() (all []Certificate) {
	for _, s := range o.Servers {
		for _, c := range []Certificate{
			{File: s.Settings.Cert, For: "etcd server certificate", Renew: "etcd-server"},
			{File: s.Settings.CA, For: "etcd CA certificate"},
			{File: s.Settings.All["peer-transport-security/cert-file"], For: "etcd peer certificate", Renew: "etcd-peer", ForPeers: true},
			{File: s.Settings.All["peer-transport-security/trusted-ca-file"], For: "etcd CA certificate", ForPeers: true},
		} {
			c.File, c.Manager = s.HostPath(c.File), s.Manager
			all = append(all, c)
		}
		if s.Manager.Name == Kubeadm && s.Settings.Cert != "" {
			all = append(all, Certificate{File: s.BesideCert("healthcheck-client.crt", "").Cert, For: "etcd health check certificate",
				Renew: "etcd-healthcheck-client", Manager: s.Manager, optional: true})
		}
		for _, files := range s.ClientFiles() {
			all = append(all, Certificate{File: files.Cert, For: "etcdctl client certificate on this host", Renew: "etcd-client", Manager: s.Manager, optional: true})
		}
	}
	if a := o.API; a != nil {
		for _, c := range []Certificate{
			{File: a.Flags["etcd-certfile"], For: "API server's etcd client certificate", Renew: "apiserver-etcd-client"},
			{File: a.Flags["etcd-cafile"], For: "API server's etcd CA certificate"},
			{File: a.Flags["tls-cert-file"], For: "API server certificate", Renew: "apiserver"},
			{File: a.Flags["client-ca-file"], For: "Kubernetes CA certificate"},
			{File: a.Flags["kubelet-client-certificate"], For: "API server's kubelet client certificate", Renew: "apiserver-kubelet-client"},
			{File: a.Flags["proxy-client-cert-file"], For: "API server's front proxy client certificate", Renew: "front-proxy-client"},
			{File: a.Flags["requestheader-client-ca-file"], For: "front proxy CA certificate"},
		} {
			c.File, c.Manager = a.HostPath(c.File), o.Product
			all = append(all, c)
		}
	}
	return all
}

// readControlPlane reads all certificates, and why programs of Kubernetes do not run.
func (o *Host) readControlPlane(ctx context.Context, h lab.Host) (err error) {
	o.readCertificates(ctx, h, o.listCertificates())
	if o.Product != nil && o.Product.Name == Kubeadm {
		err = o.readKubeconfigs(ctx, h)
	}
	if _, has := o.Units[lab.ProgramKubelet]; has {
		err = cmp.Or(err, o.readKubeletCertificate(ctx, h))
	}
	for _, name := range []string{lab.ProgramAPIServer, lab.ProgramControllers, lab.ProgramScheduler} {
		if unit, expected := o.Units[name]; expected && unit == "" && o.PIDs[name] == 0 && (name != lab.ProgramAPIServer || o.API == nil || o.API.PID == 0) {
			log, _ := kube.ReadPodLog(ctx, h, name, logBytes)
			o.Stopped = append(o.Stopped, Program{name, findLast(log)})
		}
	}
	return err
}

// readCertificates reads until when certificates are valid. It never reads a key.
func (o *Host) readCertificates(ctx context.Context, h lab.Host, all []Certificate) {
	var names []string
	for _, c := range all {
		if path.IsAbs(c.File) && !slices.Contains(names, c.File) {
			names = append(names, c.File)
		}
	}
	h = fetch(ctx, h, names...)
	for _, name := range names {
		c := all[slices.IndexFunc(all, func(c Certificate) bool { return c.File == name })]
		c.ForPeers = slices.ContainsFunc(all, func(use Certificate) bool { return use.File == name && use.ForPeers })
		data, err := lab.ReadFile(ctx, h, name)
		if c.optional && errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			parsed, perr := pki.ParseCertificate(data)
			if err = perr; err == nil {
				c.Until = parsed.NotAfter
				c.Key = fmt.Sprintf("%.6x", sha256.Sum256(parsed.RawSubjectPublicKeyInfo))
			}
		}
		if err != nil {
			c.Problem = err.Error()
		}
		o.Certificates = append(o.Certificates, c)
	}
}

// readKubeconfigs reads the certificates in the kubeconfigs that kubeadm renews. Their keys stay on the host.
func (o *Host) readKubeconfigs(ctx context.Context, h lab.Host) error {
	const script = `cd /etc/kubernetes && grep -H client-certificate-data: admin.conf super-admin.conf controller-manager.conf scheduler.conf; :`
	said, err := runScript(ctx, h, script)
	lines := map[string]string{}
	for line := range strings.Lines(said) {
		name, rest, _ := strings.Cut(line, ":")
		lines[name] += rest
	}
	for _, name := range slices.Sorted(maps.Keys(lines)) {
		data, _ := kube.FindOwnCertificate([]byte(lines[name]))
		if parsed, err := pki.ParseCertificate(data); err == nil {
			o.Certificates = append(o.Certificates, Certificate{File: path.Join("/etc/kubernetes", name), For: "certificate in a kubeconfig", Renew: name, Until: parsed.NotAfter, Manager: o.Product})
		}
	}
	return err
}

// readKubeletCertificate reports only one that has expired, because a running kubelet renews it shortly before. The key in
// the same file stays on the host.
func (o *Host) readKubeletCertificate(ctx context.Context, h lab.Host) error {
	const file = "/var/lib/kubelet/pki/kubelet-client-current.pem"
	const script = `grep -qsF "$1" /etc/kubernetes/kubelet.conf && sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' "$1"`
	said, unread := runScript(ctx, h, script, file)
	parsed, err := pki.ParseCertificate([]byte(said))
	if err != nil || parsed.NotAfter.After(time.Now()) {
		return unread
	}

	o.Certificates = append(o.Certificates, Certificate{File: file, For: "kubelet's client certificate", Until: parsed.NotAfter,
		Fix: []lab.Advice{
			lab.Propose("kubeadm doesn't renew it with the others. On a control plane with the CA key, this prints a new kubelet.conf:",
				lab.Act{Verb: lab.VerbAdjust, Object: lab.ObjectKubeletLogin, Args: []string{cmp.Or(o.KubeName, o.NodeName)}}),
			lab.Comment("install it as /etc/kubernetes/kubelet.conf, move kubelet-client*.pem aside, and restart the kubelet").
				Does(lab.VerbUnblock, lab.ObjectKubeletLogin),
		}})
	return nil
}

const logBytes = 32 << 10

// readMessages reads the log of a server that does not run, or has no leader.
func (s *Server) readMessages(ctx context.Context, h lab.Host) error {
	if s.isLeftOver() || s.Answer.Serves() || s.supervisor == nil {
		return nil
	}
	log, err := s.supervisor.ReadLog(ctx, h, s)
	if err != nil {
		return fmt.Errorf("the log of etcd: %w", err)
	}
	s.explainLog(log)
	return nil
}

// readCause finds out from its files and its host why the server does not run.
func (s *Server) readCause(ctx context.Context, h lab.Host) {
	if s.isLeftOver() {
		return
	}
	if s.Runs() {
		s.findLimitOfLoop(ctx, h)
		return
	}
	s.findKillAtMemoryLimit()
	if s.Data == survey.Present {
		s.NoteGap(s.ReadFiles(ctx, s.Node(h)))
	}
	s.retestCause(ctx, h)
	s.Restarting = s.Restarting || s.Starting && s.Cause.IsFound()
}

func (s *Server) explainLog(log []byte) {
	s.log = string(log)
	s.SetSaid(cause.FromLog(s.log, s.PID != 0))
	if s.PID != 0 {
		return
	}
	messages, fatal := cause.FindEndedRun(s.log)
	hasCause := s.Cause.IsFound()
	s.StoppedOnPurpose = !hasCause && slices.ContainsFunc(messages, func(line string) bool {
		return strings.Contains(line, "received signal") || strings.Contains(line, "received terminated signal")
	})
	s.Killed = !hasCause && slices.ContainsFunc(messages, func(line string) bool { return strings.Contains(line, "status=9/KILL") })
	s.Last = fatal
	if fatal == "" && len(messages) > 0 {
		s.Last = messages[len(messages)-1]
	}
}

func findLast(log []byte) string {
	lines := etcd.FindTellingLines(string(log))
	if len(lines) == 0 {
		return ""
	}
	return lines[len(lines)-1]
}
