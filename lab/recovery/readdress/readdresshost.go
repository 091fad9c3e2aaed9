package readdress

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// HostChange is what names old addresses on a host.
type HostChange struct {
	Node         string
	Files        []string              `json:",omitempty"` // with settings
	Certificates []CertificateReissued `json:",omitempty"`
	// Settled: its etcd listens at the new address already, as after a change of its settings by hand.
	Settled bool `json:",omitempty"`
}

// CertificateReissued is a certificate that names the old address of a host or the new one, and needs both. An
// authority on one of the hosts can sign it again.
type CertificateReissued struct {
	File string
	By   string // node with the authority
	CA   string // its file there
	pki.CAKey
	Address string // that it lacks
}

// isSettled tells whether the etcd of a node listens for peers at its new address alone.
func isSettled(m *lab.Node, changes []address.Change) bool {
	i := slices.IndexFunc(changes, func(c address.Change) bool { return c.Node == m.Name })
	return i >= 0 && slices.ContainsFunc(strings.Split(m.Etcd.Started["listen-peer-urls"], ","), func(raw string) bool {
		ip := address.InURL(raw)
		return ip != nil && ip.Equal(net.ParseIP(changes[i].New))
	})
}

// listNaming lists the files of a host that have one of some texts. Directories and what is not there are
// left out.
const listNaming = `names=$1
need systemctl sed grep sort
for unit in $(systemctl show --all --no-pager -p FragmentPath,DropInPaths,EnvironmentFiles '*etcd*.service' kubelet.service 2>/dev/null | sed -n 's/^[A-Za-z]*=//p' | sed 's/([^)]*)//g'); do units="$units $unit"; done
printf '%s\n' "$names" | grep -slFf - -- $units /etc/kubernetes/*.conf /etc/kubernetes/manifests/* ` + kube.StoppedDir + `/* /var/lib/kubelet/*.yaml /var/lib/kubelet/*.env \
	/etc/default/kubelet /etc/sysconfig/kubelet /etc/default/etcd* /etc/sysconfig/etcd* /etc/etcd.* /etc/etcd/* /etc/haproxy/*.cfg /etc/keepalived/* /etc/nginx/nginx.conf /etc/hosts /root/.kube/config | sort -u
:`

// findNamingFiles finds the files with settings that name old addresses.
func findNamingFiles(ctx context.Context, m *lab.Node, changes []address.Change) ([]string, error) {
	var names []string
	for _, c := range changes {
		names = append(names, c.Old)
	}
	out, err := m.Host.Run(ctx, hostfs.Read(listNaming, strings.Join(names, "\n")))
	if err != nil {
		return nil, fmt.Errorf("%s: files with old addresses: %w", m.Name, err)
	}
	files := slices.Compact(slices.Sorted(slices.Values(append(strings.Fields(string(out.Stdout)), m.Etcd.Files...))))
	if own := m.Etcd.Config; own != "" && !slices.Contains(files, own) {
		// The lab has a copy of the settings of a static Pod. That of a unit says how it was found.
		pod := false
		if m.Etcd.Runner != nil {
			if pod, err = m.Etcd.Runner.IsPod(ctx); err != nil {
				return nil, err
			}
		}
		if pod || !m.IsFound() || !strings.HasPrefix(own, m.Host.Dir()+"/") {
			files = append(files, own)
		}
	}
	if p, err := m.Process(lab.ProgramProxy); err == nil && m.Leased != "" {
		files = append(files, kube.ConfigPath(p))
	}
	var naming []string
	for _, file := range files {
		text, err := lab.ReadFile(ctx, m.Host, file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.Name, err)
		}
		if address.IsNamed(string(text), changes) {
			naming = append(naming, file)
		}
	}
	return naming, nil
}

// certificate is one that was found on a host.
type certificate struct {
	node *lab.Node
	file string
	data []byte
}

// readCertificates reads the certificates of etcd and of the control plane on a host.
func readCertificates(ctx context.Context, m *lab.Node) ([]certificate, error) {
	dirs := []string{"/etc/kubernetes/pki", "/etc/kubernetes/pki/etcd"}
	for key, file := range m.Etcd.Started {
		if (strings.HasSuffix(key, "cert-file") || strings.HasSuffix(key, "trusted-ca-file")) && path.IsAbs(file) && !slices.Contains(dirs, path.Dir(file)) {
			dirs = append(dirs, path.Dir(file))
		}
	}
	slices.Sort(dirs)
	script := `need grep cut dirname find
for file in $(grep -ohs '=/[^ ",]*\.\(crt\|pem\)' /etc/kubernetes/manifests/* | cut -c2-); do set -- "$@" "$(dirname "$file")"; done
find "$@" -maxdepth 1 -type f -size -64k -exec grep -sl 'BEGIN CERTIFICATE' {} + 2>/dev/null; :`
	out, err := m.Host.Run(ctx, hostfs.Read(script, dirs...))
	if err != nil {
		return nil, fmt.Errorf("%s: certificates: %w", m.Name, err)
	}
	var all []certificate
	for _, file := range slices.Compact(slices.Sorted(slices.Values(strings.Fields(string(out.Stdout))))) {
		data, err := lab.ReadFile(ctx, m.Host, file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.Name, err)
		}
		all = append(all, certificate{m, file, data})
	}
	return all, nil
}

