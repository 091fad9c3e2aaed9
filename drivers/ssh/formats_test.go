package ssh

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// inventoryOf reads an inventory from a file of its own, whose name says nothing about its form.
func inventoryOf(t *testing.T, text string) (*Inventory, error) {
	t.Helper()
	return ReadInventory(testenv.TempFile(t, "machines", text))
}

// describe is what matters of the hosts, a line each.
func describe(inv *Inventory) string {
	var out []string
	if inv == nil {
		return "none"
	}
	for _, h := range inv.Hosts {
		text := fmt.Sprintf("%s %s %s", h.Name, h.Login, strings.Join(h.Login.Identity, ","))
		for _, j := range h.Login.Jump {
			text += " jump " + j.String()
		}
		if h.Login.ProxyCommand != "" {
			text += " by " + h.Login.ProxyCommand
		}
		if h.Internal != "" {
			text += " internal " + h.Internal
		}
		if h.Sudo != SudoAuto {
			text += " sudo " + string(h.Sudo)
		}
		out = append(out, strings.TrimSpace(text))
	}
	return strings.Join(out, "\n")
}

const fromVagrant = `Host one
  HostName 127.0.0.1
  User vagrant
  Port 2222
  UserKnownHostsFile /dev/null
  StrictHostKeyChecking no
  PasswordAuthentication no
  IdentityFile "/boxes/one/private key"
  IdentitiesOnly yes
  LogLevel FATAL

Host two
  HostName 127.0.0.1
  User vagrant
  Port 2200
  UserKnownHostsFile /dev/null
  StrictHostKeyChecking no
  IdentityFile /boxes/two/private_key

`

// Three machines at one address with different ports are three hosts.
func TestInventoryOfVagrant(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	const want = "one vagrant@127.0.0.1:2222 /boxes/one/private key\ntwo vagrant@127.0.0.1:2200 /boxes/two/private_key"
	units := utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(fromVagrant, "\n", "\r\n")))
	wide := make([]byte, 0, 2*len(units))
	for _, u := range units {
		wide = binary.LittleEndian.AppendUint16(wide, u)
	}
	for name, text := range map[string]string{"plain": fromVagrant, "Windows": "\ufeff" + strings.ReplaceAll(fromVagrant, "\n", "\r\n"), "PowerShell": string(wide),
		"comments first": "# made by vagrant\n\nForwardAgent no\nSetEnv COLOR=blue\n" + fromVagrant} {
		t.Run(name, func(t *testing.T) {
			needSSH(t)
			inv, err := inventoryOf(t, text)
			if err != nil || describe(inv) != want || !inv.Hosts[0].Login.AcceptNew {
				t.Fatalf("got\n%s, %v\nwant\n%s", describe(inv), err, want)
			}
			if _, err := inv.Hosts[0].addr(t.Context(), true); err == nil || !strings.Contains(err.Error(), "- {ssh: one, internal: ") || !strings.Contains(err.Error(), "ssh-config: "+inv.File) {
				t.Errorf("other hosts can't reach it: %v", err)
			}
		})
	}
}

// Of ~/.ssh/config the hosts that it names are taken, also those of files that it includes.
func TestInventoryOfSSHConfig(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	must(t, os.MkdirAll(filepath.Join(home, ".ssh"), 0o700))
	more := filepath.Join(home, ".ssh", "more")
	must(t, os.WriteFile(more, []byte("Host three\n  HostName 10.0.0.3\n"), 0o600))
	inv, err := inventoryOf(t, "Include "+more+"\nHost one one.example.com\n  HostName 10.0.0.1\nHost *.example.com !two\n  Port 23\nHost *\n  User ops\n")
	const want = "three ops@10.0.0.3:22\none ops@10.0.0.1:22\none.example.com ops@10.0.0.1:23"
	if err != nil || describe(inv) != want {
		t.Errorf("got\n%s, %v\nwant\n%s", describe(inv), err, want)
	}
	if _, err := inventoryOf(t, "Host *\n  User ops\n"); err == nil || !strings.Contains(err.Error(), "names no host") {
		t.Errorf("only patterns: %v", err)
	}
}

