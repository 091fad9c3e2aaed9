package drill

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// ParseYesNo reads what people write for true and false.
func ParseYesNo(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "yes", "on":
		return true, nil
	case "no", "off":
		return false, nil
	}
	yes, err := strconv.ParseBool(strings.ToLower(text))
	if err != nil {
		return false, fmt.Errorf("%q: expected true or false", text)
	}
	return yes, nil
}

var (
	writtenTime = regexp.MustCompile(`(?i)^([0-9]+(?:\.[0-9]+)?)[\s\pZ]*(ms|msecs?|milliseconds?|s|secs?|seconds?|m|mins?|minutes?|h|hours?)$`)
	writtenDays = regexp.MustCompile(`(?i)^([0-9]{1,5}(?:\.[0-9]+)?)[\s\pZ]*(?:days?|d)[\s\pZ]*([0-9].*)?$`)
	writtenRate = regexp.MustCompile(`(?i)^([^/\s\pZ]+)[\s\pZ]*(/[\s\pZ]*(s|secs?|seconds?))?$`)
	// thousands may be a number with separators between its thousands, or one with three decimals.
	thousands = regexp.MustCompile(`^[1-9][0-9]{0,2}([.,][0-9]{3})+$`)
)

// ParseDuration reads a time such as 5s, 300 ms, 1m30s or 2d. A day has 24 hours.
func ParseDuration(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if m := writtenTime.FindStringSubmatch(text); err != nil && m != nil {
		unit := strings.ToLower(m[2])
		if unit = unit[:1]; strings.HasPrefix(strings.ToLower(m[2]), "ms") || strings.HasPrefix(strings.ToLower(m[2]), "milli") {
			unit = "ms"
		}
		d, err = time.ParseDuration(m[1] + unit)
	}
	if m := writtenDays.FindStringSubmatch(text); m != nil {
		days, _ := strconv.ParseFloat(m[1], 64) // the pattern has checked it
		d, err = time.ParseDuration(fmt.Sprintf("%fh%s", 24*days, m[2]))
	}
	if err != nil || d < 0 {
		return 0, fmt.Errorf("%q: expected a duration such as 5s or 300ms", text)
	}
	return d, nil
}

// checkNumber refuses numbers that some people read as thousands, and others as decimals.
func checkNumber(text string) error {
	if !thousands.MatchString(text) {
		return nil
	}
	whole := strings.NewReplacer(".", "", ",", "").Replace(text)
	if strings.ContainsAny(text[:len(text)-4], ".,") {
		return fmt.Errorf("%q: write %s", text, whole)
	}
	decimal := strings.TrimRight(strings.Replace(text, ",", ".", 1), "0")
	return fmt.Errorf("%q can mean %s or %s: write one of them", text, strings.TrimSuffix(decimal, "."), whole)
}

func parseRate(text string) (lab.Rate, error) {
	m := writtenRate.FindStringSubmatch(text)
	if m == nil {
		return 0, fmt.Errorf("%q: expected a rate such as 200/s", text)
	}
	if err := checkNumber(m[1]); err != nil {
		return 0, err
	}
	r, err := strconv.ParseFloat(m[1], 64)
	if err != nil || !(r >= 0) {
		return 0, fmt.Errorf("%q: expected a rate such as 200/s", text)
	}
	return lab.Rate(r), nil
}

func parseBytes(text string) (lab.Bytes, error) {
	if err := checkNumber(text); err != nil {
		return 0, err
	}
	units := []struct {
		name string
		n    float64
	}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"GB", 1e9}, {"MB", 1e6}, {"kB", 1e3}, {"B", 1},
		{"Gi", 1 << 30}, {"Mi", 1 << 20}, {"Ki", 1 << 10}, // These are how Kubernetes writes them.
		{"", 1}}
	for _, u := range units {
		at := len(text) - len(u.name)
		if at < 0 || !strings.EqualFold(text[at:], u.name) {
			continue
		}
		n, err := strconv.ParseFloat(strings.TrimSpace(text[:at]), 64)
		if err == nil && n >= 0 {
			return lab.Bytes(n * u.n), nil
		}
		break
	}
	return 0, fmt.Errorf("%q: expected a size such as 16MiB or 1000", text)
}
