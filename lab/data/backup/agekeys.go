package backup

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"filippo.io/age"

	"github.com/etcdrill/etcdrill/lab"
)

// mostKeyBytes limits a file with age keys.
const mostKeyBytes = 1 << 20

// recipients parses the public keys. What doesn't look like a key is a file with keys.
func (p Packing) recipients() (out []age.Recipient, err error) {
	for _, given := range p.Recipients {
		lines, place := []string{strings.TrimSpace(given)}, func(int) string { return "" }
		if _, err := os.Stat(given); err == nil || !hasPrefixFold(lines[0], "age1") && !hasPrefixFold(lines[0], secretKeyPrefix) {
			if lines, err = readKeyLines(given); err != nil {
				return nil, lab.KeyErrorf("{recipients}: expected an age public key (age1…) or a file with such keys: %w", err)
			}
			place = func(i int) string { return fmt.Sprintf("%s, line %d: ", given, i+1) }
		}
		before := len(out)
		for i, line := range lines {
			if line == "" {
				continue
			}
			if hasPrefixFold(line, secretKeyPrefix) {
				return nil, lab.KeyErrorf("{recipients}: %sthis is a secret key. `age-keygen -y FILE` prints its public key", place(i))
			}
			//lint:ignore SA1019 people have X25519 keys, and this takes post-quantum ones too
			parsed, err := age.ParseRecipients(strings.NewReader(strings.ToLower(line)))
			if err != nil { // the line may be a secret
				return nil, lab.KeyErrorf("{recipients}: %sexpected age public keys, such as age1…, but this one is incomplete or of another type", place(i))
			}
			out = append(out, parsed...)
		}
		if len(out) == before {
			return nil, lab.KeyErrorf("{recipients}: %s has no key", given)
		}
	}
	return out, nil
}

const secretKeyPrefix = "AGE-SECRET-KEY-"

func hasPrefixFold(text, prefix string) bool {
	return strings.HasPrefix(strings.ToLower(text), strings.ToLower(prefix))
}

// readKeyLines reads a file with one key on each line. Comments become empty lines.
func readKeyLines(file string) ([]string, error) {
	data, err := lab.ReadInput(file, mostKeyBytes)
	lines := strings.Split(lab.DecodeText(data), "\n")
	for i, line := range lines {
		line, _, _ = strings.Cut(line, "#")
		lines[i] = strings.TrimSpace(line)
	}
	return lines, err
}

// NewIdentity makes a file with an age secret key, and returns its public key. It never replaces a file.
func NewIdentity(file string) (string, error) {
	//lint:ignore SA1019 age refuses a post-quantum key beside the X25519 keys that a drill may name
	id, err := age.GenerateX25519Identity()
	if err != nil {
		return "", err
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", err
	}
	_, err = fmt.Fprintln(f, id)
	return id.Recipient().String(), errors.Join(err, f.Close())
}

// identities reads age secret keys. A file that others may read is refused. No error quotes the file.
func identities(file string) (out []age.Identity, err error) {
	if file == "" {
		return nil, nil
	}
	info, err := os.Stat(file)
	if err != nil {
		return nil, lab.KeyErrorf("{identity}: %w", err)
	}
	if mode := info.Mode().Perm(); mode&0o077 != 0 && info.Mode().IsRegular() {
		return nil, lab.KeyErrorf("{identity}: %s: mode %04o, readable by others: expected 0600", file, mode)
	}
	lines, err := readKeyLines(file)
	if err != nil {
		return nil, lab.KeyErrorf("{identity}: %w", err)
	}
	for i, line := range lines {
		if line == "" {
			continue
		}
		ids, err := age.ParseIdentities(strings.NewReader(strings.ToUpper(line)))
		if err != nil {
			found := "something else"
			if hasPrefixFold(line, "age1") {
				found = "a public key"
			} else if hasPrefixFold(line, secretKeyPrefix) {
				found = "a key that is incomplete or mistyped"
			}
			return nil, lab.KeyErrorf("{identity}: %s: expected age secret keys (%s1…), but line %d has %s", file, secretKeyPrefix, i+1, found)
		}
		out = append(out, ids...)
	}
	if len(out) == 0 {
		return nil, lab.KeyErrorf("{identity}: %s: expected age secret keys, but it has none", file)
	}
	return out, nil
}
