// Package witness checks the figures in reports against an independent observer, and has only tests.
//
// A seed draws a short drill, which the binary in ETCDRILL_BINARY runs. Meanwhile a plain etcd client writes to the lab.
// What it saw, and what etcd logged, must agree with report.json within the tolerances of docs/numbers.md.
// The package imports nothing of etcdrill.
//
//	make test-witness SEEDS=101-160
//
// Another test compares the recorded fsync time with a real Prometheus:
//
//	ETCDRILL_BINARY=$PWD/bin/etcdrill ETCDRILL_PROMETHEUS=prometheus go test -v ./lab/judge/witness -run Prometheus
package witness
