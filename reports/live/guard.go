package live

import (
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/reports"
)

// hostNames are the names by which this server may be asked for.
func hostNames(ip net.IP) []string {
	names := []string{"localhost", "127.0.0.1", "::1"}
	if ip.IsLoopback() {
		return names
	}
	if !ip.IsUnspecified() {
		return append(names, ip.String())
	}
	if name, err := os.Hostname(); err == nil {
		names = append(names, strings.ToLower(name), strings.ToLower(name)+".local")
	}
	addresses, _ := net.InterfaceAddrs()
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok {
			names = append(names, n.IP.String())
		}
	}
	return names
}

// guard refuses requests that no page of this server makes, and tells browsers what pages may do.
func (s *Site) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := (&url.URL{Host: r.Host}).Hostname()
		if !slices.Contains(s.hosts, strings.ToLower(host)) {
			http.Error(w, fmt.Sprintf("%q is not a name of this server. Open the address that etcdrill printed.", host), http.StatusMisdirectedRequest)
			return
		}
		origin, site := r.Header.Get("Origin"), r.Header.Get("Sec-Fetch-Site")
		if origin != "" && origin != "http://"+r.Host || site != "" && site != "same-origin" && (site != "none" && !isVisit(r)) {
			http.Error(w, "This request came from another page. Open the address that etcdrill printed.", http.StatusForbidden)
			return
		}
		h := w.Header()
		h.Set("Content-Security-Policy", s.csp)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}

// isVisit tells whether a browser opens a page here because of a link. It shows nothing without the
// cookie, which it does not send then.
func isVisit(r *http.Request) bool {
	return r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Mode") == "navigate" && r.Header.Get("Sec-Fetch-Dest") == "document"
}

// IsSecret compares without telling how much is right.
func IsSecret(given, secret string) bool {
	return subtle.ConstantTimeCompare([]byte(given), []byte(secret)) == 1
}

// ReadBearer returns the token that a request has in its header.
func ReadBearer(r *http.Request) string {
	token, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	return token
}

// HasToken tells whether a request has the token that allows everything.
func (s *Site) HasToken(r *http.Request) bool { return IsSecret(ReadBearer(r), s.token) }

// Rights say who may do what on a page.
type Rights struct {
	See    func(*http.Request) bool
	Change func(*http.Request) bool // nil: the page is only for watching
}

// seeing is for what shows something.
func (may Rights) seeing(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !may.See(r) {
			http.Error(w, "Open the address that etcdrill printed.", http.StatusUnauthorized)
			return
		}
		next(w, r)
	}
}

// changing is for what changes something.
func (may Rights) changing(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if may.Change == nil || !may.Change(r) {
			http.Error(w, "This tab is view-only. Open the address that etcdrill printed.", http.StatusForbidden)
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxBody)
		next(w, r)
	}
}

// maxBody is more than any page sends.
const maxBody = 64 << 10

// Door is the way to the pages below a path, for browsers that open an address with a token.
type Door struct {
	site   *Site
	path   string
	token  string // behind the # of the address
	cookie string // allows to see the pages
}

// NewDoor returns a door with a token of its own, which allows to see what is behind it.
func (s *Site) NewDoor(path string) *Door {
	return &Door{site: s, path: path, token: rand.Text(), cookie: rand.Text()}
}

// OwnerDoor returns a door for the token that allows everything.
func (s *Site) OwnerDoor(path string) *Door {
	return &Door{site: s, path: path, token: s.token, cookie: rand.Text()}
}

// URL is the address to open, with the token.
func (d *Door) URL() string { return d.site.Address() + d.path + "enter#" + d.token }

// cookieName is another one for each port, since browsers send cookies to all ports of a host.
func (d *Door) cookieName() string {
	return strings.TrimSuffix(fmt.Sprintf("etcdrill-%d-%s", d.site.port, strings.Trim(d.path, "/")), "-")
}

// MaySee tells whether a request has come through the door.
func (d *Door) MaySee(r *http.Request) bool {
	cookie, err := r.Cookie(d.cookieName())
	return IsSecret(ReadBearer(r), d.token) || err == nil && IsSecret(cookie.Value, d.cookie)
}

// Handle serves pages behind the door.
func (d *Door) Handle(mux *http.ServeMux, pages http.Handler) {
	mux.HandleFunc("GET "+d.path+"enter", func(w http.ResponseWriter, r *http.Request) { WritePage(w, reports.WriteEntry) })
	mux.HandleFunc("POST "+d.path+"enter", func(w http.ResponseWriter, r *http.Request) {
		if !IsSecret(ReadBearer(r), d.token) {
			http.Error(w, "This address is from an earlier start.", http.StatusForbidden)
			return
		}
		http.SetCookie(w, &http.Cookie{Name: d.cookieName(), Value: d.cookie, Path: d.path, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	})
	mux.HandleFunc("GET "+d.path+"{$}", func(w http.ResponseWriter, r *http.Request) {
		if !d.MaySee(r) {
			http.Redirect(w, r, d.path+"enter", http.StatusSeeOther)
			return
		}
		http.StripPrefix(strings.TrimSuffix(d.path, "/"), pages).ServeHTTP(w, r)
	})
	mux.Handle(d.path, http.StripPrefix(strings.TrimSuffix(d.path, "/"), pages))
}
