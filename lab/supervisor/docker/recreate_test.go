package docker

import (
	"slices"
	"testing"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
)

// A container that is made again has each volume of the old one, once.
func TestKeepMounts(t *testing.T) {
	c := container.InspectResponse{HostConfig: &container.HostConfig{Binds: []string{"named:/named:rw"}, Mounts: []mount.Mount{{Type: mount.TypeVolume, Target: "/mounted/"}}}}
	for _, name := range []string{"named", "mounted", "of-image"} {
		c.Mounts = append(c.Mounts, container.MountPoint{Type: mount.TypeVolume, Name: name, Destination: "/" + name, RW: true})
	}
	got, mounts := keepMounts(c)
	for _, m := range mounts {
		got = append(got, m.Source+":"+m.Target)
	}
	if want := []string{"named:/named:rw", "mounted:/mounted/", "of-image:/of-image"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
