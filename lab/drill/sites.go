package drill

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/goccy/go-yaml/ast"

	"github.com/etcdrill/etcdrill/lab"
)

func (p *parse) sites(n ast.Node) map[string][]string {
	sites := map[string][]string{}
	entries, _ := p.Pairs(n, "sites: expected names with their members, such as {east: [m1, m2], west: [m3]}")
	for _, kv := range entries {
		name := KeyOf(kv)
		if _, twice := sites[name]; twice {
			p.Bad(kv.Key, "%q is given twice", name)
		}
		if list, isList := kv.Value.(*ast.SequenceNode); isList {
			sites[name] = splitNames(strings.Join(p.texts(list), ","))
		} else if text, ok := p.text(kv.Value); ok {
			sites[name] = splitNames(text)
		}
	}
	return sites
}

func splitNames(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// parseSites reads a flag such as east=m1,m2,west=m3.
func parseSites(text string) (map[string][]string, error) {
	sites := map[string][]string{}
	site := ""
	for _, word := range splitNames(text) {
		if name, member, begins := strings.Cut(word, "="); begins {
			site, word = name, member
		}
		if site == "" {
			return nil, fmt.Errorf("%q: expected sites with their members, such as east=m1,m2,west=m3", text)
		}
		sites[site] = append(sites[site], word)
	}
	return sites, nil
}

func (p *parse) roundTrips(n ast.Node) lab.RoundTrips {
	if !isMap(n) {
		return lab.RoundTrips{"all": p.roundTrip(n)}
	}
	trips := lab.RoundTrips{}
	for _, kv := range EntriesOf(n) {
		if _, twice := trips[KeyOf(kv)]; twice {
			p.Bad(kv.Key, "%q is given twice", KeyOf(kv))
		}
		trips[KeyOf(kv)] = p.roundTrip(kv.Value)
	}
	return trips
}

func (p *parse) roundTrip(n ast.Node) time.Duration {
	text, ok := p.text(n)
	trip, err := ParseDuration(strings.TrimSpace(text))
	if ok && err != nil {
		p.Bad(n, "round-trips: %s", err)
	}
	return trip
}

// parseRoundTrips reads a flag such as 70ms, or east-west=70ms,witness=20ms.
func parseRoundTrips(text string) (lab.RoundTrips, error) {
	trips := lab.RoundTrips{}
	for part := range strings.SplitSeq(text, ",") {
		sites, value, hasSites := strings.Cut(part, "=")
		if !hasSites {
			sites, value = "all", part
		}
		trip, err := ParseDuration(strings.TrimSpace(value))
		if err != nil {
			return nil, err
		}
		trips[strings.TrimSpace(sites)] = trip
	}
	return trips, nil
}

// DescribeSetting returns a line each for the sites, their round trips and all that was taken over. The setting may be nil.
func DescribeSetting(s *lab.Setting) []string {
	if s == nil {
		return nil
	}
	var lines, sites, trips []string
	for i, site := range s.Sites {
		sites = append(sites, fmt.Sprintf("%s (%s)", site.Name, strings.Join(site.Members, ", ")))
		for _, other := range s.Sites[i+1:] {
			if seconds, isGiven := site.RoundTrips[other.Name]; isGiven {
				trips = append(trips, fmt.Sprintf("%s-%s %.6gms", site.Name, other.Name, seconds*1000))
			}
		}
	}
	if len(sites) > 0 {
		lines = append(lines, "Sites: "+strings.Join(sites, ", "))
	}
	if len(trips) > 0 {
		lines = append(lines, "Round trips: "+strings.Join(trips, ", "))
	}
	return append(lines, s.TakenOver...)
}
