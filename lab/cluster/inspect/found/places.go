package found

import (
	"context"
	"errors"
	"path"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

const machineID = "/etc/machine-id"

// readPlaces looks at the data directories of all servers and at the clock, with one call.
func (r *Reader) readPlaces() error {
	id, _ := r.ReadFile(machineID) // Not every host has one.
	r.Host.MachineID, _, _ = strings.Cut(string(id), "\n")
	kept, err := address.ListKept(r.ctx, r.withFiles(r.host))
	if err != nil {
		return err
	}

	var first, last clockReading
	reads := []func(lab.Host) error{first.read(r.ctx)}
	for _, s := range r.Host.Servers {
		s.KeptAddresses = kept
		if s.DataDir == "" {
			continue
		}
		reads = append(reads, r.listDataReads(s)...)
		reads = append(reads, func(h lab.Host) (err error) {
			s.Created, err = runScript(r.ctx, h, `stat -c %w -- "$1/member"`, s.DataDir)
			return err
		}, func(h lab.Host) error {
			_ = s.ReadIdentity(r.ctx, s.Node(h)) // Ask tries again, and reports the error.
			return nil
		}, func(h lab.Host) error {
			_ = s.ReadVolatile(r.ctx, h) // Whoever needs the result reads it again after an error.
			return nil
		}, func(h lab.Host) error {
			return s.findBinary(r.ctx, h)
		})
	}
	err = hostfs.Together(r.ctx, r.host, append(reads, last.read(r.ctx))...)

	if first.margin > 0 && last.margin > 0 { // The time between the two was spent on the host, and not on the way.
		r.Host.Ahead = (first.ahead + last.ahead) / 2
		r.Host.Margin = max(last.margin-(last.ahead-first.ahead)/2, 1)
	}
	return err
}

// clockReading is the result of lab.ReadClockOffset. It is zero if the clock is unknown.
type clockReading struct{ ahead, margin time.Duration }

func (c *clockReading) read(ctx context.Context) func(lab.Host) error {
	return func(h lab.Host) error {
		c.ahead, c.margin, _ = lab.ReadClockOffset(ctx, h)
		return nil
	}
}

// listDataReads lists the reads that find out whether a server has data, and how much room there is for more.
func (r *Reader) listDataReads(s *Server) []func(lab.Host) error {
	return []func(lab.Host) error{
		func(h lab.Host) error { return s.findData(r.ctx, h) },
		func(h lab.Host) (err error) {
			s.Unmounted, err = findUnmounted(r.ctx, r.withFiles(h), s.DataDir, s.WALDir)
			return err
		},
		func(h lab.Host) error {
			s.ReadFreeSpace(r.ctx, s.Node(h))
			return nil
		},
	}
}

// findBinary sets lacksBinary.
func (s *Server) findBinary(ctx context.Context, h lab.Host) (err error) {
	isFileOfHost := path.IsAbs(s.Binary) && len(s.Mounts) == 0
	if s.PID == 0 && isFileOfHost {
		s.lacksBinary, err = holds(ctx, h, `[ -x "$1" ] || echo missing`, s.Binary)
	}
	return err
}

// findData leaves Data unknown if the directory can't be listed.
func (s *Server) findData(ctx context.Context, h lab.Host) error {
	const script = `exists "$1" || echo no-directory
can_list "$2"
for file in "$1/member/snap/db" "$2"/*.wal; do
	if exists "$file" && [ -s "$file" ]; then echo there; exit; fi
done`
	out, err := h.Run(ctx, hostfs.Read(script, s.DataDir, s.WALDir))
	if errors.As(err, new(*lab.ExitError)) {
		s.NoteGap(err)
		return nil
	}
	if err != nil {
		return err
	}
	data, lacksDir := strings.CutPrefix(string(out.Stdout), "no-directory\n")
	s.HasDir = !lacksDir
	s.Data = survey.Missing
	if data != "" {
		s.Data = survey.Present
	}
	return nil
}
