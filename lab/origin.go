package lab

import (
	"time"
)

// Origin says what a lab has taken over from a cluster, a snapshot or a file with settings.
type Origin struct {
	// Facts are lines for the report.
	Facts []string `json:",omitempty"`
	// DataSize is the size of the database with which the members begin.
	DataSize int64 `json:",omitempty"`
	// IsPrivate says that stored values must stay out of the record.
	IsPrivate bool `json:",omitempty"`
	// RoundTrips are those of the original, by the nodes at both ends.
	RoundTrips map[string]map[string]time.Duration `json:",omitempty"`
	// Conflict says why this lab can't hold the data.
	Conflict string `json:",omitempty"`
}

// Withhold returns text that may contain stored values, or a placeholder if those are the user's.
func (c *Cluster) Withhold(text string) string {
	if c == nil || c.Spec.Origin == nil || !c.Spec.Origin.IsPrivate || text == "" {
		return text
	}
	return "[withheld]"
}

// Setting is what held during a whole run, and was no fault.
type Setting struct {
	Sites     []Site   `json:"sites,omitempty"`
	TakenOver []string `json:"taken_over,omitempty"`
}

// Site is a group of members that are close to each other.
type Site struct {
	Name    string   `json:"name"`
	Members []string `json:"members"`
	// RoundTrips has the seconds to each other site and back.
	RoundTrips map[string]float64 `json:"round_trips_s"`
}

// Setting describes the sites and the origin of a lab. It returns nil if there are neither.
func (s *Spec) Setting() *Setting {
	if len(s.Sites) == 0 && s.Origin == nil {
		return nil
	}
	setting := &Setting{}
	if s.Origin != nil {
		setting.TakenOver = s.Origin.Facts
	}
	for _, name := range s.SiteNames() {
		site := Site{Name: name, Members: s.Sites[name], RoundTrips: map[string]float64{}}
		for other := range s.Sites {
			if trip, ok := s.RoundTrips.between(name, other); ok {
				site.RoundTrips[other] = trip.Seconds()
			}
		}
		setting.Sites = append(setting.Sites, site)
	}
	return setting
}
