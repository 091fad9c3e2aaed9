package drills

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"strings"

	embedded "go.etcd.io/etcd/api/v3/version"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/reports/results"
)

// listJobs returns the runs of this shard, round by round. In each round the variants of a drill follow each other with one
// seed, and in one shard, so that a busy minute or a slow machine hits all of them alike.
func (r *runCommand) listJobs(chosen []*chosenDrill) ([]Job, error) {
	shard := results.Shard{Number: 1, Count: 1}
	labels := map[string]string{}
	if r.cmd.Flags().Changed("shard") {
		var err error
		if shard, err = results.ParseShard(r.shard); err != nil {
			return nil, exit.Usagef("--shard %s", err)
		}
		labels[results.KeyShard] = shard.String()
	}
	isOneRun := len(chosen) == 1 && len(chosen[0].variants) == 1 && r.times == 1
	if r.shard != "" || !isOneRun {
		labels[results.KeySelection] = r.digestSelection(chosen)
	}

	var work []Job
	for round := range r.times {
		for i, c := range chosen {
			if shard.Has(i*r.times + round) {
				work = append(work, r.listRound(c, round, labels)...)
			}
		}
	}
	if len(work) == 0 {
		return nil, exit.Usagef("--shard %s has nothing to run: the selection only fills %s", shard, lab.Counted(len(chosen)*r.times, "shard"))
	}
	return work, nil
}

func (r *runCommand) listRound(c *chosenDrill, round int, labels map[string]string) []Job {
	seed := cli.AnySeed()
	if r.cmd.Flags().Changed("seed") {
		seed = r.seed + uint64(round)
	}

	var work []Job
	for i, v := range c.variants {
		job := Job{Drill: v.Drill, Seed: seed, number: round, driver: v.Driver, labels: maps.Clone(labels)}
		var files []string
		if c.isOnDisk() {
			files = []string{c.file}
			job.labels[results.KeyFile] = locateInRepository(c.file)
		}
		if v.Label != "" {
			job.labels[results.KeyVariant] = v.Label
			job.labels[results.KeyVariantNumber] = strconv.Itoa(i + 1)
		}
		job.Repeat = append(RepeatCommand(r.cmd, files, v.Drill, seed), v.Flags...)
		work = append(work, job)
	}
	return work
}

// digestSelection is the same in all shards of one selection, wherever their files are. Shards that ran different etcd versions
// are different selections.
func (r *runCommand) digestSelection(chosen []*chosenDrill) string {
	var b strings.Builder
	fmt.Fprintln(&b, r.times, r.slow, cmp.Or(r.etcd, embedded.Version), r.choice.set, r.cmd.Flag("like").Value)
	for _, c := range chosen {
		fmt.Fprintln(&b, lab.DecodeText(c.text))
		for _, v := range c.variants {
			fmt.Fprintln(&b, v.Label, cmp.Or(v.Driver, r.Driver))
		}
	}
	return results.Digest(b.String())
}

// listDistinct returns the first job of each drill and variant.
func listDistinct(work []Job) []Job {
	var distinct []Job
	isListed := map[*lab.Drill]bool{}
	for _, j := range work {
		if !isListed[j.Drill] {
			isListed[j.Drill] = true
			distinct = append(distinct, j)
		}
	}
	return distinct
}

func listDrills(work []Job) []*lab.Drill {
	var drills []*lab.Drill
	for _, j := range listDistinct(work) {
		drills = append(drills, j.Drill)
	}
	return drills
}

// onDriver returns the commands for another driver. An empty name keeps that of --driver.
func (a commands) onDriver(name string) commands {
	if name == "" {
		return a
	}
	app := *a.App
	app.Driver = name
	return commands{&app}
}

// openDrivers opens each driver that the jobs name, before any of them runs.
func (a commands) openDrivers(work []Job, open func(commands, []*lab.Drill) (lab.Driver, error)) (map[string]lab.Driver, error) {
	opened := map[string]lab.Driver{}
	for _, j := range work {
		if opened[j.driver] != nil {
			continue
		}
		drv, err := open(a.onDriver(j.driver), listDrills(work))
		if err != nil {
			return nil, err
		}
		opened[j.driver] = drv
	}
	return opened, nil
}
