package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/client"

	"github.com/etcdrill/etcdrill/drivers/containers"
	"github.com/etcdrill/etcdrill/drivers/docker"
	"github.com/etcdrill/etcdrill/drivers/existing"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/supervisor/platforms"
)

// findCompose returns nil unless the hosts stand for a cluster in the containers of the current Docker context.
func (a *App) findCompose(ctx context.Context, hosts *existing.Site, access lab.Adopt) (Site, error) {
	if !hosts.MayMeanContainers(ctx) {
		return nil, nil
	}
	engine, err := reachEngine(ctx)
	if err != nil {
		a.Say("not looking for containers: %s", err)
		return nil, ctx.Err()
	}
	say := func(text string) { a.Say("%s", lab.Printable(text)) }
	cluster, err := platforms.OpenCompose(ctx, platforms.Compose{Engine: engine, Unit: access.Unit, ToolImage: a.flag(toolImageFlag), Say: say,
		Flags: []string{"--inventory", hosts.Bare().Spec.Target().Direct.Inventory}})
	if cluster == nil || err != nil {
		return nil, err
	}

	if what := a.findNeedForHosts(); what != "" {
		if cluster.FitsHost() {
			return nil, nil
		}
		refusal := exit.Usagef("%s doesn't work on %s: it needs a host for each member", what, cluster.Describe().Title)
		return nil, refusal.Advise("`etcdrill help containers` lists the commands that do")
	}

	access.Unit = "" // Each container has one etcd.
	site, err := containers.Find(ctx, cluster, a.newSiteOptions(access, say))
	if err != nil || existing.WasOpened(site.Bare().Dir) {
		return nil, err
	}
	a.Interrupts.Set(Temporary)
	a.Existing.closePlatform = cluster.Close
	return site, nil
}

func reachEngine(ctx context.Context) (*client.Client, error) {
	engine, err := docker.NewClient()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	_, err = engine.Ping(ctx, client.PingOptions{})
	return engine, err
}

// findNeedForHosts names the part of the command line that doesn't work through a platform. It is empty if there is none.
func (a *App) findNeedForHosts() string {
	switch {
	case a.Command.Flags().Lookup(statefulSetFlag) == nil:
		return CommandName(a.Command)
	case a.hasTyped("rehearse"):
		return "--rehearse"
	case strings.HasPrefix(a.flag("store"), "ssh://"):
		return "a store on a host"
	case strings.Trim(a.flag("member"), "[]") == ssh.Localhost, slices.Contains(a.Existing.Named, ssh.Localhost):
		return "the member name " + ssh.Localhost
	}
	return ""
}
