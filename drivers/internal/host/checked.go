package host

import (
	"io"

	"github.com/klauspost/compress/s2"
)

// Checked, after the directory, makes Serve compress its streams in blocks that each have a checksum. It is for ways that are slow
// or may lose bytes, such as Kubernetes' exec.
const Checked = "checked"

// Check returns the other side of a process that was started with Checked.
func (p Process) Check() *Process {
	p.Stdout, p.Stdin = check(p.Stdout, p.Stdin)
	return &p
}

func check(in io.ReadCloser, out io.WriteCloser) (io.ReadCloser, io.WriteCloser) {
	const block = 64 << 10
	return checkedReader{Reader: s2.NewReader(in, s2.ReaderMaxBlockSize(block)), Closer: in},
		checkedWriter{Writer: s2.NewWriter(out, s2.WriterBlockSize(block), s2.WriterConcurrency(1), s2.WriterFlushOnWrite()), Closer: out}
}

type checkedReader struct {
	io.Reader
	io.Closer
}

type checkedWriter struct {
	io.Writer
	io.Closer
}
