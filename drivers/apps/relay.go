package apps

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"
)

// relay carries one connection between an application and a member: gRPC, or the JSON of etcd's gateway.
type relay struct {
	urls    map[string]string // the application's endpoints, by the names of the members
	member  string
	traffic *traffic
	methods sync.Map // of the gRPC streams whose answers matter, by stream id
}

// run returns when either side has ended. Each TLS configuration may be nil.
func (r *relay) run(app, member net.Conn, towardsApp, towardsMember *tls.Config) {
	rawApp := app
	rawMember := member
	end := func() {
		_ = rawApp.Close()
		_ = rawMember.Close()
	}
	defer end()
	greet := func(protocols []string) (string, error) {
		if towardsMember == nil {
			return "", nil
		}
		towardsMember.NextProtos = protocols
		secure := tls.Client(rawMember, towardsMember)
		member = secure
		err := secure.Handshake()
		return secure.ConnectionState().NegotiatedProtocol, err
	}
	if towardsApp != nil {
		// The member shakes hands first: it chooses the protocol, and if it hangs, so does the application.
		app = tls.Server(app, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			chosen, err := greet(hello.SupportedProtos)
			config := towardsApp.Clone()
			config.NextProtos = strings.Fields(chosen)
			return config, err
		}})
	}

	requests := bufio.NewReader(app)
	first, err := requests.Peek(3)
	isHTTP2 := string(first) == http2.ClientPreface[:3]
	if err == nil && towardsApp == nil {
		protocol := "http/1.1"
		if isHTTP2 {
			protocol = "h2"
		}
		_, err = greet([]string{protocol})
	}

	if err != nil {
		return
	}
	forth := r.copyRequests
	back := r.copyResponses
	if isHTTP2 {
		forth = r.copyCalls
		back = r.copyAnswers
	}
	go func() { defer end(); _ = forth(member, requests) }()
	_ = back(app, bufio.NewReader(member)) // the other side learns of it as the end of its connection
}

// copyCalls copies HTTP/2 frames to the member, and notes what each stream is for before the member can answer.
func (r *relay) copyCalls(to io.Writer, from *bufio.Reader) error {
	if _, err := io.CopyN(to, from, int64(len(http2.ClientPreface))); err != nil {
		return err
	}
	var raw bytes.Buffer
	frames := http2.NewFramer(nil, io.TeeReader(from, &raw))
	frames.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	for {
		frame, err := frames.ReadFrame()
		if err != nil && !errors.As(err, new(http2.StreamError)) { // the member refuses such a stream itself
			return err
		}
		if h, ok := frame.(*http2.MetaHeadersFrame); ok && h != nil {
			switch method := h.PseudoValue("path"); {
			case method == pb.Watch_Watch_FullMethodName, strings.HasSuffix(method, "/watch"):
				r.traffic.noteWatch(r.member)
				r.methods.Store(h.StreamID, method)
			case method == pb.Cluster_MemberList_FullMethodName, strings.HasPrefix(method, "/etcdserverpb.Lease/"),
				strings.Contains(method, "/lease/"), strings.HasSuffix(method, "/member/list"):
				r.methods.Store(h.StreamID, method)
			}
		}
		if _, err := raw.WriteTo(to); err != nil {
			return err
		}
	}
}

// copyAnswers copies HTTP/2 frames to the application.
func (r *relay) copyAnswers(to io.Writer, from *bufio.Reader) error {
	var raw bytes.Buffer
	frames := http2.NewFramer(&raw, io.TeeReader(from, &raw))
	for {
		frame, err := frames.ReadFrame()
		if err != nil {
			return err
		}
		id := frame.Header().StreamID
		method, matters := r.methods.Load(id)
		if data, ok := frame.(*http2.DataFrame); ok && matters {
			if changed := r.readAnswer(method.(string), data.Data()); changed != nil {
				raw.Reset()
				if err := frames.WriteData(id, data.StreamEnded(), changed); err != nil {
					return err
				}
			}
		}
		if matters && frame.Header().Flags.Has(http2.FlagDataEndStream) {
			r.methods.Delete(id)
		}
		if _, err := raw.WriteTo(to); err != nil {
			return err
		}
	}
}

// readAnswer reads a frame that has one whole gRPC message, as etcd sends small ones. It returns nil if it may stay as it is.
func (r *relay) readAnswer(method string, frame []byte) []byte {
	const prefix = 5 // whether it is compressed, and its length
	if !strings.HasPrefix(method, "/etcdserverpb.") {
		r.readJSON(frame) // HTTP/2 has said its length already, so a member list stays, and a cut finds the bypass
		return nil
	}

	if len(frame) < prefix || frame[0] != 0 || int(binary.BigEndian.Uint32(frame[1:])) != len(frame)-prefix {
		return nil
	}
	var lease pb.LeaseKeepAliveResponse // that of a grant has the same fields
	var list pb.MemberListResponse
	switch method {
	case pb.Lease_LeaseGrant_FullMethodName, pb.Lease_LeaseKeepAlive_FullMethodName:
		if proto.Unmarshal(frame[prefix:], &lease) == nil {
			r.traffic.noteLease(lease.ID, lease.TTL)
		}
	case pb.Watch_Watch_FullMethodName:
		var watch pb.WatchResponse
		if proto.Unmarshal(frame[prefix:], &watch) == nil {
			r.traffic.noteWatchAnswer(watch.Created, watch.CompactRevision > 0)
		}
	case pb.Cluster_MemberList_FullMethodName:
		if proto.Unmarshal(frame[prefix:], &list) != nil {
			return nil
		}
		for _, m := range list.Members {
			if url := r.urls[m.Name]; url != "" {
				m.ClientURLs = []string{url}
			}
		}
		if message, err := proto.Marshal(&list); err == nil {
			return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
		}
	}
	return nil
}

