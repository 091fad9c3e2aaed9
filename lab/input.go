package lab

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// ReadInput reads a file that a user named, which may also be a pipe or a device. It reads no further
// than to the limit.
func ReadInput(file string, most int) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := ReadAtMost(f, most)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return data, nil
}

// ReadAtMost reads to the end, which must come before the limit.
func ReadAtMost(r io.Reader, most int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(most)+1))
	if err == nil && len(data) > most {
		err = errors.New(TooLarge(most))
	}
	return data, err
}

// ReadJSON decodes a file of this machine. Its errors name the file.
func ReadJSON(file string, v any) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, v); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

// ReadTar calls do with each regular file of an archive. The names are as the archive has them, and may lead anywhere.
func ReadTar(archive io.Reader, do func(name string, content io.Reader) error) error {
	for files := tar.NewReader(archive); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && h.Typeflag == tar.TypeReg {
			err = do(h.Name, files)
		}
		if err != nil {
			return err
		}
	}
}
