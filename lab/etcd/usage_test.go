package etcd

import (
	"fmt"
	"slices"
	"testing"
)

func TestPrefixRanking(t *testing.T) {
	r := prefixRanking{limit: 5}
	add := func(format string, n int, size int64) {
		for i := range n {
			r.add(fmt.Sprintf(format, i), size)
			if kept := len(r.open) + len(r.largest); kept > 10 {
				t.Fatalf("%d prefixes are in memory", kept)
			}
		}
	}
	add("/registry/events/ns%06d/event", 100_000, 10)
	add("/registry/pods/shop/%06d", 1000, 20)
	add("/tiny/%06d", 10, 1)
	add("bare%06d", 300, 100)
	add("session:%06d-a", 500, 100)
	want := []PrefixSize{{"/registry/events/", 100_000, 1_000_000}, {"session:", 500, 50_000}, {"", 300, 30_000}, {"/registry/pods/shop/", 1000, 20_000}}
	if got := r.finish(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
