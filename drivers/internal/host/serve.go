package host

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/process"
)

// Word is the hidden first argument with which an executable is to call Serve.
const Word = "__host"

// Serve plays a host over standard input and output, until they are closed or
// the other side is silent; it returns the exit code. Its arguments are the
// host's directory, and perhaps Checked.
func Serve(args []string) int {
	isChecked := len(args) == 2 && args[1] == Checked
	if len(args) != 1 && !isChecked || !filepath.IsAbs(args[0]) {
		fmt.Fprintf(os.Stderr, "%s: expected the directory of a host\n", Word)
		return 2
	}
	var in io.ReadCloser = closable(os.Stdin, syscall.Stdin)
	var out io.WriteCloser = closable(os.Stdout, syscall.Stdout)
	if isChecked {
		in, out = check(in, out)
	}
	// Commands are to end with this process, so a signal must not kill it at once.
	// SIGPIPE would come with the first output after the connection broke.
	ending := make(chan os.Signal, 1)
	signal.Notify(ending, syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	go func() {
		<-ending
		in.Close()
	}()
	if err := serve(args[0], in, out, silence); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// closable returns a standard stream as a file on which Close ends a Read or Write
// that waits.
func closable(f *os.File, fd int) *os.File {
	if f.SetDeadline(time.Time{}) == nil || syscall.SetNonblock(fd, true) != nil {
		return f
	}
	return os.NewFile(uintptr(fd), f.Name())
}

// serve returns when all commands have ended. After a silence it asks whether the
// other side is there, and waits as long for the answer.
func serve(dir string, in io.ReadCloser, out io.WriteCloser, silence time.Duration) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	// What is run is looked for in the host's own directory first. The PATH of a
	// login may lack the programs of root.
	const usual = ":/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin"
	if err := os.Setenv("PATH", filepath.Join(dir, "bin")+":"+os.Getenv("PATH")+usual); err != nil {
		return err
	}
	if _, err := io.WriteString(out, ready); err != nil {
		return err
	}
	s := &server{dir: dir}
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+pathRun, s.run)
	mux.HandleFunc("PUT "+pathFile, s.put)
	mux.HandleFunc("GET "+pathFile, s.get)
	mux.HandleFunc("POST "+pathDial, s.dial)

	only := newOneConn(newStream(in, out))
	var busy sync.RWMutex // read: by each request
	h := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !busy.TryRLock() {
				return // the connection is closed
			}
			defer busy.RUnlock()
			mux.ServeHTTP(w, r)
		}),
		Protocols: http2Only(),
		HTTP2: &http.HTTP2Config{
			SendPingTimeout: silence, PingTimeout: silence,
			// Each connection through the host is a request. One that nothing reads
			// from holds a part of what may be on its way in all.
			MaxConcurrentStreams: 1 << 16, MaxReceiveBufferPerStream: 512 << 10, MaxReceiveBufferPerConnection: 4<<20 - 1,
		},
		ConnState: func(_ net.Conn, state http.ConnState) {
			if state == http.StateClosed {
				only.Close()
			}
		},
	}
	if err := h.Serve(only); !errors.Is(err, net.ErrClosed) {
		return err
	}
	busy.Lock() // commands are being killed
	return nil
}

// oneConn is a listener that accepts a single connection.
type oneConn struct {
	conn chan net.Conn
	done chan struct{}
	once sync.Once
}

func newOneConn(c net.Conn) *oneConn {
	l := &oneConn{conn: make(chan net.Conn, 1), done: make(chan struct{})}
	l.conn <- c
	return l
}

