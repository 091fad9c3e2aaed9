package lab

import (
	"fmt"
	"math"
)

// Bandwidth is a number of bytes per second. It is written as 100Mbit/s or as a size.
type Bandwidth int64

// String uses bits where that gives a round number.
func (b Bandwidth) String() string {
	switch bits := int64(b) * 8; {
	case bits%1e9 == 0:
		return fmt.Sprintf("%dGbit/s", bits/1e9)
	case bits%1e6 == 0:
		return fmt.Sprintf("%dMbit/s", bits/1e6)
	case bits%1e3 == 0:
		return fmt.Sprintf("%dkbit/s", bits/1e3)
	}
	return Bytes(b).String() + "/s"
}

// Cores is an amount of CPU. A tenth of a core is written as 10%, 100m or 0.1.
type Cores float64

func (c Cores) String() string { return fmt.Sprintf("%g%%", math.Round(float64(c)*1000)/10) }
