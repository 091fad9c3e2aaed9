package datadir

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	_ "embed"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// readStored reads files of a WAL: on their host if that has our binary, and otherwise here, while they come.
func readStored(ctx context.Context, m *lab.Node, files []string, read logReader) (log Log, complete bool, err error) {
	if m.Etcd.Bin != "" && read.snapshot == nil {
		there, err := callJob(ctx, m.Host.Run, ownBinary(m), readLogJob{Files: files, Applied: read.applied, Keep: read.keep})
		if _, failed := errors.AsType[*jobError](err); failed {
			return Log{}, false, err
		}
		if !mayLackJob(err) {
			return there.unpack(), there.Complete, markUnread(err)
		}
	}

	stream := streamPacked
	if read.isLarge && len(files) > 0 && isFasterThanGzip(ctx, m.Host, files[0]) {
		stream = streamPlain
	}
	if err := stream(ctx, m.Host, files, &read); err != nil {
		return Log{}, false, err
	}
	log, complete = read.logOf(files)
	return log, complete, nil
}

func (l *logReader) logOf(files []string) (log Log, complete bool) {
	log, complete = l.log()
	if len(files) > 0 {
		log.commit.File = path.Base(files[len(files)-1])
	}
	return log, complete
}

// isFasterThanGzip tells whether the link carries more than the 40 MB that gzip packs in a second.
func isFasterThanGzip(ctx context.Context, h lab.Host, file string) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := streamOutput(ctx, h, []string{"head", "-c", "8000000", file}, func(r io.Reader) error {
		_, err := r.Read(make([]byte, 1)) // The time to start a command says nothing about the link.
		time.AfterFunc(200*time.Millisecond, cancel)
		return err
	})
	return err == nil
}

func streamPlain(ctx context.Context, h lab.Host, files []string, read *logReader) error {
	for _, file := range files {
		if err := streamOutput(ctx, h, []string{"cat", "--", file}, read.addWhole); err != nil {
			return err
		}
	}
	return nil
}

// packWAL compresses each file for itself, without most of the zeros at its end, which would take the longest.
//
//go:embed packwal.sh
var packWAL string

func streamPacked(ctx context.Context, h lab.Host, files []string, read *logReader) error {
	return streamOutput(ctx, h, append([]string{"sh", "-c", packWAL, "sh"}, files...), func(r io.Reader) error {
		in := bufio.NewReader(r)
		z, err := gzip.NewReader(in)
		for ; err == nil; err = z.Reset(in) {
			z.Multistream(false)
			if err := read.addWhole(z); err != nil {
				return err
			}
		}
		return unlessCut(err)
	})
}

// addWhole also consumes what follows the last record.
func (l *logReader) addWhole(file io.Reader) error {
	if err := l.add(file); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, file)
	return err
}

func streamOutput(ctx context.Context, h lab.Host, argv []string, consume func(io.Reader) error) error {

	r, w := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		_, err := h.Run(ctx, lab.Cmd{Argv: argv, Stdout: w})
		w.CloseWithError(markUnread(err))
		ended <- markUnread(err)
	}()

	err := consume(r)
	_, _ = io.Copy(io.Discard, r) // only the end of the command tells a damaged file from a read that was cut short
	return cmp.Or(<-ended, err)
}

type readLogJob struct {
	Files         []string
	Applied, Keep uint64
}

func (readLogJob) name() string { return "read-log" }

func (j readLogJob) do(context.Context) (packedLog, error) {
	read := logReader{applied: j.Applied, keep: j.Keep}
	for _, file := range j.Files {
		f, err := os.Open(file)
		if err == nil {
			err = errors.Join(read.add(f), f.Close())
		}
		if errors.As(err, new(*fs.PathError)) {
			err = markUnread(err)
		}
		if err != nil {
			return packedLog{}, err
		}
	}
	return packLog(read.logOf(j.Files)), nil
}

// packedLog has the fields of a Log that gob would leave out.
type packedLog struct {
	Log       Log
	Complete  bool
	Sums      []uint64
	V2Written []string
	Marked    uint64
	Commit    walEnd
}

func packLog(l Log, complete bool) packedLog {
	return packedLog{Log: l, Complete: complete, Sums: l.sums, V2Written: l.v2Written, Marked: l.marked, Commit: l.commit}
}

func (p packedLog) unpack() Log {
	l := p.Log
	l.sums = p.Sums
	l.v2Written = p.V2Written
	l.marked = p.Marked
	l.commit = p.Commit
	return l
}
