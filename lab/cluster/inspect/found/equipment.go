package found

import (
	"context"
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// hasImage tells that the next start runs etcd in a container, whose other files the host can't see.
func (s *Server) hasImage() bool {
	next := s.Next()
	return next.command.Image != "" || next.Manifest != "" || next.RunsContainer || s.Container != "" || s.Supervision.OwnAddresses
}

// DescribeSetup implements survey.Inspector.
func (s *Server) DescribeSetup() survey.Setup {
	next := s.Next()
	setup := survey.Setup{IsIsolated: s.OwnNetwork || s.Supervision.OwnAddresses || next.RunsContainer}
	// Nothing tells whether a tool container has each of the member's volumes, so a missing file proves nothing there.
	setup.HasScript = len(next.Files) > 0 || s.Supervision.NoShell || s.Began.Argv != nil && s.Began.HasStartScript()
	if !s.hasImage() && len(next.Mounts) == 0 && !setup.HasScript {
		setup.User = s.User
	}
	setup.Settings = next.Settings.ChangePaths(func(file string) string {
		if onHost, isMounted := hostPath(next.Mounts, file); isMounted || file == "" || !s.hasImage() {
			return onHost
		}
		return ""
	})
	for _, key := range []string{"client-transport-security/cert-file", "peer-transport-security/cert-file"} {
		if next.Settings.All[key] != setup.Settings[key] && setup.Settings[key] == "" {
			setup.Hidden = "they are inside its container"
		}
	}
	for _, key := range next.Unknown {
		if strings.HasSuffix(key, "cert-file") {
			setup.Hidden = "their paths are known only when it starts"
		}
	}
	return setup
}

// ReadBinary implements survey.Inspector.
func (s *Server) ReadBinary(ctx context.Context, h lab.Host) survey.Binary {
	next := s.Next()
	switch version := readImageVersion(next.command.Image); {
	case version != "":
		return survey.Binary{Path: next.command.Image, Version: version}
	case s.hasImage():
		return survey.Binary{Unknown: "the tag of its image names no version"}
	case !path.IsAbs(next.Binary) || !IsEtcdName(path.Base(next.Binary)):
		return survey.Binary{Unknown: "etcdrill can't tell which binary starts it"}
	}
	binary := survey.ReadBinary(ctx, h, next.Binary, s.User)
	if binary.Defect != "" && len(next.Mounts) > 0 { // Its unit may see other files.
		return survey.Binary{Unknown: binary.Path + " " + binary.Defect + " outside of its unit"}
	}
	return binary
}
