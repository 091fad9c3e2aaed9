package provision

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
)

func TestParseConfig(t *testing.T) {
	text := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	config := fmt.Sprintf("clusters: [{cluster: {certificate-authority-data: %s}}]\nusers: [{user: {client-certificate-data: %s, client-key-data: %s}}]\n", text("ca"), text("cert"), text("key"))
	ca, user, err := parseConfig([]byte(config))
	if err != nil || string(ca)+string(user.Cert)+string(user.Key) != "cacertkey" {
		t.Errorf("%s %s %s %v", ca, user.Cert, user.Key, err)
	}
	for bad, want := range map[string]string{
		"clusters: 7": "", "{}": "one cluster",
		strings.Replace(config, "client-key-data", "client-key", 1): "expected embedded certificates",
	} {
		if _, _, err := parseConfig([]byte(bad)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", bad, err, want)
		}
	}
	if err := CopyAdmin(t.Context(), &ruletest.Host{}, t.TempDir(), false); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a node without the file: %v", err)
	}
}
