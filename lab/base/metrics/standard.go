package metrics

import (
	"math"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// The metrics that other packages ask for by name. etcd has had all recorded ones since 3.4.
const (
	WALSync   = "etcd_disk_wal_fsync_duration_seconds"
	RoundTrip = "etcd_network_peer_round_trip_time_seconds"
	Memory    = "process_resident_memory_bytes"

	cpuSeconds = "process_cpu_seconds_total"
)

// Metric is one that is recorded.
type Metric struct {
	Name, Title string

	// It has moved if it has reached factor times its lowest value, plus margin.
	factor, margin float64
	// staysUp says that it doesn't fall when its cause has ended, so only a recent rise explains something.
	staysUp bool
}

// ListStandard returns the metrics that every run records.
func ListStandard() []Metric {
	return []Metric{
		{Name: WALSync, Title: "WAL fsync", factor: 2, margin: 0.01},
		{Name: "etcd_disk_backend_commit_duration_seconds", Title: "Backend commit", factor: 2, margin: 0.025},
		{Name: RoundTrip, Title: "Peer round trip", margin: 0.01}, // A short run has just one value of it.
		{Name: "etcd_server_proposals_pending", Title: "Pending proposals", factor: 2, margin: 10},
		{Name: "etcd_server_proposals_failed_total", Title: "Failed proposals", margin: 0.01},
		{Name: "etcd_mvcc_db_total_size_in_bytes", Title: "Database size", factor: 1.1, margin: 1 << 20, staysUp: true},
		{Name: Memory, Title: "Memory", factor: 1.1, margin: 32 << 20, staysUp: true},
		{Name: cpuSeconds, Title: "CPU", factor: 1.5, margin: 0.25},
	}
}

// FindUnit goes by a metric's name. It returns the symbol of a lab.Unit, and the factor that converts values to it.
func FindUnit(name string) (unit string, factor float64) {
	name, _, _ = strings.Cut(name, "{")
	switch {
	case strings.HasSuffix(name, "_count"), strings.HasSuffix(name, "_bucket"):
		return "n", 1
	case strings.Contains(name, "_milliseconds"):
		return "s", 0.001
	case strings.Contains(name, "_seconds"):
		return "s", 1
	case strings.Contains(name, "_bytes"):
		return "B", 1
	}
	return "n", 1
}

// Format writes a value of a metric for people.
func Format(name string, value float64) string {
	switch unit, factor := FindUnit(name); unit {
	case "s":
		return lab.FormatSeconds(value*factor, "")
	case "B":
		return lab.Bytes(value).Rounded()
	}
	return formatNumber(value)
}

func formatNumber(value float64) string {
	if math.Abs(value) >= 100 {
		return strconv.FormatFloat(value, 'f', 0, 64)
	}
	return strconv.FormatFloat(value, 'g', 3, 64)
}