const ini = `# machines of the shop
gate ansible_host=10.0.0.1 ansible_connection=ssh
localhost ansible_connection=local

[etcd]
db[01:02].example.com ip=10.1.0.1   # both
"db3" ansible_host=10.0.0.13 ansible_port=2222 ansible_user='root' ansible_become=yes

[front:children]
etcd

[front:vars]
ansible_user=ops
ansible_ssh_private_key_file = "/keys/shop"
[all:vars]
ansible_user=admin
domain=example.com
ansible_ssh_common_args='-o ControlMaster=auto -o "ProxyJump jump@{{ domain }}:23"'
`

const groups = `all:
  vars:
    ansible_user: admin
    domain: example.com
    ansible_ssh_common_args: -o ControlMaster=auto -J jump@{{ domain }}:23
    ansible_become_password: !vault |
      $ANSIBLE_VAULT;1.1;AES256
      3031
    packages: [curl]
  hosts:
    gate: {ansible_host: 10.0.0.1}
    localhost:
      ansible_connection: local
  children:
    front:
      vars: {ansible_user: ops, ansible_ssh_private_key_file: /keys/shop}
      children:
        etcd:
    etcd:
      hosts:
        db[01:02].example.com: {ip: 10.1.0.1}
        db3:
          ansible_host: 10.0.0.13
          ansible_port: 2222
          ansible_user: root
          ansible_become: yes
`

// Both forms of an inventory of Ansible mean the same.
func TestInventoryOfAnsible(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	const jump = " jump jump@example.com:23"
	const want = "gate admin@10.0.0.1:22 " + jump + "\n" +
		"db01.example.com ops@db01.example.com:22 /keys/shop" + jump + " internal 10.1.0.1\n" +
		"db02.example.com ops@db02.example.com:22 /keys/shop" + jump + " internal 10.1.0.1\n" +
		"db3 root@10.0.0.13:2222 /keys/shop" + jump + " sudo true"
	for name, text := range map[string]string{"INI": ini, "YAML": groups, "INI of Windows": "\ufeff" + strings.ReplaceAll(ini, "\n", "\r\n"), "YAML of Windows": "\ufeff" + strings.ReplaceAll(groups, "\n", "\r\n"),
		"YAML of a web page": strings.Replace(groups, "ansible_user: ", "ansible_user:\u00a0", 1)} {
		inv, err := inventoryOf(t, text)
		if err != nil || describe(inv) != want {
			t.Errorf("%s: got\n%s, %v\nwant\n%s", name, describe(inv), err, want)
		} else if len(inv.Notes) != 1 || !strings.Contains(inv.Notes[0], "localhost is left out") {
			t.Errorf("%s: %q", name, inv.Notes)
		}
	}
	inv, err := inventoryOf(t, "10.0.0.1\n10.0.0.2:2222\n[fe80::1]:23 ansible_user=me\n")
	if want := "10.0.0.1 " + me(t) + "@10.0.0.1:22\n10.0.0.2 " + me(t) + "@10.0.0.2:2222\nfe80::1 me@[fe80::1]:23"; err != nil || describe(inv) != want {
		t.Errorf("a list of addresses: got\n%s, %v\nwant\n%s", describe(inv), err, want)
	}
	inv, err = inventoryOf(t, "one ansible_ssh_common_args='-o ProxyCommand=\"ssh -W %h:%p gate\" -o StrictHostKeyChecking=no'\n")
	if err != nil || inv.Hosts[0].Login.ProxyCommand != "ssh -W one:22 gate" || !inv.Hosts[0].Login.AcceptNew {
		t.Errorf("a command: %+v, %v", inv, err)
	}
}

// What etcdrill can't know is said, if it is about logins.
func TestInventoryOfAnsibleBeside(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("HOME", dir)
	must(t, os.MkdirAll(filepath.Join(dir, "group_vars", "all"), 0o700))
	must(t, os.WriteFile(filepath.Join(dir, "group_vars", "web.yml"), []byte("color: blue\n"), 0o600))
	file := filepath.Join(dir, "hosts")
	must(t, os.WriteFile(file, []byte("[web]\none\n"), 0o600))
	if inv, err := ReadInventory(file); err != nil || len(inv.Notes) > 0 {
		t.Errorf("%+v, %v", inv, err)
	}
	logins := filepath.Join(dir, "group_vars", "all", "logins.yml")
	must(t, os.WriteFile(logins, []byte("ansible_user: ops\n"), 0o600))
	if inv, err := ReadInventory(file); err != nil || len(inv.Notes) != 1 || !strings.Contains(inv.Notes[0], logins) {
		t.Errorf("%+v, %v", inv, err)
	}
}

