package found

import (
	"context"
	_ "embed"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// Copy is a directory with data of a server's cluster.
type Copy struct {
	datadir.Place
	Files   datadir.DataFiles
	Changed time.Time // its database
	InUse   bool      // the server starts with it
	// Parted says that the server has gone on from older data, so that its revisions don't include those of the copy.
	Parted bool `json:",omitempty"`
}

// IsKept tells that an operation has set it aside, so that a confirmed plan has dealt with it.
func (c Copy) IsKept() bool {
	return regexp.MustCompile(`/(before|left|back|undone|restore)-(etcdrill-)?[0-9a-f]{8,16}(/member)?$`).MatchString(c.Member)
}

//go:embed copies.sh
var copiesScript string

// mostCopies are read on each host, the newest.
const mostCopies = 8

// findCopies looks beside the data directories, in the places where people put things, and on all local disks.
func (o *Host) findCopies(ctx context.Context, h lab.Host) []Copy {
	var own, beside []string
	for _, s := range o.Servers {
		if s.DataDir != "" {
			own = append(own, s.DataDir)
			beside = append(beside, path.Dir(s.DataDir))
		}
	}
	// A host without servers is searched too: what has started a member may be gone, and its data still there.
	if len(own) == 0 && len(o.Servers) > 0 {
		return nil
	}

	out, err := h.Run(ctx, hostfs.Read(copiesScript, slices.Concat(own, beside)...))
	if err != nil {
		o.Unsearched = err.Error()
	}
	copies := parseCopies(string(out.Stdout))
	return copies[:min(len(copies), mostCopies)]
}

// readCopies gives each copy to the servers whose data it may be.
func (o *Host) readCopies(ctx context.Context, h lab.Host, copies []Copy) {
	for _, c := range copies {
		user := slices.IndexFunc(o.Servers, func(s *Server) bool { return path.Join(s.DataDir, "member") == c.Member })
		if user >= 0 {
			s := o.Servers[user]
			c.InUse = true
			c.WAL = s.WALDir
			s.Copies = append(s.Copies, c)
			continue
		}
		if path.Base(c.Member) == "member" && slices.Contains(o.dataDirs, path.Dir(c.Member)) {
			continue // another etcd uses it, whose default peer URL may be the same
		}
		reader := &lab.Node{Name: h.Name(), Host: atRoot{h}}
		if len(o.Servers) > 0 {
			reader = o.Servers[0].Node(h)
		}
		var err error
		c.Files, err = c.ReadFiles(ctx, reader)
		if err != nil {
			o.Unsearched = err.Error()
		}
		if !slices.ContainsFunc(o.Servers, func(s *Server) bool { return s.mayOwn(c) }) {
			o.OtherCopies = append(o.OtherCopies, c)
		}
		for _, s := range o.Servers {
			if s.mayOwn(c) {
				c.Parted = s.hasPartedFrom(ctx, h, c)
				s.Copies = append(s.Copies, c)
			}
		}
	}
}

func (s *Server) hasPartedFrom(ctx context.Context, h lab.Host, c Copy) bool {
	isOvertaken := c.Files.Revision > 1 && c.Files.Revision <= s.Revision()
	if !isOvertaken || c.IsKept() {
		return false
	}
	return s.HasPartedFrom(ctx, s.Node(h), c.Place, c.Files.Revision)
}

// parseCopies returns the newest first. Of several paths to one file, the first counts.
func parseCopies(text string) (copies []Copy) {
	seen := map[string]bool{}
	for line := range strings.Lines(text) {
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 3)
		if len(fields) < 3 || seen[fields[0]] || !path.IsAbs(fields[2]) {
			continue
		}
		seen[fields[0]] = true
		seconds, _ := strconv.ParseInt(fields[1], 10, 64)
		dir := path.Clean(fields[2])
		copies = append(copies, Copy{Place: datadir.Place{Member: dir, WAL: path.Join(dir, "wal")}, Changed: time.Unix(seconds, 0)})
	}
	slices.SortStableFunc(copies, func(a, b Copy) int { return b.Changed.Compare(a.Changed) })
	return copies
}

// mayOwn is false for the data of a cluster that never had a member at the server's address.
func (s *Server) mayOwn(c Copy) bool {
	_, listed := s.FindListed([]etcd.Listed{{PeerURLs: c.Files.PeerURLs}})
	return c.Files.HasData() && (listed || len(c.Files.PeerURLs) == 0)
}
