package host

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
	"unicode/utf8"
)

// ready is what Serve says before it serves.
const ready = "etcdrill host 1\n"

// What a host can be asked. It speaks HTTP/2, which multiplexes, streams both
// ways and tells at once when the asker has gone.
const (
	pathRun  = "/run"  // POST a command and its input; answers with frames
	pathFile = "/file" // PUT and GET a file
	pathDial = "/dial" // POST what to send; answers with what is received
)

// headerErrno names the system's error behind a failed request.
const headerErrno = "Etcdrill-Errno"

// command is the head of a request to run something, as JSON behind its
// length of four bytes. The command's input follows.
type command struct {
	Argv []text
	Env  []text
	Dir  text
}

// text is a string that may hold any bytes. JSON changes those that are not
// UTF-8, so such a string is sent in another form, which older binaries refuse.
type text string

func (t text) MarshalJSON() ([]byte, error) {
	if utf8.ValidString(string(t)) {
		return json.Marshal(string(t))
	}
	return json.Marshal([][]byte{[]byte(t)})
}

func (t *text) UnmarshalJSON(data []byte) error {
	var s string
	if json.Unmarshal(data, &s) == nil {
		*t = text(s)
		return nil
	}
	var raw [1][]byte
	err := json.Unmarshal(data, &raw)
	*t = text(raw[0])
	return err
}

func convert[To, From ~string](in []From) []To {
	out := make([]To, len(in))
	for i, s := range in {
		out[i] = To(s)
	}
	return out
}

// encodeHead is a message before a stream: its length in four bytes, then JSON.
func encodeHead(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), data...), nil
}

// readHead reads what encodeHead made.
func readHead(r io.Reader, v any) error {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return err
	}
	data, err := io.ReadAll(io.LimitReader(r, int64(binary.BigEndian.Uint32(size[:]))))
	if err != nil {
		return err
	}
	return json.Unmarshal(data, v)
}

// ended is how a command ended.
type ended struct {
	Code   int
	Signal string `json:",omitempty"`
}

// Kinds of frames in an answer to pathRun: a byte with the kind, four bytes
// with the length, and the payload. The last frame is how it ended.
const (
	frameOut = 'o'
	frameErr = 'e'
	frameEnd = 'x'
)

// frames writes several streams into one.
type frames struct {
	mu    sync.Mutex
	w     io.Writer
	flush func() error
}

func (f *frames) of(kind byte) io.Writer { return frameWriter{f, kind} }

type frameWriter struct {
	*frames
	kind byte
}

func (f frameWriter) Write(p []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, err := f.w.Write(binary.BigEndian.AppendUint32([]byte{f.kind}, uint32(len(p)))); err != nil {
		return 0, err
	}
	if _, err := f.w.Write(p); err != nil {
		return 0, err
	}
	return len(p), f.flush()
}

// readFrames reads what frames wrote into out and err, up to the frame that
// says how the command ended.
func readFrames(r io.Reader, out, err io.Writer) (ended, error) {
	for {
		var h [5]byte
		if _, err := io.ReadFull(r, h[:]); err != nil {
			return ended{}, err
		}
		payload := io.LimitReader(r, int64(binary.BigEndian.Uint32(h[1:])))
		to := out
		switch h[0] {
		case frameOut:
		case frameErr:
			to = err
		default:
			var end ended
			data, err := io.ReadAll(payload)
			if err != nil {
				return ended{}, err
			}
			return end, json.Unmarshal(data, &end)
		}
		if _, err := io.Copy(to, payload); err != nil {
			return ended{}, err
		}
	}
}

// http2Only is HTTP/2 without TLS: the pipe it goes through is private.
func http2Only() *http.Protocols {
	p := new(http.Protocols)
	p.SetUnencryptedHTTP2(true)
	return p
}

// silence is how long the other side may say nothing before it is asked, and
// how long it may take to answer then.
const silence = 15 * time.Second

// Stream is a connection made of two pipes. It has no deadlines: HTTP/2 and ssh work
// without.
type Stream struct {
	io.Reader
	io.Writer
	End func() error // closes it
}

func newStream(r io.ReadCloser, w io.WriteCloser) Stream {
	return Stream{r, w, func() error { return errors.Join(w.Close(), r.Close()) }}
}

func (s Stream) Close() error                   { return s.End() }
func (Stream) LocalAddr() net.Addr              { return address("pipe") }
func (Stream) RemoteAddr() net.Addr             { return address("pipe") }
func (Stream) SetDeadline(time.Time) error      { return nil }
func (Stream) SetReadDeadline(time.Time) error  { return nil }
func (Stream) SetWriteDeadline(time.Time) error { return nil }

// address says where a connection leads to.
type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }
