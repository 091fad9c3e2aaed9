package secrets

import (
	"regexp"
	"slices"
	"strings"
)

const secretWords = `password|passwd|passphrase|secret|token|credentials?|` +
	`(?:api|access|secret|private|certificate)[-_.]?key|[-_.](?:pass|pwd)`

var (
	secretName = regexp.MustCompile(`(?i)^[\w.-]*(?:` + secretWords + `)$`)
	// assignment finds NAME=VALUE, NAME: VALUE and --NAME VALUE, also with quotes or in a list.
	assignment = regexp.MustCompile(`(?i)((?:^|[^\w./-])(-+[\w.-]*(?:` + secretWords + `))["']?(?:=|,? +|,)|` +
		`(?:^|[^\w./-])([\w.-]*(?:` + secretWords + `))["']?[ \t]*[:=][ \t]*)` + quotedOrWord)
	urlPassword = regexp.MustCompile(`://[^/\s:@]*:([^/\s@]+)@`)
	placeholder = regexp.MustCompile(`^\$\{[^}]*\}$|^\$\w+$`)
)

const quotedOrWord = `("(?:[^"\\\n]|\\.)*"|'[^'\n]*'|\$\{[^}]*\}|[^\s"',}\]]+)`

// IsName tells whether a flag, a variable or a setting is named like one that has a secret. etcd's cluster token only
// tells clusters apart.
func IsName(name string) bool {
	words := strings.ReplaceAll(strings.ToLower(name), "_", "-")
	return secretName.MatchString(name) && !strings.HasSuffix(words, "cluster-token")
}

// cutArgument splits off the secret at the end of a command's argument. secret is empty if it has none.
func cutArgument(previous, argument string) (kept, secret string) {
	name, value, hasValue := strings.Cut(argument, "=")
	switch {
	case previous == "--follows": // Its key may be called anything.
		return argument, ""
	case previous == "--user", previous == "ETCDCTL_USER":
		user, password, hasPassword := strings.Cut(argument, ":")
		if hasPassword {
			return user + ":", password
		}
	case previous == "--env" && hasValue:
		return name + "=", value
	case strings.HasPrefix(previous, "-") && IsName(previous):
		return "", argument
	case hasValue && IsName(name):
		return name + "=", value
	case hasValue && (strings.HasPrefix(name, "-") || name == "ETCDCTL_USER"):
		kept, secret = cutArgument(name, value)
		return name + "=" + kept, secret
	}
	return argument, ""
}

// HideArgument hides the secret in an argument, however short it is. It knows it by its name, or by the previous argument.
// Each value of --env counts as a secret.
func HideArgument(previous, argument string) string {
	kept, secret := cutArgument(previous, argument)
	if secret == "" || placeholder.MatchString(secret) {
		return argument
	}
	return kept + Mask
}

// ListEnvNames returns the variables that a command line sets with --env.
func ListEnvNames(argv []string) (names []string) {
	for i, argument := range argv {
		setting, isJoined := strings.CutPrefix(argument, "--env=")
		if isJoined || i > 0 && argv[i-1] == "--env" {
			name, _, _ := strings.Cut(setting, "=")
			names = append(names, name)
		}
	}
	return names
}

// HideSettings hides the values in a configuration file that are named like secrets, or that have one of the names.
func HideSettings(text string, names ...string) string {
	for _, name := range names {
		setting := regexp.MustCompile(`("` + regexp.QuoteMeta(name) + `": )` + quotedOrWord)
		text = setting.ReplaceAllString(text, `$1"`+Mask+`"`)
	}
	for _, s := range slices.Backward(findSettings(text)) {
		text = text[:s.from] + Mask + text[s.to:]
	}
	return text
}

type span struct{ from, to int }

// findSettings finds the values that are named like secrets, without their quotes.
func findSettings(text string) (values []span) {
	for _, m := range assignment.FindAllStringSubmatchIndex(text, -1) {
		name := text[max(m[4], m[6]):max(m[5], m[7])] // the other alternative has -1
		s := span{from: m[8], to: m[9]}
		if text[s.from] == '"' || text[s.from] == '\'' {
			s = span{from: s.from + 1, to: s.to - 1}
		}
		value := text[s.from:s.to]
		isNoValue := value == "" || value[0] == '-' || value[0] == '[' || placeholder.MatchString(value)
		if IsName(name) && !isNoValue {
			values = append(values, s)
		}
	}
	return values
}
