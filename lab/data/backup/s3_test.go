package backup

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// objectStore is a server with one bucket. It keeps what it was sent.
type objectStore struct {
	refuses int    // any condition, with this status
	rival   string // writes this object as soon as it was asked for

	mu      sync.Mutex
	objects map[string][]byte
	parts   map[string][]byte
}

func (b *objectStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	q, key := r.URL.Query(), strings.TrimPrefix(r.URL.Path, "/bucket/")
	fail := func(status int, code string) {
		w.WriteHeader(status)
		if r.Method != http.MethodHead {
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, code)
		}
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		fail(http.StatusBadRequest, "IncompleteBody")
		return
	}
	if _, chunked := r.Header["X-Amz-Decoded-Content-Length"]; chunked {
		body = unchunk(body)
	}
	condition := r.Header.Get("If-None-Match") != ""
	create := func(data []byte) bool {
		if _, there := b.objects[key]; there && condition {
			fail(http.StatusPreconditionFailed, "PreconditionFailed")
			return false
		}
		b.objects[key] = data
		return true
	}
	switch {
	case condition && b.refuses != 0:
		fail(b.refuses, "NotImplemented")
	case r.Method == http.MethodHead:
		data, there := b.objects[key]
		if !there {
			fail(http.StatusNotFound, "NoSuchKey")
			if key == b.rival {
				b.objects[key] = []byte("of another")
			}
			return
		}
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		w.Header().Set("Content-Length", fmt.Sprint(len(data)))
	case r.Method == http.MethodPost && q.Has("uploads"):
		if condition { // Amazon takes it for nothing here
			fail(http.StatusBadRequest, "InvalidRequest")
			return
		}
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case r.Method == http.MethodPut && q.Has("partNumber"):
		b.parts[q.Get("partNumber")] = body
		w.Header().Set("ETag", `"`+q.Get("partNumber")+`"`)
	case r.Method == http.MethodPost:
		var all struct{ Part []struct{ PartNumber string } }
		xml.Unmarshal(body, &all)
		var data []byte
		for _, p := range all.Part {
			data = append(data, b.parts[p.PartNumber]...)
		}
		if create(data) {
			b.parts = map[string][]byte{}
			fmt.Fprint(w, "<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>")
		}
	case r.Method == http.MethodPut:
		create(body)
	case r.Method == http.MethodDelete:
		b.parts = map[string][]byte{}
		w.WriteHeader(http.StatusNoContent)
	}
}

// unchunk takes the signatures out of a body that was signed in pieces.
func unchunk(body []byte) []byte {
	var out []byte
	for len(body) > 0 {
		head, rest, _ := bytes.Cut(body, []byte("\r\n"))
		var n int
		fmt.Sscanf(string(head), "%x;", &n)
		out = append(out, rest[:n]...)
		body = rest[min(n+2, len(rest)):]
	}
	return out
}

// serveBucket opens a store on a server of the test.
func serveBucket(t *testing.T, server http.Handler) *objects {
	t.Helper()
	testenv.IsolateAWS(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "drill")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "not-a-secret")
	s := httptest.NewServer(server)
	t.Cleanup(s.Close)
	store, err := OpenStore(nil, "s3://bucket?region=here&endpoint="+s.URL)
	testenv.Must(t, err)
	return store.files.(*objects)
}

// TestCreateObjects: an object is created with any server, and none is overwritten,
// also if another one is there since it was looked for.
func TestCreateObjects(t *testing.T) {
	small, large := bytes.Repeat([]byte("small "), 10), bytes.Repeat([]byte("large "), 3<<20)
	for name, refuses := range map[string]int{
		"knows the condition":       0,
		"refuses like Backblaze B2": http.StatusNotImplemented,
		"refuses like Alibaba OSS":  http.StatusBadRequest,
	} {
		for size, data := range map[string][]byte{"small": small, "large": large} {
			t.Run(name+", "+size, func(t *testing.T) {
				server := &objectStore{refuses: refuses, rival: "rival", objects: map[string][]byte{}, parts: map[string][]byte{}}
				store := serveBucket(t, server)
				file := testenv.TempFile(t, "file", data)
				if err := store.put(t.Context(), "new", file); err != nil {
					t.Fatal(err)
				}
				if !bytes.Equal(server.objects["new"], data) {
					t.Errorf("%d bytes arrived, of %d", len(server.objects["new"]), len(data))
				}
				server.objects["old"] = []byte("of another")
				for _, name := range []string{"old", server.rival} {
					if err := store.put(t.Context(), name, file); !errors.Is(err, fs.ErrExist) {
						t.Errorf("%s: got %v", name, err)
					}
					if got := string(server.objects[name]); got != "of another" {
						t.Errorf("%s: overwritten with %d bytes", name, len(got))
					}
				}
				if len(server.parts) > 0 {
					t.Errorf("%d parts are left", len(server.parts))
				}
			})
		}
	}
}
