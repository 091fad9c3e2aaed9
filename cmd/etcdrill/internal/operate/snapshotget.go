package operate

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
)

func (a commands) snapshotGet() *cobra.Command {
	l := &rehearsal.Lookup{Copy: true, Foreign: true, OpenDriver: a.OpenNewBesideInventory}
	cmd := &cobra.Command{
		Use:   "get NAME|FILE KEY|KIND/NAME",
		Short: "Print a value, or a Kubernetes object as YAML",
		Long: `get prints the value of a key byte for byte, or a Kubernetes object as YAML. A FILE needs no lab.

Built-in objects are stored as protobuf, so a throwaway API server decodes them. That takes some seconds, and needs the
binary that "etcdrill doctor --fetch" downloads.`,
		Args: cobra.ExactArgs(2),
	}
	name := cli.LabFlag(cmd)
	cmd.Flags().StringVarP(&l.Namespace, "namespace", "n", "", "namespace of the object (default: any)")
	cmd.Flags().StringVar(&l.Store, "store", "", backup.StoreDoc)
	cmd.Flags().StringVar(&l.Identity, "identity", "", cli.IdentityDoc)
	cmd.Flags().StringVar(&l.EncryptionConfig, "encryption-config", "", "decrypt the object with this EncryptionConfiguration `file`")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		e, done, err := a.snapshotEnv(cmd.Context(), *name, l.Store, false, args[:1])
		if err != nil {
			return err
		}
		l.Snapshot, l.Name = args[0], args[1]
		found, err := l.Do(cmd.Context(), e)
		text := found.Value
		if err == nil && found.Object != nil {
			text, err = yaml.JSONToYAML(found.Object)
		} else if cli.ForChild(a.Out) != os.Stdout || cli.ReachesTerminal(a.Out) {
			text = []byte(lab.Printable(string(text)) + "\n")
		}
		if err := errors.Join(err, done()); err != nil {
			return cli.Judged("snapshot get", err)
		}
		return a.Print(found, func() { fmt.Fprintf(cli.ForData(a.Out), "%s", text) })
	}
	return cmd
}