// planCertificates finds the certificates that name an old address or its new one, but not both, and who can sign
// them again. local are the CA keys on this machine.
func planCertificates(ctx context.Context, all []certificate, changes []address.Change, local []string,
) (out map[string][]CertificateReissued, unsigned survey.Lacks, err error) {
	out = map[string][]CertificateReissued{}
	keys := keyFinder{all: all, local: local, found: map[string]CertificateReissued{}}
	var missing []string
	for _, c := range all {
		cert, err := pki.ParseCertificate(c.data)
		if err != nil || cert.IsCA {
			continue
		}
		names := func(ip string) bool { return slices.ContainsFunc(cert.IPAddresses, net.ParseIP(ip).Equal) }
		for _, change := range changes {
			lacks := change.New
			if names(change.New) {
				lacks = change.Old
			}
			if names(change.Old) == names(change.New) {
				continue
			}
			by, err := keys.findSigner(ctx, cert)
			if err != nil {
				return nil, nil, err
			}
			if by == nil {
				missing = append(missing, fmt.Sprintf("%s on %s lacks %s", c.file, c.node.Name, lacks))
				continue
			}
			by.File, by.Address = c.file, lacks
			out[c.node.Name] = append(out[c.node.Name], *by)
		}
	}
	if len(missing) > 0 {
		what := fmt.Sprintf("no host has the key of the CA that signed these certificates:\n  %s\nUntil they are valid for both addresses, "+
			"`serve-only` gets the cluster serving again. Issue them yourself, or put the CA key next to the CA certificate on one host, "+
			"such as ca.key next to ca.crt or ca-key.pem next to ca.pem", strings.Join(missing, "\n  "))
		unsigned = survey.Lacks{{Kind: survey.LackOfCAKey, What: what, IsCertain: true}}
	}
	return out, unsigned, nil
}

// keyFinder looks for the key of each CA until it has found one.
type keyFinder struct {
	all   []certificate
	local []string
	found map[string]CertificateReissued // by the certificate of their authority
}

// findSigner returns nil if nobody can sign a certificate again.
func (k keyFinder) findSigner(ctx context.Context, cert *x509.Certificate) (*CertificateReissued, error) {
	for _, ca := range k.all {
		authority, err := pki.ParseCertificate(ca.data)
		if err != nil || !authority.IsCA || cert.CheckSignatureFrom(authority) != nil {
			continue
		}
		signer := k.found[string(authority.Raw)]
		if signer.Key == "" {
			signer = CertificateReissued{By: ca.node.Name, CA: ca.file}
			if signer.CAKey, err = pki.FindKey(ctx, ca.node.Host, ca.file, authority, k.local); err != nil {
				return nil, err
			}
			k.found[string(authority.Raw)] = signer
		}
		if signer.Key != "" {
			return &signer, nil
		}
	}
	return nil, nil
}

// keptDir has the files of a host as they were.
func (r *Readdress) keptDir(m *lab.Node) string {
	return path.Join(m.Host.Dir(), "readdress-"+r.Decided.Token)
}

// changeFile replaces the text of a file, and keeps it as it was before. Owner and mode stay.
func (r *Readdress) changeFile(ctx context.Context, e *lab.Env, m *lab.Node, file string, change func([]byte) ([]byte, error)) error {
	old, err := lab.ReadFile(ctx, m.Host, file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // it has moved, as the manifest of a Pod that is stopped
	}
	if err != nil {
		return err
	}
	now, err := change(old)
	if err != nil || bytes.Equal(old, now) {
		return err
	}
	part := path.Join(r.keptDir(m), "new")
	if _, err := e.Run(ctx, m.Host, hostfs.Script(`umask 077; mkdir -p "$1/old${2%/*}" && { [ -e "$1/old$2" ] || copy "$(readlink -f -- "$2")" "$1/old$2"; }`, r.keptDir(m), file)); err != nil {
		return err
	}
	if err := lab.WriteFile(ctx, m.Host, part, 0o600, now); err != nil {
		return err
	}
	_, err = e.Run(ctx, m.Host, hostfs.Script(`rewrite "$1" "$2" && rm -f -- "$1"`, part, file))
	return err
}

// restoreFiles puts the files back that changeFile has kept.
func (r *Readdress) restoreFiles(ctx context.Context, e *lab.Env, m *lab.Node, files []string) error {
	const script = `kept=$1/old; shift; for f; do if [ -e "$kept$f" ] && [ -e "$f" ]; then rewrite "$kept$f" "$f" || exit; fi; done`
	_, err := e.Run(ctx, m.Host, hostfs.Script(script, append([]string{r.keptDir(m)}, files...)...))
	return err
}

// reissue signs the certificates of a host again, for the old address and the new one.
func (r *Readdress) reissue(ctx context.Context, e *lab.Env, m *lab.Node, all []CertificateReissued) error {
	for _, c := range all {
		by, err := e.Node(c.By)
		if err != nil {
			return err
		}
		authority, err := c.Load(ctx, by.Host, c.CA, e.Spec.Target().Adopt.CAKeys)
		if err != nil {
			return err
		}
		err = r.changeFile(ctx, e, m, c.File, func(old []byte) ([]byte, error) {
			cert, err := pki.ParseCertificate(old)
			if err != nil || slices.ContainsFunc(cert.IPAddresses, net.ParseIP(c.Address).Equal) {
				return old, err
			}
			return authority.Reissue(old, func(now *x509.Certificate) { pki.AddName(now, c.Address) })
		})
		if err != nil {
			return fmt.Errorf("%s on %s: %w", c.File, m.Name, err)
		}
	}
	return nil
}
