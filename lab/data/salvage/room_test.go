package salvage

import (
	"bytes"
	"strings"
	"testing"
)

func TestUnpackingStopsBeforeTheDiskIsFull(t *testing.T) {
	f := &Files{temp: t.TempDir(), room: 1 << 20}
	if _, err := f.copyStream(t.Context(), bytes.NewReader(make([]byte, 4<<20))); err != nil {
		t.Errorf("zeros need no room: %v", err)
	}
	_, err := f.copyStream(t.Context(), strings.NewReader(strings.Repeat("x", 2<<20)))
	if err == nil || !strings.Contains(err.Error(), "too little room") {
		t.Errorf("2 MiB in a room of 1 MiB: %v", err)
	}
}
