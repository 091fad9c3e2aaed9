package drill

import (
	"testing"
	"time"
)

func TestDurationsMayHaveDays(t *testing.T) {
	for text, hours := range map[string]time.Duration{
		"1d": 24, "2 Days": 48, "1.5d": 36, "1d12h": 36, "1d 2h": 26, "60 min": 1,
		"d": 0, "-1d": 0, "1d-2h": 0, "1d2": 0, "1dd": 0, "300000d": 0, "100000d2000000h": 0,
	} {
		if got, err := ParseDuration(text); got != hours*time.Hour || (err != nil) != (hours == 0) {
			t.Errorf("%q is %s: %v", text, got, err)
		}
	}
}
