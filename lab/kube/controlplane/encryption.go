package controlplane

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// API servers can encrypt Secrets before they store them. Then a snapshot is worth nothing
// without the key, which is in a file of the API servers.

const EncryptionFlag = "encryption-provider-config"

// NewEncryption makes the configuration with which API servers encrypt Secrets. Its key is new.
func NewEncryption() ([]byte, error) {
	var name [4]byte
	var secret [32]byte
	rand.Read(name[:]) // never fails
	rand.Read(secret[:])
	key := kube.Object{"name": "etcdrill-" + hex.EncodeToString(name[:]), "secret": base64.StdEncoding.EncodeToString(secret[:])}
	return json.Marshal(kube.Object{"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration", "resources": []kube.Object{{
		"resources": []string{"secrets"},
		"providers": []kube.Object{{"secretbox": kube.Object{"keys": []kube.Object{key}}}, {"identity": kube.Object{}}},
	}}})
}

// NewEncryptionFor is NewEncryption for a new lab; nil if its API servers encrypt nothing.
func NewEncryptionFor(c *lab.Cluster) ([]byte, error) {
	if !c.Spec.Kube.Encrypt {
		return nil, nil
	}
	return NewEncryption()
}

// ReadEncryption reads the configuration with which an API server encrypts objects, and the
// name of its file. Both are empty if it encrypts none.
func ReadEncryption(ctx context.Context, server *lab.Process) (file string, config []byte, err error) {
	flags, err := readFlags(ctx, server)
	if err != nil || flags[EncryptionFlag] == "" {
		return "", nil, err
	}
	file = flags[EncryptionFlag]
	config, err = lab.ReadFile(ctx, server.Node.Host, file)
	if errors.Is(err, fs.ErrNotExist) {
		return file, nil, nil
	}
	return file, config, err
}

// UnreadableError says that an API server can't decrypt what it has stored.
type UnreadableError struct{ Message string }

func (e *UnreadableError) Error() string { return e.Message }

// secretsPerPage limits the size of one answer, because a Secret may have more than a MiB.
const secretsPerPage = 30

// ReadSecrets asks an API server for all Secrets, and returns how many there are. It returns an
// *UnreadableError if the API server can't decrypt them.
//
// A list may come from the API server's memory, and be from before a restore. So each Secret of the list, and each of stored
// (NAMESPACE/NAME), is also read alone. That always comes from etcd.
func ReadSecrets(ctx context.Context, server *lab.Process, stored ...string) (count int, _ error) {
	listed, err := listSecrets(ctx, server)
	if err != nil {
		return 0, err
	}
	server = server.KeepConnections(1)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(append(listed, stored...)))) {
		namespace, name, _ := strings.Cut(name, "/")
		_, err := requestSecrets(ctx, server, "/api/v1/namespaces/"+url.PathEscape(namespace)+"/secrets/"+url.PathEscape(name))
		switch {
		case err == nil:
			count++
		case !kube.IsNotFound(err):
			return 0, err
		}
	}
	return count, nil
}

func requestSecrets(ctx context.Context, server *lab.Process, path string) (string, error) {
	answer, err := kube.Request(ctx, server, http.MethodGet, path, "", "")
	if refused, ok := errors.AsType[*kube.RefusedError](err); ok && refused.Code == http.StatusInternalServerError {
		return "", &UnreadableError{refused.Error()}
	}
	return answer, err
}

func listSecrets(ctx context.Context, server *lab.Process) (names []string, _ error) {
	for next := ""; ; {
		answer, err := requestSecrets(ctx, server, fmt.Sprintf("/api/v1/secrets?limit=%d&continue=%s", secretsPerPage, url.QueryEscape(next)))
		if err != nil {
			return nil, err
		}
		var list struct {
			Metadata struct{ Continue string }
			Items    []struct {
				Metadata struct{ Namespace, Name string }
			}
		}
		if err := json.Unmarshal([]byte(answer), &list); err != nil {
			return nil, fmt.Errorf("%s: list of Secrets: %w", server, err)
		}
		for _, item := range list.Items {
			names = append(names, item.Metadata.Namespace+"/"+item.Metadata.Name)
		}
		if next = list.Metadata.Continue; next == "" {
			return names, nil
		}
	}
}

// IsSecret tells whether a key of etcd has a Secret. API servers may have any prefix, and the value may be
// encrypted. Then the key tells: PREFIX/secrets/NAMESPACE/NAME.
func IsSecret(key string, value []byte) bool {
	_, kind := kube.ParseType(value)
	words := strings.Split(key, "/")
	return kind == "Secret" || len(words) > 2 && words[len(words)-3] == "secrets"
}

// EncryptionPath is where a node of a lab has the configuration. kubeadm gives Pods of API
// servers its directory.
func EncryptionPath(c *lab.Cluster, m *lab.Node) string {
	if c.Spec.Kube.HasPods() {
		return path.Join(kube.KubeadmPKI, EncryptionFile)
	}
	return path.Join(kube.PkiDir(m), EncryptionFile)
}

const EncryptionFile = "encryption.yaml"