// Errors name the place and what to do.
func TestInventoryOfOthersProblems(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	for text, want := range map[string]string{
		"[web]\none ansible_port=ssh\n":                               "machines:2:1: port: \"ssh\": expected a number",
		"[web]\none\ntwo ansible_host\n":                              "machines:3:1: expected NAME=VALUE after the host",
		"[web]\n one ansible_user='a\n":                               "machines:2:2: a quote is not closed",
		"[web:vars]\nansible_user\n[web]\none\n":                      "machines:2:1: expected NAME=VALUE",
		"[web]\ndb[9:1]\n":                                            "machines:2:1: [9:1]: expected an ascending range",
		"[web]\ndb[1:99999999]\n":                                     "expected at most 1000 hosts",
		"[web]\n":                                                     "expected at least one host",
		"[web]\none ansible_host='{{ lookup(\"env\", \"IP\") }}'\n":   "machines:2:1: \"{{ lookup(\\\"env\\\", \\\"IP\\\") }}\": only Ansible can evaluate this. Use a literal value",
		"all:\n  hosts:\n    one: {ansible_host: !vault x}\n":         "only Ansible can evaluate this",
		"all:\n  hosts: [one]\n":                                      "machines:2:10: expected host names",
		"all:\n  host:\n    one:\n":                                   "machines:2:3: \"host\": expected `hosts`, `vars` or `children`",
		"all:\n  hosts:\n    one:\n      ansible_port: 70000\n":       "machines:4:21: port: \"70000\"",
		"one ansible_host=10.0.0.1\ntwo ansible_host=10.0.0.1\n":      "10.0.0.1:22 is already the host \"one\"",
		"one ansible_ssh_common_args='-F other'\n":                    "Put it in ~/.ssh/config",
		"[a:children]\nb\n[b:children]\na\n[a]\none ansible_port=x\n": "port: \"x\"",
	} {
		inv, err := inventoryOf(t, text)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %+v, %v, want %q", text, inv, err, want)
		}
	}
}

// The same hosts are read from each form that they can be written in.
func TestInventoryForms(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 1))
		var native, config, sections, tree strings.Builder
		native.WriteString("hosts:\n")
		sections.WriteString("[web]\n")
		tree.WriteString("web:\n  hosts:\n")
		var want []string
		for i := range 1 + r.IntN(6) {
			name, address, port, user := fmt.Sprintf("n%d-%c", i, 'a'+rune(r.IntN(26))), fmt.Sprintf("10.%d.0.%d", r.IntN(250), i+1), 1+r.IntN(65535), []string{"root", "ops", "a.b-c"}[r.IntN(3)]
			key := []string{"/keys/a", "/my keys/b", "/keys/ü"}[r.IntN(3)]
			fmt.Fprintf(&native, "  - {name: %s, address: %s, port: %d, user: %s, identity: %q}\n", name, address, port, user, key)
			fmt.Fprintf(&config, "Host %s\n  HostName %s\n  Port %d\n  User %s\n  IdentityFile \"%s\"\n", name, address, port, user, key)
			fmt.Fprintf(&sections, "%s ansible_host=%s ansible_port=%d ansible_user=%s ansible_ssh_private_key_file='%s'\n", name, address, port, user, key)
			fmt.Fprintf(&tree, "    %s: {ansible_host: %s, ansible_port: %d, ansible_user: %s, ansible_private_key_file: %q}\n", name, address, port, user, key)
			want = append(want, fmt.Sprintf("%s %s@%s:%d %s", name, user, address, port, key))
		}
		texts := []string{native.String(), sections.String(), tree.String()}
		if seed < 3 { // costs processes
			needSSH(t)
			texts = append(texts, config.String())
		}
		for _, text := range texts {
			if r.IntN(2) == 0 {
				text = strings.ReplaceAll(text, "\n", "\r\n")
			}
			if inv, err := inventoryOf(t, text); err != nil || describe(inv) != strings.Join(want, "\n") {
				t.Fatalf("seed %d: %s\n got %v, %v\nwant %q", seed, text, inv, err, want)
			}
		}
	}
}

