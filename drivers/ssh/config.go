package ssh

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kevinburke/ssh_config"
)

// configs are configuration files of ssh as the library reads them.
type configs struct {
	files []*ssh_config.Config // in order of weight
	hosts []word               // that they name, without patterns

	// The first lines that ssh may read in another way, empty if there are none.
	oddHost  string // Host, Match or the like: for which hosts the settings are
	oddValue string
}

func (c *configs) plain() bool { return c.oddHost == "" && c.oddValue == "" }

// read reads the files.
func (a *aliases) read() (*configs, error) {
	c := &configs{}
	for _, f := range a.files {
		src, err := os.ReadFile(f)
		if errors.Is(err, fs.ErrNotExist) && a.given == "" {
			continue
		}
		if err == nil {
			err = c.inspect(f, src, a.home, 0)
		}
		if err != nil {
			return nil, err
		}
		if c.oddHost != "" {
			return c, nil // the library may not even take it
		}
		parsed, err := ssh_config.DecodeBytes(src)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f, err)
		}
		c.files = append(c.files, parsed)
	}
	return c, nil
}

// lookup returns what the files say of an alias.
func (c *configs) lookup(alias string) (settings, error) {
	s := settings{}
	for _, f := range c.files {
		for _, key := range []string{"CertificateFile", "GlobalKnownHostsFile", "HostKeyAlias", "HostName", "IdentitiesOnly", "IdentityAgent", "IdentityFile",
			"KnownHostsCommand", "Port", "ProxyCommand", "ProxyJump", "ProxyUseFdpass", "StrictHostKeyChecking", "User", "UserKnownHostsFile"} {
			values, err := f.GetAll(alias, key)
			if err != nil {
				return nil, err
			}
			s[strings.ToLower(key)] = append(s[strings.ToLower(key)], values...)
		}
	}
	return s, nil
}

// inspect looks for lines that the library may misread, also in files that this
// one includes: quotes, tabs and comments in values, and any Match but "all".
func (c *configs) inspect(file string, src []byte, home string, depth int) error {
	if depth > deepest {
		return fmt.Errorf("%s: its Include forms a loop", file)
	}
	lines := bufio.NewScanner(bytes.NewReader(src))
	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(lines.Text())
		at := fmt.Sprintf("%s:%d", file, n)
		key, value := line, ""
		if i := strings.IndexAny(line, " \t=\""); i > 0 {
			key, value = strings.ToLower(line[:i]), strings.TrimLeft(line[i:], " \t=")
		}
		odd := strings.ContainsAny(value, "\t\"'\\#")
		switch {
		case strings.HasPrefix(line, "#"):
		case key == "host" && odd, key == "match" && !strings.EqualFold(value, "all"), key == "canonicalizehostname" && !strings.EqualFold(value, "no"):
			if c.oddHost == "" {
				c.oddHost = at
			}
		case odd && c.oddValue == "":
			c.oddValue = at
		}
		if key == "host" {
			for _, name := range strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(" \t\"", r) }) {
				if strings.HasPrefix(name, "#") {
					break
				}
				if !strings.ContainsAny(name, "*?!") {
					c.hosts = append(c.hosts, word{name, n, 1})
				}
			}
		}
		if key != "include" {
			continue
		}
		for _, pattern := range strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(" \t\"", r) }) {
			if pattern = expandHome(pattern); !filepath.IsAbs(pattern) {
				base := filepath.Join(home, ".ssh")
				if strings.HasPrefix(file, "/etc/ssh") {
					base = "/etc/ssh"
				}
				pattern = filepath.Join(base, pattern)
			}
			files, err := filepath.Glob(pattern)
			if err != nil {
				return fmt.Errorf("%s: %w", at, err)
			}
			for _, f := range files {
				if info, err := os.Stat(f); err == nil && info.IsDir() { // ssh passes over it, and the library fails
					c.oddHost = cmp.Or(c.oddHost, at)
					continue
				}
				src, err := os.ReadFile(f)
				if err == nil {
					err = c.inspect(f, src, home, depth+1)
				}
				if err != nil {
					return err
				}
			}
		}
	}
	return lines.Err()
}