// copyRequests copies HTTP/1 requests to the member. It refuses those of web pages, which could otherwise write
// through a plain endpoint.
func (r *relay) copyRequests(to io.Writer, from *bufio.Reader) error {
	buf := make([]byte, 32<<10)
	for {
		n, err := from.Read(buf)
		if bytes.Contains(buf[:n], []byte("\r\nOrigin: ")) {
			return errors.New("a request from a browser")
		}
		if bytes.Contains(buf[:n], []byte("/watch HTTP/1.")) {
			r.traffic.noteWatch(r.member)
		}
		if _, werr := to.Write(buf[:n]); err != nil || werr != nil {
			return errors.Join(err, werr)
		}
	}
}

var contentLength = regexp.MustCompile(`(?i)\r\ncontent-length: *(\d+)`)

// copyResponses copies HTTP/1 responses to the application. Chunks keep their bounds, because some clients take each
// for one event of a watch.
func (r *relay) copyResponses(to io.Writer, from *bufio.Reader) error {
	for {
		header, err := readToBlankLine(from)
		if err != nil {
			return err
		}
		length := contentLength.FindStringSubmatch(header)
		switch {
		case length != nil:
			var body []byte
			if body, err = readBody(from, length[1], 10); err == nil {
				body = r.readJSON(body)
				_, err = fmt.Fprintf(to, "%s%s", strings.Replace(header, length[0], fmt.Sprintf("\r\nContent-Length: %d", len(body)), 1), body)
			}
		case strings.Contains(strings.ToLower(header), "\r\ntransfer-encoding: chunked"):
			if _, err = io.WriteString(to, header); err == nil {
				err = r.copyChunks(to, from)
			}
		case strings.HasPrefix(header, "HTTP/1.1 100"), strings.HasPrefix(header, "HTTP/1.1 204"):
			_, err = io.WriteString(to, header)
		default: // a WebSocket, or a body that ends with the connection
			_, err = io.Copy(to, io.MultiReader(strings.NewReader(header), from))
			return err
		}
		if err != nil {
			return err
		}
	}
}

func (r *relay) copyChunks(to io.Writer, from *bufio.Reader) error {
	for {
		size, err := from.ReadString('\n')
		if err != nil {
			return err
		}
		chunk, err := readBody(from, strings.TrimSpace(size), 16)
		if err != nil {
			return err
		}
		trailer, err := readToBlankLine(from) // after all but the last chunk, only that line
		if err != nil {
			return err
		}
		chunk = r.readJSON(chunk)
		if _, err := fmt.Fprintf(to, "%x\r\n%s%s", len(chunk), chunk, trailer); err != nil || len(chunk) == 0 {
			return err
		}
	}
}

func readToBlankLine(from *bufio.Reader) (string, error) {
	var all strings.Builder
	for {
		line, err := from.ReadString('\n')
		all.WriteString(line)
		if err != nil || line == "\r\n" {
			return all.String(), err
		}
	}
}

func readBody(from io.Reader, size string, base int) ([]byte, error) {
	n, err := strconv.ParseUint(size, base, 31)
	if err != nil {
		return nil, err
	}
	var body bytes.Buffer
	_, err = io.CopyN(&body, from, int64(n))
	return body.Bytes(), err
}

// leaseJSON ends the answers to a grant and to a renewal. Keys and values are base64, so they can't look like it.
var leaseJSON = regexp.MustCompile(`"ID": ?"(-?\d+)", ?"TTL": ?"(\d+)"\}`)

// readJSON notes the lease in an answer of the gateway, and returns the answer with the application's own endpoints.
func (r *relay) readJSON(answer []byte) []byte {
	r.traffic.noteWatchAnswer(bytes.Contains(answer, []byte(`"created":`)), bytes.Contains(answer, []byte(`"compact_revision":`)))
	if m := leaseJSON.FindSubmatch(answer); m != nil {
		id, _ := strconv.ParseInt(string(m[1]), 10, 64)
		ttl, _ := strconv.ParseInt(string(m[2]), 10, 64)
		r.traffic.noteLease(id, ttl)
	}

	var list map[string]any
	if !bytes.Contains(answer, []byte(`"clientURLs"`)) || json.Unmarshal(answer, &list) != nil {
		return answer
	}

	members, _ := list["members"].([]any)
	for _, entry := range members {
		m, _ := entry.(map[string]any)
		if name, _ := m["name"].(string); r.urls[name] != "" {
			m["clientURLs"] = []string{r.urls[name]}
		}
	}

	if changed, err := json.Marshal(list); err == nil {
		return changed
	}
	return answer
}
