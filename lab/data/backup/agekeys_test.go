package backup

import (
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

func TestKeyFilesAsPeopleSaveThem(t *testing.T) {
	//lint:ignore SA1019 people have such keys
	id, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	secret, public := id.String(), id.Recipient().String()
	save := func(text string) string {
		file := testenv.TempFile(t, "keys", text)
		return file
	}
	for name, form := range map[string]func(key string) string{
		"a comment":   func(key string) string { return "# created: today\n" + key + "\n" },
		"blank lines": func(key string) string { return "\n  \n " + key + " \n\n" },
		"a BOM":       func(key string) string { return "\ufeff" + key + "\r\n" },
		"UTF-16": func(key string) string {
			return "\xff\xfe" + strings.Join(strings.Split(key+"\r\n", ""), "\x00") + "\x00"
		},
		"lower case": strings.ToLower,
	} {
		ids, err := identities(save(form(secret)))
		if err != nil || len(ids) != 1 || ids[0].(*age.X25519Identity).String() != secret {
			t.Errorf("secret key with %s: %d keys, %v", name, len(ids), err)
		}
		to, err := Packing{Recipients: []string{save(form(public))}}.recipients()
		if err != nil || len(to) != 1 || to[0].(*age.X25519Recipient).String() != public {
			t.Errorf("public key with %s: %v, %v", name, to, err)
		}
	}

	refused := func(want string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret[20:40]) {
			t.Errorf("want %q and no secret, got %v", want, err)
		}
	}
	for text, want := range map[string]string{"\n" + public: "line 2 has a public key", secret[:50]: "incomplete", "# nothing\n": "has none"} {
		_, err := identities(save(text))
		refused(want, err)
	}
	for given, want := range map[string]string{save(secret): "line 1: this is a secret key", secret: "this is a secret key", public[:30]: "incomplete", save("\n"): "has no key"} {
		_, err := Packing{Recipients: []string{given}}.recipients()
		refused(want, err)
	}
}
