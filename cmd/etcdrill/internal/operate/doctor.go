package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/drivers/existing"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/kube/provision"
	"github.com/etcdrill/etcdrill/reports"
)

func (a commands) doctor() *cobra.Command {
	var fetch, pods bool
	var release, cluster string
	var releases []string
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Say what is wrong with a cluster, or with this machine",
		Long: `With --inventory, --statefulset, or --lab for a lab, doctor says what is wrong with a cluster and which commands help.
It works while etcd and the API are down, and changes nothing. The exit code is 1 if something must be done
now, and 4 if it could not tell. With --endpoints it checks only what the client port shows: commits, equal data,
alarms, quota use, known bugs and certificate expiry.

Otherwise it checks what this machine lacks for drills, and with --driver ssh what the hosts lack.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c, err := a.Endpoints(cmd.Context()); err != nil {
				return err
			} else if c != nil {
				return a.explainEndpoints(cmd.Context(), c)
			}
			if pods && !fetch {
				return exit.Usagef("--pods: expected with --fetch")
			}
			if release != "" && !pods {
				return exit.Usagef("--release: expected with --fetch --pods")
			}
			if cluster != "" {
				return a.explainCluster(cmd.Context(), cluster)
			}
			downloads := fetch || len(releases) > 0
			examinesHosts := a.asksAboutHosts(cmd) && !downloads
			if a.NamesStatefulSet() || examinesHosts {
				return a.explainCluster(cmd.Context(), "")
			}
			for _, name := range []string{"cacert", "cert", "key", "user", "password-file"} {
				if cmd.Flags().Changed(name) {
					return exit.Usagef("--%s: expected with --endpoints, --inventory or --statefulset", name)
				}
			}
			if len(releases) > 0 {
				if !fetch {
					return exit.Usagef("--etcd: expected with --fetch")
				}
				if err := a.fetchEtcd(cmd.Context(), releases); err != nil {
					return err
				}
			}
			if fetch && (pods || len(releases) == 0) {
				if err := a.fetchKubernetes(cmd.Context(), pods, release); err != nil {
					return err
				}
			}
			d, err := a.diagnose(cmd.Context())
			if err != nil {
				return err
			}
			return a.Print(d, func() { d.write(a.Out) })
		},
	}
	cmd.Flags().BoolVar(&fetch, "fetch", false, "download kube-apiserver and kubectl into your cache first; $ETCDRILL_KUBE_INDEX")
	cmd.Flags().BoolVar(&pods, "pods", false, "with --fetch: download all Kubernetes binaries, for labs that run Pods")
	cmd.Flags().StringVar(&release, "release", "", "with --pods: download this release, such as v1.36.5 (default: "+provision.TestedRelease+", which is tested)")
	cmd.Flags().StringSliceVar(&releases, "etcd", nil, "with --fetch: download these etcd `versions` instead, such as 3.5.12,3.6.17; $ETCDRILL_ETCD_MIRROR")
	cmd.Flags().StringVar(&cluster, "lab", "", "examine the lab of this `name`, or with --driver kind that kind cluster")
	cmd.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		if bare, ok := errors.AsType[*pflag.ValueRequiredError](err); ok && bare.GetSpecifiedName() == "lab" {
			return exit.Usagef("which cluster?").Advise("etcdrill doctor --lab NAME, or etcdrill doctor --inventory FILE")
		}
		return cli.WrongFlag(c, err)
	})
	cli.GroupFlag(cmd.Flags().Lookup("pods"), cli.KubeFlags)
	cli.GroupFlag(cmd.Flags().Lookup("release"), cli.KubeFlags)
	return cmd
}

// asksAboutHosts tells the question about a cluster from that whether hosts are fit for drills, which names a driver.
func (a commands) asksAboutHosts(cmd *cobra.Command) bool {
	return cmd.Flags().Changed("inventory") && !cmd.Flags().Changed("driver") && os.Getenv("ETCDRILL_DRIVER") == ""
}

// fetchEtcd puts releases of etcd into the cache, for the hosts of the driver.
func (a commands) fetchEtcd(ctx context.Context, releases []string) error {
	drv, err := a.Open()
	if err != nil {
		return err
	}
	finder, ok := drv.(lab.EtcdFinder)
	if !ok {
		return exit.Usagef("--etcd: --driver %s runs no other etcd", drv.Name())
	}
	for _, release := range releases {
		spec, err := finder.FindEtcd(ctx, lab.Spec{Etcd: release})
		if err != nil {
			return err
		}
		a.Say("etcd %s is in %s", release, spec.Etcd)
	}
	return nil
}

// fetchKubernetes downloads programs of Kubernetes, and shows how far it is. pods means
// all that a lab with Pods needs, of a release or the tested one.
func (a commands) fetchKubernetes(ctx context.Context, pods bool, release string) error {
	live := reports.Terminal(os.Stderr, os.Getenv).Live && !a.Quiet
	shown := int64(0)
	fetch, from := provision.Fetch, "ETCDRILL_KUBE_INDEX"
	if pods {
		from = "ETCDRILL_KUBE_MIRROR"
		fetch = func(ctx context.Context, mirror string, progress func(int64)) (string, error) {
			return provision.FetchRelease(ctx, mirror, release, progress)
		}
	}
	dir, err := fetch(ctx, os.Getenv(from), func(bytes int64) {
		if now := bytes >> 20; live && now > shown {
			shown = now
			fmt.Fprintf(cli.Verbatim(a.Err), "\rdownloading Kubernetes: %d MiB", now)
		}
	})
	if shown > 0 {
		fmt.Fprintln(a.Err)
	}
	if err != nil {
		return (&exit.Error{Code: exit.Trouble, Text: "Kubernetes could not be downloaded: " + err.Error(), Err: err}).Advise("fixtures/kube/build builds it from its Go modules")
	}
	a.Say("Kubernetes is in %s", dir)
	return nil
}

// machineState is what doctor finds.
type machineState struct {
	Environment  map[string]string         `json:"environment"`
	Driver       string                    `json:"driver"`
	Unusable     string                    `json:"unusable,omitempty"` // why the driver can do nothing here
	Capabilities map[lab.Capability]string `json:"capabilities"`       // "" = yes, else why not
	Links        string                    `json:"links"`              // what makes them
	DiskWrite    time.Duration             `json:"disk_write_ns"`      // of 4 KiB, synchronous
	DiskFree     uint64                    `json:"disk_free_bytes"`
	Warnings     []string                  `json:"warnings"`
	LeftOver     []string                  `json:"left_over"` // labs that gc removes
}

func (a commands) diagnose(ctx context.Context) (*machineState, error) {
	drv, err := a.Open()
	if err != nil {
		return nil, err
	}
	d := &machineState{Environment: cli.Environment(), Driver: drv.Name(), Capabilities: drv.Capabilities(ctx), Links: "found out when a lab is made, see its report", Warnings: []string{}, LeftOver: []string{}}
	d.Unusable = drills.Unusable(d.Capabilities)
	if l, ok := drv.(linksBy); ok {
		d.Links = l.LinksBy(ctx)
	}
	if d.DiskWrite, d.DiskFree, err = measureDisk(); err != nil {
		return nil, fmt.Errorf("disk: %w", err)
	}
	if w, ok := drv.(interface {
		Warnings(context.Context) ([]string, error)
	}); ok && d.Unusable == "" {
		warnings, err := w.Warnings(ctx)
		d.Warnings = append(d.Warnings, warnings...)
		if err != nil {
			d.Warnings = append(d.Warnings, err.Error())
		}
	}
	if existing.IsOnThisMachine() {
		d.Warnings = append(d.Warnings, "no cluster was checked; "+recoverHere)
	}
	left, err := drv.ListLabs(ctx)
	for _, l := range left {
		if !l.Keep && !l.Owned {
			d.LeftOver = append(d.LeftOver, l.ID)
		}
	}
	return d, err
}

func (d *machineState) write(w io.Writer) {
	for _, k := range []string{"etcdrill", "os", "kernel", "cpus"} {
		fmt.Fprintf(w, "%-9s %s\n", k, d.Environment[k])
	}
	fmt.Fprintf(w, "driver %s\n", d.Driver)
	if d.Unusable != "" {
		fmt.Fprintf(w, "  cannot be used here: %s\n", d.Unusable)
	} else {
		for _, c := range slices.Sorted(maps.Keys(d.Capabilities)) {
			if why := d.Capabilities[c]; why != "" {
				fmt.Fprintf(w, "  no   %-10s %s\n", c, why)
			} else {
				fmt.Fprintf(w, "  yes  %s\n", c)
			}
		}
	}
	fmt.Fprintf(w, "links     %s\n", d.Links)
	fmt.Fprintf(w, "disk      a synchronous 4 KiB write takes %s here; %d MiB free\n", d.DiskWrite.Round(10*time.Microsecond), d.DiskFree>>20)
	if d.DiskWrite > 20*time.Millisecond {
		fmt.Fprintln(w, "          that is slow: elections and latencies measured here say more about the disk than about etcd")
	}
	for _, text := range d.Warnings {
		fmt.Fprintf(w, "warning   %s\n", text)
	}
	for _, id := range d.LeftOver {
		fmt.Fprintf(w, "left over %s: `etcdrill gc` removes it\n", id)
	}
}

// linksBy is a driver that knows before there is a lab what will make its
// links, as in lab.Cluster.
type linksBy interface {
	LinksBy(context.Context) string
}

// measureDisk measures the median of some synchronous writes where labs would live.
func measureDisk() (time.Duration, uint64, error) {
	dir, err := os.MkdirTemp("", "etcdrill-doctor-")
	if err != nil {
		return 0, 0, err
	}
	defer os.RemoveAll(dir)
	f, err := os.OpenFile(filepath.Join(dir, "sync"), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return 0, 0, err
	}
	defer f.Close()
	var took []time.Duration
	for range 21 {
		start := time.Now()
		_, err := f.Write(make([]byte, 4096))
		if err := cmp.Or(err, f.Sync()); err != nil { // On macOS, O_SYNC is much cheaper than this sync, which is etcd's.
			return 0, 0, err
		}
		took = append(took, time.Since(start))
	}
	slices.Sort(took)
	bytes, err := lab.ReadFreeSpace(dir)
	return took[len(took)/2], uint64(bytes), err
}
