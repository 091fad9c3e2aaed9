package drill

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// ParseQuantity reads a value in the unit that has this lab.Unit.Symbol. It returns seconds, bytes, a share from 0 to 1, or a number.
func ParseQuantity(text, unit string) (float64, error) {
	switch unit {
	case "s":
		d, err := ParseDuration(text)
		return d.Seconds(), err
	case "B":
		size, err := parseBytes(text)
		return float64(size), err
	case "%":
		return parseFailedShare(text)
	case "/s":
		rate, err := parseRate(text)
		return float64(rate), err
	}
	return parseFinite(text)
}

func parseFinite(text string) (float64, error) {
	if err := checkNumber(text); err != nil {
		return 0, err
	}
	v, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0, fmt.Errorf("%q: expected a number", text)
	}
	return v, nil
}

// parseFailedShare reads 1% or 0.01. It refuses a bare 1 or more, which may be meant as a count.
func parseFailedShare(text string) (float64, error) {
	digits, isPercent := strings.CutSuffix(text, "%")
	v, err := parseFinite(strings.TrimSpace(digits))
	switch {
	case err != nil || v < 0:
	case isPercent && v <= 100:
		return v / 100, nil
	case v < 1:
		return v, nil
	}
	return 0, fmt.Errorf("%q: expected a percentage from 0%% to 100%%, such as 0.5%%", text)
}
