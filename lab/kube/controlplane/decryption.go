package controlplane

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// Decryption guards a restore: can every API server read the encrypted values of a snapshot?
type Decryption struct {
	File   string // the unpacked snapshot
	Prefix string // of the keys that are restored
	// Restored returns what a file on a node will have in it after the restore, or nil if it stays
	// as it is. It may be nil.
	Restored    func(node, file string) ([]byte, error)
	Remedy      string // a sentence that says how the API servers get their old key back
	LoseSecrets bool   // only note what would be refused
}

// GiveKeyBack is the usual Remedy.
const GiveKeyBack = "Put the old key back into the --encryption-provider-config file first."

// Check returns a *lab.Failure if an API server lacks a key, and another error if it can't tell.
func (d Decryption) Check(ctx context.Context, e *lab.Env) error {
	if e.Spec.Kube.ControlPlanes == 0 {
		return nil
	}
	lost, err := d.findLost(ctx, e)
	switch {
	case err != nil && d.LoseSecrets:
		e.Note("", "could not tell whether the API servers can decrypt the restored Secrets: %s", err)
	case err != nil:
		return fmt.Errorf("could not tell whether the API servers can decrypt the restored Secrets: %w. If you know that they have the key, `lose-secrets` skips this check", err)
	case lost != "" && d.LoseSecrets:
		e.Note("", "%s", lost)
	case lost != "":
		return lab.Failf("%s. %s `lose-secrets` restores the data anyway", lost, d.Remedy)
	}
	return nil
}

// findLost says which API servers can't read what. It is empty if all can read everything.
func (d Decryption) findLost(ctx context.Context, e *lab.Env) (string, error) {
	var servers []serverKeys
	var unknown error
	read := false
	counts, err := datadir.CountKeys(d.File, func(key, value []byte) (worst loss) {
		if !IsEncrypted(value) || !strings.HasPrefix(string(key), d.Prefix) {
			return worst
		}
		if !read { // a snapshot without encrypted values needs no API server
			servers, unknown = d.readKeys(ctx, e)
			read = true
		}
		for _, s := range servers {
			if r := s.ring.try(string(key), value); r > worst.readability {
				worst = loss{r, s.node}
			}
		}
		return worst
	})
	if err != nil {
		return "", err
	}
	var lost []string
	for _, s := range servers {
		if n := counts[loss{keyLost, s.node}]; n > 0 {
			lost = append(lost, fmt.Sprintf("the API server on %s could not read %s, because it has another encryption key now", s.node, lab.Counted(n, "Secret")))
		}
		if n := counts[loss{behindKMS, s.node}]; n > 0 {
			// No cluster with a KMS could ever pass this check, so it is no reason to refuse.
			e.Note(s.node, "not checked: whether the KMS plugin still has the keys of %s. A plugin with the same name is configured", lab.Counted(n, "Secret"))
		}
	}
	if len(lost) > 0 {
		return strings.Join(lost, "; "), nil
	}
	return "", unknown
}

// loss is why a value may be lost, and the first node whose API server has that trouble.
type loss struct {
	readability
	node string
}

type serverKeys struct {
	node string
	ring keyring
}

// readKeys reads the keys of the API servers. One whose files can't be read is left out with a note,
// because its host may be lost for good. It is an error if that leaves none.
func (d Decryption) readKeys(ctx context.Context, e *lab.Env) ([]serverKeys, error) {
	var servers []serverKeys
	var silent error
	for _, p := range kube.Servers(e.Cluster) {
		file, config, err := ReadEncryption(ctx, p)
		if err != nil {
			silent = errors.Join(silent, fmt.Errorf("%s: %w", p, err))
			continue
		}
		if d.Restored != nil {
			restored, err := d.Restored(p.Node.Name, file)
			if err != nil {
				return nil, err
			}
			if restored != nil {
				config = restored
			}
		}
		ring, err := parseKeyring(config)
		if err != nil {
			return nil, fmt.Errorf("%s on %s: %w", file, p.Node.Name, err)
		}
		servers = append(servers, serverKeys{p.Node.Name, ring})
	}
	if len(servers) == 0 {
		return nil, silent
	}
	if silent != nil {
		e.Note("", "the encryption keys of these API servers were not checked: %s", silent)
	}
	return servers, nil
}