func (l *oneConn) Accept() (net.Conn, error) {
	select {
	case c := <-l.conn:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *oneConn) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

func (l *oneConn) Addr() net.Addr { return address("pipe") }

type server struct{ dir string }

// path is where a path of a request lies: below the host's directory when it
// is relative.
func (s *server) path(p string) string {
	if filepath.IsAbs(p) {
		return filepath.Clean(p)
	}
	return filepath.Join(s.dir, p)
}

// refuse answers that something could not be done.
func refuse(w http.ResponseWriter, err error) {
	status := http.StatusUnprocessableEntity
	if errors.Is(err, fs.ErrNotExist) {
		status = http.StatusNotFound
	}
	if no, ok := errors.AsType[syscall.Errno](err); ok {
		w.Header().Set(headerErrno, unix.ErrnoName(no))
	}
	http.Error(w, err.Error(), status)
}

func (s *server) run(w http.ResponseWriter, r *http.Request) {
	var c command
	if err := readHead(r.Body, &c); err != nil {
		refuse(w, err)
		return
	}
	if len(c.Argv) == 0 {
		refuse(w, errors.New("empty command"))
		return
	}
	cmd := exec.CommandContext(r.Context(), string(c.Argv[0]), convert[string](c.Argv[1:])...)
	cmd.Env = append(process.Environ(), convert[string](c.Env)...)
	cmd.Dir = s.path(string(c.Dir))
	// A group of its own, so that what it starts ends with it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	frames := &frames{w: w, flush: http.NewResponseController(w).Flush}
	cmd.Stdout, cmd.Stderr = frames.of(frameOut), frames.of(frameErr)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		refuse(w, err)
		return
	}
	output, err := process.PassOutput(cmd)
	if err != nil {
		refuse(w, err)
		return
	}
	if err := cmd.Start(); err != nil {
		_ = output.Finish() // there is none
		if _, missing := os.Stat(cmd.Dir); missing != nil {
			err = missing // which the error blames on the program
		}
		refuse(w, err)
		return
	}
	go func() {
		if _, err := io.Copy(stdin, r.Body); err == nil {
			stdin.Close() // input that was cut off has no end: the command is killed
		}
	}()
	err = cmd.Wait()
	lost := output.Finish()
	if r.Context().Err() != nil {
		return // the caller is gone
	}
	end := ended{Code: cmd.ProcessState.ExitCode()}
	if ws, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
		end.Signal = unix.SignalName(ws.Signal())
	}
	var exit *exec.ExitError
	if lost != nil || err != nil && !errors.As(err, &exit) {
		panic(http.ErrAbortHandler) // output was lost: no end is told
	}
	data, err := json.Marshal(end)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	frames.of(frameEnd).Write(data)
}

func (s *server) put(w http.ResponseWriter, r *http.Request) {
	mode, err := strconv.ParseUint(r.URL.Query().Get("mode"), 8, 9)
	if err != nil {
		refuse(w, fmt.Errorf("mode: %w", err))
		return
	}
	path := s.path(r.URL.Query().Get("path"))
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		refuse(w, fmt.Errorf("%s: %w", path, syscall.EISDIR))
		return
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		refuse(w, err)
		return
	}
	// Synced, because hosts of a lab lose their power.
	if err := lab.ReplaceFile(path, fs.FileMode(mode), r.Body, true); err != nil {
		refuse(w, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s *server) get(w http.ResponseWriter, r *http.Request) {
	f, err := os.Open(s.path(r.URL.Query().Get("path")))
	if err != nil {
		refuse(w, err)
		return
	}
	defer f.Close()
	info, err := f.Stat()
	if err == nil && info.IsDir() {
		err = fmt.Errorf("%s: %w", f.Name(), syscall.EISDIR)
	}
	if err != nil {
		refuse(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.WriteHeader(http.StatusOK)
	if _, err := io.Copy(w, f); err != nil {
		panic(http.ErrAbortHandler) // half a file must not pass for a whole one
	}
}

func (s *server) dial(w http.ResponseWriter, r *http.Request) {
	var d net.Dialer
	conn, err := d.DialContext(r.Context(), "tcp", r.URL.Query().Get("addr"))
	if err != nil {
		refuse(w, err)
		return
	}
	defer conn.Close()
	w.WriteHeader(http.StatusOK)
	flush := http.NewResponseController(w).Flush
	if flush() != nil {
		return
	}
	go func() {
		io.Copy(conn, r.Body) // ends when the other side has closed, or is gone
		conn.Close()
	}()
	buf := make([]byte, 32<<10)
	for {
		n, err := conn.Read(buf)
		if n > 0 {
			if _, err := w.Write(buf[:n]); err != nil || flush() != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}
