package datadir

import (
	"bytes"
	"crypto/rand"
	"errors"
	"syscall"
	"testing"
)

func TestReadAheadSavesCommandsAndBlamesNoNeighbour(t *testing.T) {
	const size, bad = 4096, 200
	file := make([]byte, 256*size)
	_, _ = rand.Read(file)
	commands := 0
	r := readAhead{fetch: func(offset, length int64) ([]byte, error) {
		commands++
		if offset <= bad*size && bad*size < offset+length {
			return nil, syscall.EIO
		}
		return file[offset:min(offset+length, int64(len(file)))], nil
	}}
	read := func(pages ...int64) {
		for _, page := range pages {
			if got, err := r.read(page*size, size); err != nil || !bytes.Equal(got, file[page*size:][:size]) {
				t.Errorf("page %d is wrong: %v", page, err)
			}
		}
	}

	if read(100, 97, 103); commands != 1 {
		t.Errorf("%d commands for pages that are close together", commands)
	}
	read(1, 255, bad-1, bad+1)
	if _, err := r.read(bad*size, size); !errors.Is(err, syscall.EIO) {
		t.Errorf("the bad page: %v", err)
	}
}
