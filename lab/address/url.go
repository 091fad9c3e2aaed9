package address

import (
	"net"
	"net/url"
)

func ParseURL(raw string) *url.URL {
	u, err := url.Parse(raw)
	if err != nil {
		return &url.URL{}
	}
	return u
}

// IsLocalURL tells whether only processes of the same host can use a URL: it has a loopback address,
// or stands for all addresses.
func IsLocalURL(raw string) bool {
	host := ParseURL(raw).Hostname()
	ip := net.ParseIP(host)
	return host == "" || host == "localhost" || ip != nil && (ip.IsLoopback() || ip.IsUnspecified())
}
