package settings

import (
	"slices"
	"strings"
)

// authToken is the setting that says how members make the tokens for passwords. If it is "jwt", it
// names files with keys, such as "jwt,pub-key=a.pem,priv-key=b.pem,sign-method=RS256". All members need
// the same setting and the same keys, because each takes the tokens of the others (FE66).
const authToken = "auth-token"

// changeTokenFiles changes the files that a value of authToken names.
func changeTokenFiles(value string, change func(option, file string) string) string {
	parts := strings.Split(value, ",")
	for i, part := range parts {
		option, file, _ := strings.Cut(part, "=")
		if slices.Contains([]string{"pub-key", "priv-key"}, option) && file != "" {
			parts[i] = option + "=" + change(option, file)
		}
	}
	return strings.Join(parts, ",")
}

// crlFiles are the settings that name lists of revoked certificates, and how a new member calls them.
var crlFiles = map[string]string{clientTLS + "/CRLFile": "client.crl", peerTLS + "/CRLFile": "peer.crl"}

// ListCommonFiles lists the files that all members need: those with the keys for tokens, and the lists
// of revoked certificates.
func ListCommonFiles(settings map[string]string) (out []string) {
	changeTokenFiles(settings[authToken], func(_, file string) string {
		out = append(out, file)
		return file
	})
	for _, key := range sorted(crlFiles) {
		if settings[key] != "" {
			out = append(out, settings[key])
		}
	}
	return out
}

// DropCommonFiles removes the settings that name a file which is lost, see ListCommonFiles. It returns their flags.
func DropCommonFiles(settings map[string]string, isLost func(file string) bool) (flags []string) {
	for _, key := range sorted(settings) {
		if slices.ContainsFunc(ListCommonFiles(map[string]string{key: settings[key]}), isLost) {
			delete(settings, key)
			flags = append(flags, FlagOf(key))
		}
	}
	return flags
}
