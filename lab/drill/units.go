package drill

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// writtenBits matches 100Mbit, 100 Mbit/s, 100mbps and 100Mb/s. A capital B before ps or /s means bytes, and 1Mb is a size.
var writtenBits = regexp.MustCompile(`^([0-9.,]+)[\s\pZ]*([kKmMgG]?)((?i:bits?(?:/s|/sec|ps)?)|b(?i:ps|/s|/sec))$`)

var perSecond = regexp.MustCompile(`(?i:/s|/sec)$|ps$`)

func parseBandwidth(text string) (lab.Bandwidth, error) {
	wrong := fmt.Errorf("%q: expected a bandwidth such as 100Mbit/s, or bytes such as 512KiB/s", text)
	m := writtenBits.FindStringSubmatch(text)
	if m == nil {
		size, err := parseBytes(perSecond.ReplaceAllString(text, ""))
		if err != nil {
			return 0, wrong
		}
		return lab.Bandwidth(size), nil
	}
	if err := checkNumber(m[1]); err != nil {
		return 0, err
	}
	n, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		return 0, wrong
	}
	factors := map[string]float64{"": 1, "k": 1e3, "m": 1e6, "g": 1e9}
	return lab.Bandwidth(math.Round(n * factors[strings.ToLower(m[2])] / 8)), nil
}

var writtenCores = regexp.MustCompile(`^([0-9.]+)[\s\pZ]*(%|m|)$`)

func parseCores(text string) (lab.Cores, error) {
	if m := writtenCores.FindStringSubmatch(text); m != nil {
		parts := map[string]float64{"": 1, "%": 100, "m": 1000}
		if n, err := strconv.ParseFloat(m[1], 64); err == nil {
			return lab.Cores(n / parts[m[2]]), nil
		}
	}
	return 0, fmt.Errorf("%q: expected a share of one core, such as 10%%, 100m or 0.1", text)
}
