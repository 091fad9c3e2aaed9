package survey

import (
	"context"
	"crypto/x509"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// listFileReads returns the reads of the certificates and of the other files that the settings name. No key leaves its host.
func (rd *Reader) listFileReads(ctx context.Context, r *Record, setup Setup) (reads []hostRead) {
	m := rd.Node(r)
	has := &r.Equipment
	has.UnknownFiles = setup.Hidden
	has.Pairs = listPairs(m, setup)
	for i := range has.Pairs {
		reads = append(reads, func(h lab.Host) { has.Pairs[i].read(ctx, h, setup) })
	}
	if setup.New != nil {
		rd.readSources(ctx, has, setup)
		return reads
	}

	cas := listCAFiles(setup.Settings)
	files := slices.Concat(cas, settings.ListCommonFiles(setup.Settings))
	files = slices.DeleteFunc(files, func(file string) bool { return file == "" }) // The host can't see it.
	has.Files = make([]File, len(files))
	for i, file := range files {
		reads = append(reads, func(h lab.Host) {
			if i >= len(cas) {
				has.Files[i] = findFile(ctx, h, setup, file)
				return
			}
			var trusted []*x509.Certificate
			has.Files[i], trusted = readCertificateFile(ctx, h, setup, file)
			if file == setup.Settings[peerSection+"trusted-ca-file"] {
				has.PeerCAs = trusted
			}
		})
	}
	return reads
}

// usesTLS is false for a section whose files etcd doesn't use, because all its URLs are plain.
func usesTLS(all map[string]string, section string) bool {
	urls := all["listen-client-urls"] + all["listen-client-http-urls"]
	if section == peerSection {
		urls = all["listen-peer-urls"]
	}
	return strings.Contains(urls, "https:")
}

func listCAFiles(all map[string]string) (files []string) {
	for _, section := range []string{clientSection, peerSection} {
		if file := all[section+"trusted-ca-file"]; file != "" && usesTLS(all, section) {
			files = append(files, file)
		}
	}
	return slices.Compact(files)
}

func listPairs(m *lab.Node, setup Setup) (pairs []Pair) {
	all := setup.Settings
	add := func(section, prefix string, p Pair) {
		p.Cert.Path = all[section+prefix+"cert-file"]
		p.Key.Path = all[section+prefix+"key-file"]
		if p.Cert.Path != "" && p.Key.Path != "" && usesTLS(all, section) {
			pairs = append(pairs, p)
		}
	}

	// The clients of an existing member may use any of its names.
	server := Pair{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	if setup.New != nil {
		server.Name = address.Host(m.Etcd.ClientURL)
	}
	add(clientSection, "", server)

	peer := Pair{IsForPeers: true, Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	if all["discovery-srv"] == "" { // Otherwise the peers may check the domain instead.
		peer.Name = address.Host(settings.OuterPeerURL(m))
	}
	if all[peerSection+"client-cert-file"] == "" {
		peer.Usages = append(peer.Usages, x509.ExtKeyUsageClientAuth)
	}
	add(peerSection, "", peer)
	add(peerSection, "client-", Pair{IsForPeers: true, Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	return pairs
}

func (p *Pair) read(ctx context.Context, h lab.Host, setup Setup) {
	p.Cert, p.Chain = readCertificateFile(ctx, h, setup, p.Cert.Path)
	var leaf *x509.Certificate
	if len(p.Chain) > 0 {
		leaf = p.Chain[0]
	}
	state, err := pki.CompareKey(ctx, h, p.Key.Path, leaf)
	if state == pki.KeyMissing {
		err = fs.ErrNotExist
	}
	p.KeyState = state
	p.Key = describeFile(setup, p.Key.Path, err)
}

// readCertificateFile reads nothing if the path is empty.
func readCertificateFile(ctx context.Context, h lab.Host, setup Setup, file string) (File, []*x509.Certificate) {
	if file == "" {
		return File{}, nil
	}
	all, err := pki.ReadCertificates(ctx, h, file)
	return describeFile(setup, file, err), all
}

func findFile(ctx context.Context, h lab.Host, setup Setup, file string) File {
	exists, err := etcd.Exists(ctx, &lab.Node{Name: h.Name(), Host: h}, file)
	if err == nil && !exists {
		err = fs.ErrNotExist
	}
	return describeFile(setup, file, err)
}

// describeFile takes the error with which a file was read.
func describeFile(setup Setup, file string, err error) File {
	isFleeting := strings.HasPrefix(file, "/run/") || strings.HasPrefix(file, "/var/run/") // such as the credentials of a unit
	switch {
	case err == nil:
		return File{Path: file, Presence: Present}
	case !errors.Is(err, fs.ErrNotExist):
		return File{Path: file, Unknown: describeUnread(err)}
	case setup.New == nil && (isFleeting || setup.HasScript):
		return File{Path: file, Unknown: "it isn't there now, but the start may create it"}
	}
	return File{Path: file, Presence: Missing}
}

// readSources reads what the members have for a new one.
func (rd *Reader) readSources(ctx context.Context, has *Equipment, setup Setup) {
	from := setup.New
	for _, file := range from.CommonFiles {
		found := findFile(ctx, from.Model, setup, file)
		found.Source = from.Model.Name()
		has.Files = append(has.Files, found)
	}

	issuers := map[string]*Issuer{"": {}}
	for _, issued := range from.Pairs {
		if issuers[issued.Issuer] == nil {
			signer, err := pki.FindSigner(ctx, from.Members, issued.Issuer, rd.env.Spec.Target().Adopt.CAKeys)
			issuers[issued.Issuer] = &Issuer{File: issued.Issuer, CAs: signer.CAs, HasKey: signer.IsFound(), Unknown: describeUnread(err)}
		}
		for i, p := range has.Pairs {
			if p.Cert.Path == issued.Cert && p.Issuer == nil {
				has.Pairs[i].Issuer = issuers[issued.Issuer]
			}
		}
	}
}
