package quorum

import (
	"context"

	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// checkStarts refuses to start a majority only if too few of its members can start. A quorum doesn't wait for the others.
func checkStarts(ctx context.Context, reader *survey.Reader, d plan.Majority) error {
	demands := decide.Demands{}
	for _, node := range d.Nodes {
		if !node.Ran {
			demands[reader.Records.Find(node.Name)] = survey.Demand{}
		}
	}
	lacks, err := decide.ListLacks(ctx, reader, demands)
	if err != nil {
		return err
	}

	unable := map[string]bool{}
	for _, lack := range lacks.Certain() {
		if _, isStarted := demands[reader.Records.Find(lack.Host)]; isStarted {
			unable[lack.Host] = true
		}
	}
	able := len(d.Nodes) - len(d.Blank) - len(unable)
	if len(unable) > 0 && able < len(d.First) {
		return decide.RefuseLacks(reader, lacks)
	}
	for _, lack := range lacks {
		reader.Env().Note("", "%s", lack.What)
	}
	return nil
}
