package etcd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

const logWithPassword = `{"level":"warn","msg":"unrecognized","environment-variable":"ETCD_ROOT_PASSWORD=% \"} %"}` + "\r\n" +
	"unrecognized environment variable ETCD_ROOT_PASSWORD=%%%%%%%%%%%%\n"

func TestNoTailOfALogHasAPassword(t *testing.T) {
	read := func(n int) ([]byte, error) { return []byte(logWithPassword[max(0, len(logWithPassword)-n):]), nil }
	for n := 1; n <= len(logWithPassword); n++ {
		tail, err := etcd.ReadLogTail(n, read)
		if err != nil || len(tail) == 0 || len(tail) > n || strings.Contains(string(tail), "%") {
			t.Fatalf("the last %d bytes: %q, %v", n, tail, err)
		}
	}
}

func TestNoQuotedLineHasAPassword(t *testing.T) {
	messages, _ := etcd.FindLastRun(logWithPassword)
	quoted := fmt.Sprint(messages, etcd.FindTellingLines(logWithPassword))
	if strings.Contains(quoted, "%") || !strings.Contains(quoted, "warn: unrecognized: ETCD_ROOT_PASSWORD=HIDDEN") {
		t.Error(quoted)
	}
}
