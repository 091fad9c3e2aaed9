package rehearsal

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
)

// candidate is a file that may be a snapshot.
type candidate struct {
	backup.StoredFile
	order time.Time // by which candidates are sorted
	taken time.Time // zero: unknown
	from  string    // where taken comes from

	sample      *sample // nil unless it was read, and is a snapshot with keys
	pattern     string  // of its job, see groupJobs
	basePattern string  // see varying
	problem     error   // why it has no sample although it was read
}

var (
	calendarTime = regexp.MustCompile(`(?:^|\D)(20\d\d)[-_./]?(\d\d)[-_./]?(\d\d)(?:([-_./ T]*)(\d\d)[-_:.h]?(\d\d)(?:[-_:.m]?(\d\d))?(?:\.\d{3,9})?(Z|[-_ ]?UTC|[+-]\d\d:?[0134][05])?|\d\d)?(?:\D|$)`)
	yearLast     = regexp.MustCompile(`(^|\D)(\d\d)[-_.]?(\d\d)[-_.]?(20\d\d)(\D|$)`)
	memberFile   = regexp.MustCompile(`(^|/)(member/(snap|wal)/|[0-9a-f]{16}-[0-9a-f]{16}\.(snap|wal)$)`)
	number       = regexp.MustCompile(`\d+`)
	// ownName is how etcdrill names its files. Their time is in UTC.
	ownName = regexp.MustCompile(`(^|/)\d{8}-\d{6}\.\d{3}-r\d+[^/]*$`)

	unfinished = regexp.MustCompile(`\.(part|partial|filepart|tmp)$`)
	delta      = regexp.MustCompile(`(^|/)Incr-\d+-\d+-\d+[^/]*$`)
	sidecar    = regexp.MustCompile(`(?i)(\.(json|meta|ya?ml|txt|log|md|sh|lock|sha\d*(sum)?|md5(sum)?|sig|asc|prom|html)|(^|/)static_kuberesources_[^/]*)$`)
	// usualName makes a file a snapshot whatever is in it.
	usualName = regexp.MustCompile(`(\.(db|snap|snapshot|backup)|^(etcd-snapshot|on-demand|Full)-.*\d)(\.(gz|zip|xz|zst|bz2|age))*$`)
	// varying is what differs between the names of one job's files.
	varying = regexp.MustCompile(`(?i)[0-9a-f]*\d[0-9a-f]*|(mon|tues?|wed(nes)?|thu(rs)?|fri|sat(ur)?|sun)(day)?|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec`)
)

// mostZoneOffset is how far any time zone is ahead of UTC.
const mostZoneOffset = 14 * time.Hour

// parseNameTime finds a time in a file's name, or else in its path. slack is how much later the snapshot may have
// been taken: a day if the name has only a date. zoned is false if now's time zone was assumed.
func parseNameTime(name string, now time.Time) (t time.Time, slack time.Duration, zoned bool) {
	for _, text := range []string{path.Base(name), name} {
		for _, m := range slices.Backward(calendarTime.FindAllStringSubmatch(text, -1)) {
			stamp := m[1] + m[2] + m[3] + cmp.Or(m[5], "00") + cmp.Or(m[6], "00") + cmp.Or(m[7], "00")
			zone := strings.ReplaceAll(m[8], ":", "")
			if ownName.MatchString(name) || strings.HasSuffix(zone, "UTC") {
				zone = "Z"
			}
			// Without the T of ISO 8601, -0100 is more likely a serial number.
			if t, err := time.Parse("20060102150405Z0700", stamp+zone); err == nil && (zone[0] != '-' || m[4] == "T") {
				return t, 0, true
			}
			if t, err := time.ParseInLocation("20060102150405", stamp, now.Location()); err == nil && m[5] != "" {
				return t, 0, false
			}
			if t, err := time.ParseInLocation("20060102", stamp[:8], now.Location()); err == nil {
				return t, 24 * time.Hour, false
			}
		}
		for _, digits := range slices.Backward(number.FindAllString(text, -1)) {
			if n := len(digits); n == 10 || n == 13 || n == 19 { // seconds, milliseconds, nanoseconds
				if s, _ := strconv.ParseInt(digits[:10], 10, 64); s > 1.4e9 && s < now.AddDate(1, 0, 0).Unix() {
					return time.Unix(s, 0), 0, true
				}
			}
		}
	}
	return time.Time{}, 0, false
}

// newCandidate decides when a file was saved. A copy has a new modification time, so the name counts first.
func newCandidate(f backup.StoredFile, now time.Time) candidate {
	t, slack, zoned := parseNameTime(f.Name, now)
	// With the year last, the day or the month may come first. The reading that is nearest to the file's time wins.
	for _, order := range []string{"$1$4-$3-$2$5", "$1$4-$2-$3$5"} {
		other, otherSlack, otherZoned := parseNameTime(yearLast.ReplaceAllString(f.Name, order), now)
		isPossible := !other.IsZero() && other.Before(now.Add(mostZoneOffset))
		if isPossible && f.Modified.Sub(other).Abs() < f.Modified.Sub(t).Abs() {
			t, slack, zoned = other, otherSlack, otherZoned
		}
	}

	c := candidate{StoredFile: f, order: t, taken: t, from: "the time in its name"}
	c.basePattern = varying.ReplaceAllString(path.Base(f.Name), "*")
	switch late := f.Modified.Sub(t); {
	case t.IsZero():
		c.order, c.taken, c.from = f.Modified, f.Modified, "its modification time"
	case t.After(now.Add(2 * mostZoneOffset)):
		c.order, c.taken, c.from = f.Modified, f.Modified, "its modification time, because the time in its name is in the future"
	case !zoned && late > -mostZoneOffset && late < slack:
		c.taken, c.from = f.Modified, "its name and its modification time"
	case slack > 0:
		c.from = "the date in its name"
	case !zoned:
		c.from += ", read as " + t.Format("MST")
	}
	return c
}

