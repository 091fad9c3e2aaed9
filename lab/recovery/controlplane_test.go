package recovery_test

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/nacl/secretbox"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/data/undelete"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// Nearly every tutorial calls its encryption key key1, so the name says nothing.
//
//test:needs labs
func TestRestoreComparesEncryptionKeys(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0)
	const secret = "/registry/secrets/shop/password"
	oldKey, newKey, nonce := [32]byte{1}, [32]byte{2}, [24]byte{3}
	b.Put(t, secret, "k8s:enc:kms:v2:vault:x")
	save := func(label string) {
		if _, _, err := (&backup.SaveSnapshot{Label: label, NoBoot: true}).Do(t.Context(), b.Env); err != nil {
			t.Fatal(err)
		}
	}
	save("kms")
	b.Put(t, secret, "k8s:enc:secretbox:v1:key1:"+string(secretbox.Seal(nonce[:], []byte("k8s\x00"), &nonce, &oldKey)))
	save("old") // its history has the value of the KMS, which must not count
	b.Put(t, secret, "overwritten")
	config := func(key [32]byte) string {
		return fmt.Sprintf("resources: [{resources: [secrets], providers: [{secretbox: {keys: [{name: key1, secret: %q}]}}]}]", base64.StdEncoding.EncodeToString(key[:]))
	}
	b.Spec.Kube.ControlPlanes = 1
	for name, c := range map[string]struct {
		snapshot string
		configs  []string // one for each API server
		want     lab.Verdict
	}{
		"the old key":                 {"old", []string{config(oldKey)}, lab.Pass},
		"a new key with the old name": {"old", []string{config(newKey)}, lab.Fail},
		"a new key on one server":     {"old", []string{config(oldKey), config(newKey)}, lab.Fail},
		"a KMS":                       {"kms", []string{"resources: [{resources: [secrets], providers: [{kms: {name: vault}}]}]"}, lab.Pass},
		"a broken file":               {"old", []string{strings.TrimSuffix(config(oldKey), "]")}, lab.Error},
	} {
		m := b.Nodes[0]
		m.Others = nil
		for _, text := range c.configs {
			dir := t.TempDir()
			for file, content := range map[string]string{"keys": text, "flags": "--encryption-provider-config=" + filepath.Join(dir, "keys") + "\n"} {
				if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			m.Others = append(m.Others, &lab.Process{Node: m, Name: lab.ProgramAPIServer, Config: filepath.Join(dir, "flags")})
		}
		_, ofPrefix := (&undelete.RestorePrefix{Snapshot: c.snapshot, Prefix: "/registry/secrets/"}).Do(t.Context(), b.Env, true)
		ofAll := (&restore.Restore{File: c.snapshot, Force: true}).Decide(t.Context(), b.Env, survey.New(b.Env))
		for command, err := range map[string]error{"restore": ofAll, "restore-prefix": ofPrefix} {
			if lab.VerdictOf(err) != c.want || err != nil && !strings.Contains(err.Error(), "lose-secrets") {
				t.Errorf("%s, %s: %v, want the verdict %s", name, command, err, c.want)
			}
			if said := fmt.Sprint(err, b.Notes()); strings.Contains(said, "AAAAAAAA") {
				t.Errorf("%s, %s: a key is shown: %s", name, command, said)
			}
		}
		if err := (&restore.Restore{File: c.snapshot, Force: true, LoseSecrets: true}).Decide(t.Context(), b.Env, survey.New(b.Env)); err != nil {
			t.Errorf("%s, with lose-secrets: %v", name, err)
		}
		m.Others = nil
	}
}
