package lab

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
)

// DecodeText returns a text file as UTF-8 with Unix line ends, also if Windows saved it as UTF-16 or with a
// byte order mark.
func DecodeText(src []byte) string {
	order := binary.ByteOrder(nil)
	switch {
	case bytes.HasPrefix(src, []byte{0xff, 0xfe}), len(src) > 3 && src[0] != 0 && src[1] == 0 && src[3] == 0:
		order = binary.LittleEndian
	case bytes.HasPrefix(src, []byte{0xfe, 0xff}), len(src) > 3 && src[0] == 0 && src[1] != 0 && src[2] == 0:
		order = binary.BigEndian
	}
	text := string(src)
	if order != nil {
		units := make([]uint16, len(src)/2)
		for i := range units {
			units[i] = order.Uint16(src[2*i:])
		}
		text = string(utf16.Decode(units))
	}
	text = strings.TrimPrefix(text, "\ufeff")
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
}

// ReadPassword reads a file with a password on its only line. Spaces are part of the password.
func ReadPassword(file string) (string, error) {
	data, err := ReadInput(file, 64<<10)
	if err != nil {
		return "", err
	}
	lines := slices.DeleteFunc(strings.Split(DecodeText(data), "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
	if len(lines) != 1 {
		return "", fmt.Errorf("%s has %s with text: expected just the password, on one line", file, Counted(len(lines), "line"))
	}
	return lines[0], nil
}

// ShowKey returns a key for a line of output. A key that isn't plain text is quoted as in Go, so that it can't
// forge a line or control the terminal.
func ShowKey(key string) string {
	if quoted := strconv.Quote(key); key == "" || quoted[1:len(quoted)-1] != key || strings.TrimSpace(key) != key {
		return quoted
	}
	return key
}

// Printable replaces control characters and invalid UTF-8 in text from hosts or users. Line ends and tabs stay.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || r == '\t' || unicode.IsGraphic(r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}

// Rounded is the size for people, such as 7.6MiB. Unlike String, it can't be read back.
func (b Bytes) Rounded() string {
	units := []string{"B", "KiB", "MiB", "GiB"}
	size := float64(b)
	for size >= 1024 && len(units) > 1 {
		size /= 1024
		units = units[1:]
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", size), ".0") + units[0]
}