// picker finds the snapshots among the files of a store.
type picker struct {
	list     *backup.Listing
	identity string
	files    []candidate     // the newest first
	known    map[string]bool // whether files with this pattern of name are snapshots
	notes    []string        // what was passed over and needs a look
	others   []string        // files that are no snapshots
}

func newPicker(l *backup.Listing, identity string, now time.Time) *picker {
	p := &picker{list: l, identity: identity, known: map[string]bool{}}
	var others []candidate
	var copies []time.Time // when old files were written anew
	hasData := map[string]bool{}
	for _, f := range l.Files {
		if stem, _, ok := strings.Cut(f.Name, ".db"); ok {
			hasData[stem] = true
		}
	}
	for _, f := range l.Files {
		c := newCandidate(f, now)
		stem, isIndex := strings.CutSuffix(f.Name, ".json")
		switch {
		case l.Single:
		case memberFile.MatchString(f.Name):
			p.others = append(p.others, lab.ShowKey(f.Name))
			continue
		case unfinished.MatchString(f.Name), delta.MatchString(f.Name):
			others = append(others, c)
			continue
		case isIndex && ownName.MatchString(f.Name) && !hasData[stem]: // a backup that has lost its data must fail
		case sidecar.MatchString(f.Name), ownName.MatchString(f.Name) && strings.HasSuffix(f.Name, ".tar.zst"):
			continue
		}
		if f.Modified.Sub(c.taken) > 48*time.Hour {
			copies = append(copies, f.Modified)
		}
		p.files = append(p.files, c)
	}
	for i, c := range p.files {
		if c.order.Equal(c.Modified) && !isDated(c.Name, now) && slices.ContainsFunc(copies, func(t time.Time) bool { return t.Sub(c.Modified).Abs() < 10*time.Minute }) {
			p.files[i] = candidate{StoredFile: c.StoredFile, basePattern: c.basePattern}
			if usualName.MatchString(path.Base(c.Name)) {
				p.notes = append(p.notes, lab.ShowKey(c.Name)+" has no time in its name and was copied here with older files, so its age is unknown")
			}
		}
	}
	slices.SortFunc(p.files, newestFirst)
	if len(others) > 0 {
		switch c := slices.MinFunc(others, newestFirst); {
		case len(p.files) > 0 && c.order.Before(p.files[0].order):
		case delta.MatchString(c.Name):
			p.notes = append(p.notes, "etcd-druid deltas up to "+lab.ShowKey(c.Name)+" are newer, but etcdrill can't apply them")
		default:
			p.notes = append(p.notes, "passed over "+lab.ShowKey(c.Name)+", which is still being written or was never finished")
		}
	}
	return p
}

func isDated(name string, now time.Time) bool {
	t, _, _ := parseNameTime(name, now)
	return !t.IsZero()
}

// isSnapshot tells whether a file is a snapshot or should have been one. A broken file is recognized by the
// files that are named like it, of which a few are sampled.
func (p *picker) isSnapshot(ctx context.Context, c candidate) (bool, error) {

	if p.list.Single || usualName.MatchString(path.Base(c.Name)) || ownName.MatchString(c.Name) {
		return true, nil
	}
	pattern := c.basePattern
	if is, ok := p.known[pattern]; ok {
		return is, nil
	}
	alike := slices.DeleteFunc(slices.Clone(p.files), func(o candidate) bool { return o.Size == 0 || o.basePattern != pattern })
	if n := len(alike); n > 4 {
		alike = []candidate{alike[0], alike[1], alike[n/2], alike[n-1]}
	}
	for _, o := range alike {
		is, err := p.list.HasSnapshot(ctx, o.Name, p.identity)
		if err != nil {
			return false, fmt.Errorf("can't tell whether %s is a snapshot: %w", lab.ShowKey(o.Name), err)
		}
		if is {
			p.known[pattern] = true
			return true, nil
		}
	}
	p.known[pattern] = false
	return false, nil
}

// findSnapshots returns the snapshots, the newest first.
func (p *picker) findSnapshots(ctx context.Context) (found []candidate, err error) {
	for _, c := range p.files {
		is, err := p.isSnapshot(ctx, c)
		switch {
		case err != nil && len(found) == 0:
			return nil, err
		case err != nil:
			p.notes = append(p.notes, err.Error())
		case is:
			found = append(found, c)
		default:
			p.others = append(p.others, lab.ShowKey(c.Name))
		}
	}
	return found, nil
}

// passOverAutomatic drops what etcdrill saved before a change, if the user has saved snapshots there too. A fresh
// automatic save would hide that the backup job has stopped.
func (o *BackupTest) passOverAutomatic(ctx context.Context) {
	own := slices.DeleteFunc(slices.Clone(o.list.Files), func(f backup.StoredFile) bool { return o.list.Store.IsAutomaticFile(ctx, f.Name) })
	hasSnapshots := slices.ContainsFunc(own, func(f backup.StoredFile) bool { return usualName.MatchString(path.Base(f.Name)) })
	if hasSnapshots && o.Pick != PickAll {
		o.list.Files = own
	}
}

func newestFirst(a, b candidate) int {
	return cmp.Or(b.order.Compare(a.order), b.taken.Compare(a.taken), strings.Compare(b.Name, a.Name))
}
