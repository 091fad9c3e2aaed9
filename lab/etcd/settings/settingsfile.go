package settings

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
	yaml11 "go.yaml.in/yaml/v2"
	etcdyaml "sigs.k8s.io/yaml"

	"github.com/etcdrill/etcdrill/lab"
)

// etcd reads its configuration file as YAML 1.1 and makes JSON of it. So yes is true, 0123 is 83, the
// last of two equal keys counts, and the letter case of keys doesn't.

// The settings of TLS that have no key of their own are below these.
const (
	clientTLS = "ClientTLSInfo"
	peerTLS   = "PeerTLSInfo"
)

// sections are the keys that have other keys below them.
var sections = []string{strings.TrimSuffix(clientSection, "/"), strings.TrimSuffix(peerSection, "/"), "socket-options", "discovery-config", clientTLS, peerTLS}

// ParseConfigFile reads the text of a configuration file as etcd does, and refuses what etcd refuses.
func ParseConfigFile(data []byte) (Settings, error) {
	if err := lab.CheckYAML(data, lab.MaxManifest); err != nil {
		return nil, err
	}
	text, err := etcdyaml.YAMLToJSON(data)
	if err != nil {
		return nil, err
	}
	values := map[string]any{}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&values); err != nil {
		return nil, fmt.Errorf("expected keys with values: %w", err)
	}
	var order yaml11.MapSlice
	if yaml11.Unmarshal(data, &order) != nil {
		order = nil // its keys are sorted then
	}
	return newSettings("", values, order)
}

// newSettings makes settings of what is below a section, in the order of the file.
func newSettings(section string, values map[string]any, order yaml11.MapSlice) (Settings, error) {
	place := map[string]int{}
	below := map[string]yaml11.MapSlice{}
	for i, item := range order {
		key := findKey(section, fmt.Sprint(item.Key))
		if _, there := place[key]; !there {
			place[key] = i
		}
		if inner, ok := item.Value.(yaml11.MapSlice); ok {
			below[key] = inner
		}
	}
	find := func(i yaml.MapItem) int {
		if at, there := place[fmt.Sprint(i.Key)]; there {
			return at
		}
		return len(order)
	}
	var out Settings
	for _, raw := range slices.Sorted(maps.Keys(values)) { // of keys that differ in letter case, the last one counts
		key, value := findKey(section, raw), values[raw]
		if value == nil {
			continue // the default
		}
		if section == "" && kindOf("/"+key) != unknownKind {
			continue // it belongs into a section, so etcd ignores it
		}
		if inner, ok := value.(map[string]any); ok {
			if section != "" || !slices.Contains(sections, key) {
				if kind := kindOf(section + key); kind != unknownKind && isInAllReleases(section+key) {
					return nil, fmt.Errorf("%s%s: etcd expects %s", section, key, kind)
				}
				continue // such as a map with an anchor
			}
			s, err := newSettings(key+"/", inner, below[key])
			if err != nil {
				return nil, err
			}
			for _, i := range s {
				out.Set(key+"/"+fmt.Sprint(i.Key), i.Value)
			}
			continue
		}
		if number, ok := value.(json.Number); ok {
			value = parseNumber(number)
		}
		if slices.Contains(sections, key) && section == "" {
			return nil, fmt.Errorf("%s: %v: etcd expects keys under it", key, value)
		}
		if err := kindOf(section + key).verify(value); err != nil && isInAllReleases(section+key) {
			return nil, fmt.Errorf("%s%s: %w", section, key, err)
		}
		out.Set(key, value)
	}
	slices.SortStableFunc(out, func(a, b yaml.MapItem) int { return find(a) - find(b) })
	return out, nil
}

// findKey is the key that etcd takes a key of a file for.
func findKey(section, key string) string {
	if section == "" {
		for _, s := range sections {
			if strings.EqualFold(s, key) {
				return s
			}
		}
	}
	if lower := strings.ToLower(key); kindOf(section+lower) != unknownKind {
		return lower
	}
	return key
}

func parseNumber(n json.Number) any {
	if i, err := n.Int64(); err == nil {
		return i
	}
	if u, ok := numberKind.parseValue(n.String()).(uint64); ok {
		return u
	}
	f, _ := n.Float64() // JSON has no number that is none
	return f
}

// isInAllReleases tells whether all releases read a key: the others ignore it, whatever its value is.
func isInAllReleases(key string) bool {
	return !slices.ContainsFunc(versionedKeys, func(k versionedKey) bool { return k.key == key })
}

// Text is the configuration file with these settings.
func (s Settings) Text() ([]byte, error) { return yaml11.Marshal(s.forYAML11()) }

func (s Settings) forYAML11() yaml11.MapSlice {
	var out yaml11.MapSlice
	for _, i := range s {
		if section, ok := i.Value.(yaml.MapSlice); ok {
			i.Value = Settings(section).forYAML11()
		}
		out = append(out, yaml11.MapItem{Key: i.Key, Value: i.Value})
	}
	return out
}