// Whatever is changed in an inventory, there are hosts with different names, or problems with a place.
func TestInventoryDamaged(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	signs := []string{"", "\n", " ", "'", "\"", "[", "]", ":", "=", "{{", "#", "\t", "-", "\x00", "é", "[1:3]", "children", "all"}
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 2))
		text := []string{ini, groups}[r.IntN(2)]
		for range 1 + r.IntN(4) {
			at := r.IntN(len(text))
			text = text[:at] + signs[r.IntN(len(signs))] + text[min(len(text), at+r.IntN(3)):]
		}
		reader := &reader{Reader: drill.NewReader("hosts", []byte(text)), file: "hosts"}
		var entries []entry
		if findFormat(reader.Lines()) == ansibleINI {
			entries = newAnsible(reader).readINI()
		} else {
			entries, _ = reader.read()
		}
		var problems drill.Problems
		if !errors.As(reader.Err(), &problems) && len(entries) == 0 {
			t.Fatalf("seed %d: neither hosts nor problems:\n%s", seed, text)
		}
		for _, p := range problems {
			if p.Line < 1 || p.What == "" {
				t.Fatalf("seed %d: no place: %+v\n%s", seed, p, text)
			}
		}
		var names []string
		for _, e := range entries {
			names = append(names, e.config.Name)
		}
		slices.Sort(names)
		if len(problems) == 0 && !reflect.DeepEqual(names, slices.Compact(slices.Clone(names))) {
			t.Fatalf("seed %d: names %q\n%s", seed, names, text)
		}
	}
}

func TestClusterOfAnsible(t *testing.T) {
	for text, want := range map[string]string{
		"[web]\nw1\n[a]\ne1\n[b]\ne2\n[etcd:children]\na\nb\n":              "e1 e2",
		"[etcd]\ne1\n[kube_control_plane]\nc1\n[kube_node]\nw1\n":           "e1 c1",
		"[kube_control_plane]\nc1\n[kube_node]\nw1\n":                       "",
		"all:\n  hosts: {w1: {}}\n  children:\n    etcd: {hosts: {e1: {}}}": "e1",
	} {
		t.Setenv("HOME", t.TempDir())
		got, err := ParseInventory(filepath.Join(t.TempDir(), "hosts"), []byte(text))
		must(t, err)
		if strings.Join(got.Cluster, " ") != want {
			t.Errorf("%q: got %q, want %q", text, got.Cluster, want)
		}
	}
}

func TestHostsAsSSHTakesThem(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	text, err := FormatInventory([]string{"root@10.0.0.1", "ssh://admin@etcd2:2222", "root@127.0.0.1:2201", "root@127.0.0.1:2202", "root@[fd00::1]:22"})
	must(t, err)
	inventory, err := ParseInventory("hosts", text)
	must(t, err)
	var got []string
	for _, h := range inventory.Hosts {
		got = append(got, h.Login.User+" "+h.Login.hostPort())
	}
	if want := []string{"root 10.0.0.1:22", "admin etcd2:2222", "root 127.0.0.1:2201", "root 127.0.0.1:2202", "root [fd00::1]:22"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnsibleDirectoryIsMerged(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) { must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)) }
	write("README.md", "Our hosts: see below")
	write("10-web", "[web]\nshop ansible_host=\"{{ lookup('env', 'SHOP') }}\"\nfront ansible_host=192.0.2.1\n")
	write("20-etcd.yml", "etcd:\n  hosts:\n    e1: {ansible_host: 192.0.2.1}\n    e2: {ansible_host: 192.0.2.2}\n")

	inv, err := ReadInventory(dir)
	must(t, err)
	if got := fmt.Sprint(len(inv.Hosts), inv.Cluster, inv.Notes); !strings.HasPrefix(got, "2 [front e2] [shop is left out") {
		t.Errorf("got %s", got)
	}

	for member, want := range map[string]string{"192.0.2.1": "already the host", `"{{ a | b }}"`: "only Ansible"} {
		write("30-more", "[etcd]\ne3 ansible_host="+member)
		if _, err := ReadInventory(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("a member at %s: %v", member, err)
		}
	}
}
