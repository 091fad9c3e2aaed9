package lab

import "time"

// RestoreTest is what one test of a backup has found. It is a line in the history of `etcdrill rehearse`.
type RestoreTest struct {
	Version int       `json:"version"` // of this format: 1
	At      time.Time `json:"at"`      // when the test began
	Source  string    `json:"source"`  // as it was given, without credentials
	Verdict Verdict   `json:"verdict"` // fail: the backup is bad or missing. error: that could not be told

	// The snapshot. File is empty if none was found.
	File     string    `json:"file,omitempty"`
	Why      string    `json:"why,omitempty"` // it was picked
	SHA256   string    `json:"sha256,omitempty"`
	Bytes    int64     `json:"bytes,omitempty"`
	Taken    time.Time `json:"taken,omitzero"` // its age at At is the RPO; zero if that is unknown
	Revision int64     `json:"revision,omitempty"`
	Keys     int64     `json:"keys,omitempty"`
	Etcd     string    `json:"etcd,omitempty"` // the version that restored it

	RestoreSeconds float64        `json:"restore_seconds,omitempty"` // the RTO; 0 if it was not restored
	Checks         []RestoreCheck `json:"checks"`

	TakenFrom string `json:"taken_from,omitempty"` // where Taken comes from, for people
	// TakenEarliest is the time of an older file with the same data, of which this one may be a copy. It is zero without such a file.
	TakenEarliest time.Time `json:"taken_earliest,omitzero"`

	Series   string    `json:"series,omitempty"`   // set if the source has the backups of several clusters
	Run      time.Time `json:"run,omitzero"`       // when the command began; the same for all its tests
	Host     string    `json:"host,omitempty"`     // that ran it
	Etcdrill string    `json:"etcdrill,omitempty"` // its version

	// The objectives. 0: none was set.
	MaxAgeSeconds  float64 `json:"max_age_seconds,omitempty"`
	MaxTimeSeconds float64 `json:"max_time_seconds,omitempty"`

	// What later tests compare their snapshots with.
	MemberIDs    []string `json:"member_ids,omitempty"`
	UnleasedKeys int64    `json:"unleased_keys,omitempty"` // keys that don't expire
	Fingerprint  []string `json:"fingerprint,omitempty"`   // the lowest hashes of key, revision and value, sorted
}

// OldestTaken is the earliest time at which the snapshot may have been taken. It is zero if that is unknown.
func (t *RestoreTest) OldestTaken() time.Time {
	if t.TakenEarliest.IsZero() {
		return t.Taken
	}
	return t.TakenEarliest
}

// RestoreCheck is one question that a RestoreTest has asked.
type RestoreCheck struct {
	Name    string  `json:"name"`              // such as found, whole, age, restore, time, size, continuity, kubernetes
	Verdict Verdict `json:"verdict"`           // skipped: it was not checked
	Warning bool    `json:"warning,omitempty"` // it has passed, but Text needs a look
	Text    string  `json:"text"`
}
