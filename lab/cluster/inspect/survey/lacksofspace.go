package survey

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// claim is what a plan writes to one file system.
type claim struct {
	Disk
	bytes int64
	uses  []string
}

// listClaims adds up what goes to the same file system.
func (e Equipment) listClaims(d Demand) (claims []claim) {
	add := func(disk Disk, bytes int64, use string) {
		if bytes <= 0 || disk.Dir == "" {
			return
		}
		at := slices.IndexFunc(claims, func(c claim) bool { return c.Disk == disk || disk.ID != "" && c.ID == disk.ID })
		if at < 0 {
			at = len(claims)
			claims = append(claims, claim{Disk: disk})
		}
		claims[at].bytes += bytes
		claims[at].uses = append(claims[at].uses, use)
	}

	add(e.Data, d.Data, "the data")
	hasWALDisk := e.WAL.Dir != "" && e.WAL.ID != e.Data.ID
	switch {
	case !hasWALDisk:
		add(e.Data, d.WAL, "the WAL")
	case d.WAL > 0: // The old WAL moves to the old data, which frees its own disk.
		add(e.Data, e.WAL.WALSize, "the old WAL that is set aside")
		wal := e.WAL
		wal.Free += wal.WALSize + wal.NextWALSize
		add(wal, d.WAL, "the WAL")
	}
	add(e.Uploads, d.Uploads, "uploads")
	return claims
}

func (l *lackList) checkDisks() {
	for _, c := range l.Equipment.listClaims(l.Demand) {
		switch {
		case c.Unknown != "":
			l.doubt(LackOfSpace, "the free space on %s for %s is unknown: %s", l.Name, c.Dir, c.Unknown)
		case c.IsReadOnly:
			l.add(LackOfSpace, "the file system of %s on %s is read-only", c.Dir, l.Name)
		case c.Free < c.bytes:
			l.add(LackOfSpace, "there is too little free space on %s for %s: %s available, and %s needed for %s", l.Name, c.Dir,
				lab.Bytes(c.Free).Rounded(), lab.Bytes(c.bytes).Rounded(), lab.JoinAll(c.uses))
		case c.LacksInodes:
			l.add(LackOfSpace, "there is no free space on %s for %s, because its file system has run out of inodes", l.Name, c.Dir)
		}
	}
}
