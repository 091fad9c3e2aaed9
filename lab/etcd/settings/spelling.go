package settings

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// keysOf34 are the keys that no release after 3.4 has.
const keysOf34 = "debug log-output log-package-levels experimental-backend-bbolt-freelist-type"

// discoveryFlags have other names in a file, below discovery-config.
const discoveryFlags = `discovery-cacert discovery-cert discovery-dial-timeout discovery-endpoints discovery-insecure-skip-tls-verify
	discovery-insecure-transport discovery-keepalive-time discovery-keepalive-timeout discovery-key discovery-password
	discovery-request-timeout discovery-token discovery-user`

// listFlagsWithoutKey lists the flags that etcd ignores in its configuration file.
func listFlagsWithoutKey() []string {
	return slices.Concat(flagsAlone, []string{"config-file"}, strings.Fields(discoveryFlags))
}

// ListKeys lists the settings of etcd 3.4 and later, by their keys in a configuration file.
func ListKeys() []string {
	all := slices.Concat(strings.Fields(keysOf34), listFlagsWithoutKey(), []string{clientSection + "allowed-cn", skipPeerNamesKey})
	for _, keys := range settingKinds {
		all = append(all, keys...)
	}
	for _, k := range versionedKeys {
		all = append(all, k.key)
	}
	for _, key := range sectionKeys {
		all = append(all, clientSection+key, peerSection+key)
	}
	for _, key := range otherKeys {
		all = append(all, key)
	}

	all = slices.DeleteFunc(all, func(key string) bool { return strings.HasPrefix(key, "/") || strings.HasPrefix(key, featurePrefix) })
	slices.Sort(all)
	return slices.Compact(all)
}

// IsKnown tells whether any release has a setting with this key.
func IsKnown(key string) bool { return slices.Contains(ListKeys(), key) || isUnlisted(key) }

// isUnlisted tells whether a key may be one of the undocumented Go fields that etcd also fills from its file.
func isUnlisted(key string) bool {
	section, _, _ := strings.Cut(key, "/")
	mayExist := slices.Contains([]string{clientTLS, peerTLS, "discovery-config", "SnapshotCatchUpEntries"}, section)
	return mayExist && !slices.Contains(ListKeys(), key)
}

// KeyFor returns the key in a configuration file for the name of a flag, a variable or a key, in any letter case.
func KeyFor(name string) string {
	if IsKnown(name) {
		return name
	}
	flag := strings.TrimLeft(strings.TrimSpace(name), "-–—")
	flag = strings.NewReplacer("_", "-", ".", "/").Replace(strings.ToLower(flag))
	flag = strings.TrimPrefix(flag, "etcd-")
	for _, key := range ListKeys() {
		if strings.EqualFold(key, flag) {
			return key
		}
	}
	return keyOf(flag)
}

// Respell returns a user's settings with the keys of a configuration file. Unknown ones stay: see Verify.
func Respell(given map[string]string) (map[string]string, error) {
	values := map[string]string{}
	names := map[string]string{}
	for _, name := range sorted(given) {
		key := KeyFor(name)
		if key == "" || strings.ContainsAny(key, " =:\n") {
			return nil, fmt.Errorf("%q: expected the name of an etcd setting, such as heartbeat-interval", name)
		}
		value := respellValue(key, given[name])
		if other, twice := names[key]; twice && !SameValue(key, values[key], value) {
			return nil, fmt.Errorf("%q and %q are the same setting, with different values. Remove one", other, name)
		}
		values[key] = value
		names[key] = name
	}
	if skip, ok := values[skipPeerNames]; ok {
		values[skipPeerNamesKey] = skip
	}
	return values, nil
}

// respellValue replaces the words that are booleans in etcd's configuration file, but not in its flags.
func respellValue(key, value string) string {
	if kindOf(key) != switchKind {
		return value
	}
	switch strings.ToLower(value) {
	case "yes", "on":
		return "true"
	case "no", "off":
		return "false"
	}
	return value
}

// IsSwitch tells whether a flag may be given without a value.
func IsSwitch(name string) bool {
	kind := kindOf(KeyFor(name))
	return kind == switchKind || kind == unknownKind
}

// ApplyFlags respells the Flags of a new lab, and gives it the heartbeat and the election timeout that they set.
func ApplyFlags(spec *lab.Spec) error {
	if len(spec.Flags) == 0 {
		return nil
	}
	flags, err := Respell(spec.Flags)
	if err != nil {
		return lab.KeyErrorf("{flags}: %w", err)
	}

	var foreign []string
	for _, name := range sorted(spec.Flags) {
		switch key := KeyFor(name); {
		case key == name:
		case flags[key] == "":
			delete(flags, key) // etcd ignores an empty variable.
		case locatesMember(key, flags[key]):
			foreign = append(foreign, name)
		}
	}
	if len(foreign) > 0 {
		return lab.KeyErrorf("{flags}: remove %s: a lab gives each member its own name, directories and addresses", strings.Join(foreign, ", "))
	}

	addCompactionMode(flags)
	spec.Flags = flags
	if d, ok := ReadDuration(flags, "heartbeat-interval"); ok {
		spec.Heartbeat = d
	}
	if d, ok := ReadDuration(flags, "election-timeout"); ok {
		spec.Election = d
	}
	return nil
}

// locatesMember tells whether a setting, pasted from a real member, would lead a lab to that member's data or peers.
func locatesMember(key, value string) bool {
	switch key {
	case "name", "data-dir", "initial-cluster", "discovery", "discovery-srv":
		return true
	case "wal-dir":
		return !lab.IsBelow(value)
	}
	return strings.HasSuffix(key, "-urls")
}

// unitOf is what the number of a setting counts in a configuration file. It is 0 if the setting is no duration.
func unitOf(key string) time.Duration {
	switch {
	case key == "heartbeat-interval", key == "election-timeout":
		return time.Millisecond
	case kindOf(key) == timeKind:
		return time.Nanosecond
	}
	return 0
}

// ReadDuration returns a setting if it is a valid duration above zero.
func ReadDuration(values map[string]string, key string) (time.Duration, bool) {
	n, _ := kindOf(key).parseValue(strings.TrimSpace(values[key])).(int64)
	d := time.Duration(n) * unitOf(key)
	return d, d > 0
}

// Stretch multiplies the durations among respelled settings.
func Stretch(values map[string]string, times int) {
	for key := range values {
		if d, ok := ReadDuration(values, key); ok {
			count := int64(d/unitOf(key)) * int64(times)
			values[key] = FlagValue(key, fmt.Sprint(count))
		}
	}
}

// CheckValue refuses a value of the wrong type, with which etcd won't start.
func CheckValue(key, text string) error {
	var s Settings
	s.SetText(key, text)
	kind := kindOf(key)
	switch {
	case kind == listKind, kind.verify(s.Get(key)) == nil:
		return nil
	case unitOf(key) == time.Millisecond:
		return fmt.Errorf("%s: %q: etcd expects milliseconds, without a unit", key, text)
	case kind == timeKind:
		return fmt.Errorf("%s: %q: etcd expects a duration, such as 5s", key, text)
	}
	return fmt.Errorf("%s: %q: etcd expects %s", key, text, kind)
}
