package lifecycle

import (
	"debug/elf"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func writeProgram(t *testing.T, file string, machine elf.Machine) {
	t.Helper()
	header := elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Type: uint16(elf.ET_EXEC), Machine: uint16(machine), Version: 1}
	data, _ := binary.Append(nil, binary.LittleEndian, header) // It has a fixed size.
	if err := testenv.WriteProgram(file, data, 0o700); err != nil {
		t.Fatal(err)
	}
}

func TestTheBinaryForOtherHostsIsFoundBesideTheLinkedOne(t *testing.T) {
	own := filepath.Join(t.TempDir(), "etcdrill")
	writeProgram(t, own, elf.EM_X86_64)
	link := filepath.Join(t.TempDir(), "etcdrill")
	if err := os.Symlink(own, link); err != nil {
		t.Fatal(err)
	}
	for machine, want := range map[elf.Machine]string{elf.EM_AARCH64: "etcdrill-linux-arm64", elf.EM_X86_64: ""} {
		writeProgram(t, own+"-linux-arm64", machine)
		found, err := FindLocalBinary(link, lab.Platform{OS: "linux", Arch: "arm64"})
		if _, name := filepath.Split(found); name != want || err != nil {
			t.Errorf("a file for %s: got %q, %v", machine, found, err)
		}
	}
}
