package reports

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/secrets"
)

const redacted = secrets.Mask

// secretFlags matches the names of the flags whose whole value is a secret.
const secretFlags = `--?(?:(?:[a-z]+-)*(?:password|passphrase|secret)|token|certificate-key|discovery-token)`

// secretVariable matches the names of such variables. After a slash, the word is a part of a key or a path.
const secretVariable = `[A-Z0-9_]*(?:PASSWORD|PASSWD|SECRET)[A-Z0-9_]*=`

// secretPatterns find the secrets that a run didn't know, such as tokens that a program has got, and those in the records
// of earlier releases. Each keeps the part that says what was there. What is put there is one word, so that hiding twice
// changes nothing. A text, in lower case, without any of the hints cannot hold the secret: most texts hold none, and
// looking for words is quick.
var secretPatterns = []struct {
	hints []string
	find  *regexp.Regexp
	put   string
}{
	{[]string{"private key"},
		regexp.MustCompile(`-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z0-9 ]*PRIVATE KEY-----|\z)`), "[redacted-private-key]"},
	{[]string{"ls0tls1crudjti"}, regexp.MustCompile(`LS0tLS1CRUdJTi[A-Za-z0-9+/=]{24,}`), "[redacted-pem]"},
	{[]string{"eyj"}, regexp.MustCompile(`\beyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*`), "[redacted-token]"},
	{[]string{"authorization"}, regexp.MustCompile(`(?i)(authorization["':=\[ ]+(?:bearer|basic)) +[\w.~+/=-]+`), "$1 [redacted]"},
	{[]string{"bearer"}, regexp.MustCompile(`\b(Bearer) [\w.~+/=-]{20,}`), "$1 [redacted]"},
	{[]string{"ghp_", "gho_", "ghu_", "ghs_", "ghr_"}, regexp.MustCompile(`\bgh[pousr]_\w{20,}`), "[redacted-token]"},
	{[]string{"akia"}, regexp.MustCompile(`\bAKIA[0-9A-Z]{16}\b`), "[redacted-key]"},
	// user:password in a URL.
	{[]string{"@"}, regexp.MustCompile(`(://[^/\s:@]+):[^/\s@]+@`), "$1:[redacted]@"},
	// etcdctl --user NAME:PASSWORD, also from the environment.
	{[]string{"user"}, regexp.MustCompile(`(--user[= ]'|'ETCDCTL_USER=)([^:\s']+):[^']*'`), "$1$2:[redacted]'"},
	{[]string{"user"}, regexp.MustCompile(`(--user[= ]|\bETCDCTL_USER=)([^:\s']+):[^\s']+`), "$1$2:[redacted]"},
	{[]string{"-"}, regexp.MustCompile(`((?:^|[^\w-])` + secretFlags + `[= ])(?:'[^']*'|"[^"]*"|[^\s'"]+)`), "$1[redacted]"},
	// In the environment: alone, quoted, or within a line.
	{[]string{"passw", "secret"}, regexp.MustCompile(`(?i)^(` + secretVariable + `)[^\n]+`), "$1[redacted]"},
	{[]string{"passw", "secret"}, regexp.MustCompile(`(?i)('` + secretVariable + `)[^']+'`), "$1[redacted]'"},
	{[]string{"passw", "secret"}, regexp.MustCompile(`(?i)([^\w/]` + secretVariable + `)[^\s'"]+`), "$1[redacted]"},
	{[]string{"passw", "passphrase", "secret", "token", "client-key-data"},
		regexp.MustCompile(`(?i)((?:^|[^-\w./])"?(?:password|passwd|passphrase|secret|token|client-key-data)"?\s*[:=]\s*["']?)[^\s"',}]+`),
		"$1[redacted]"},
}

var bootstrapToken = regexp.MustCompile(`\b[a-z0-9]{6}\.[a-z0-9]{16}\b`) // of kubeadm

// redact hides the secrets in what a program has printed, or in a sentence that may quote it. It is not for names and titles.
func redact(s string) string {
	if len(s) < 6 {
		return s
	}
	low := strings.ToLower(s)
	for _, x := range secretPatterns {
		if slices.ContainsFunc(x.hints, func(h string) bool { return strings.Contains(low, h) }) {
			s = x.find.ReplaceAllString(s, x.put)
		}
	}
	if !strings.Contains(s, ".") {
		return s
	}
	return bootstrapToken.ReplaceAllStringFunc(s, func(word string) string {
		if !strings.ContainsAny(word, "0123456789") { // Then it is the name of a file or a host.
			return word
		}
		return "[redacted-token]"
	})
}

// redactArguments hides the secrets in an argument vector, and changes nothing else.
func redactArguments(argv []string) []string {
	out := make([]string, len(argv))
	previous := ""
	for i, argument := range argv {
		out[i] = redactArgument(previous, argument)
		previous = argument
	}
	return out
}

func redactArgument(previous, argument string) string {
	if hidden := secrets.HideArgument(previous, argument); hidden != argument {
		return hidden
	}
	if joined, isJoined := strings.CutPrefix(argument, "--follows="); isJoined {
		return "--follows=" + redactArgument("--follows", joined)
	}
	if key, probe, hasKey := strings.Cut(argument, "="); hasKey && previous == "--follows" { // Its key may be called anything.
		return key + "=" + redact(probe)
	}
	return redact(argument)
}

// PlainCommand returns an argument vector as one line, which a shell reads as the same arguments. Only secrets differ.
// The line has no effect on a terminal or a CI runner.
func PlainCommand(argv []string) string {
	var words []string
	for _, argument := range redactArguments(argv) {
		words = append(words, quoteArgument(argument))
	}
	return strings.Join(words, " ")
}

// quoteArgument uses $'…' for what can't stand in a line as it is.
func quoteArgument(argument string) string {
	isOneLine := !strings.ContainsAny(argument, "\n\t")
	if isOneLine && disarmCommands(escapeControls(argument)) == argument {
		return lab.Quote([]string{argument})
	}
	var b strings.Builder
	for _, c := range []byte(argument) {
		if c < ' ' || c >= unicode.MaxASCII || strings.IndexByte(`\'#`, c) >= 0 {
			fmt.Fprintf(&b, `\x%02x`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'"
}
