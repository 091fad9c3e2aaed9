package host

import (
	"bytes"
	"crypto/rand"
	"io"
	"slices"
	"testing"
)

func TestCheckedStreamRefusesDamage(t *testing.T) {
	sent := make([]byte, 1000)
	_, _ = rand.Read(sent)
	var wire bytes.Buffer
	_, out := check(nil, checkedWriter{Writer: &wire})
	if _, err := out.Write(sent); err != nil {
		t.Fatal(err)
	}
	receive := func(data []byte) ([]byte, error) {
		in, _ := check(io.NopCloser(bytes.NewReader(data)), nil)
		return io.ReadAll(in)
	}
	if got, err := receive(wire.Bytes()); err != nil || !bytes.Equal(got, sent) {
		t.Fatalf("%d of %d bytes have arrived without a flush: %v", len(got), len(sent), err)
	}

	flipped := slices.Clone(wire.Bytes())
	flipped[500] ^= 1
	for name, data := range map[string][]byte{"a flipped bit": flipped, "a cut": wire.Bytes()[:500]} {
		if _, err := receive(data); err == nil {
			t.Errorf("%s was not noticed", name)
		}
	}
}
