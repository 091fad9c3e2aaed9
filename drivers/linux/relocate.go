package linux

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
)

// relocate changes the URLs of members wherever the lab has them, see lab.Cluster. Otherwise a later operation, or a
// backup, would bring the old ones back.
func (l *linuxLab) relocate(change func(url string) string) error {
	for i, n := range l.record.Nodes {
		l.record.Nodes[i].Listed = change(n.Listed)
		f := n.Found
		if f == nil {
			continue
		}
		f.ClientURL, f.LocalURL, f.PeerURL = change(f.ClientURL), change(f.LocalURL), change(f.PeerURL)
		f.Address = change(f.Address)
		for key, value := range f.All {
			f.All[key] = change(value)
		}
		for k, url := range f.MetricsURLs {
			f.MetricsURLs[k] = change(url)
		}
	}
	if err := l.record.Write(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), l.Spec.Long(agentPatience))
	defer cancel()
	return lab.Each(l.record.Nodes, func(i int, n Node) error {
		if n.Found == nil || n.Found.Spare {
			return nil
		}
		return l.relocateAgent(ctx, l.raw[i], n, change)
	})
}

// relocateAgent changes the settings with which an agent has found its member. The lab's copy of those of a unit must
// change with them: if they differ, the agent edits the owner's files.
func (l *linuxLab) relocateAgent(ctx context.Context, h lab.Host, n Node, change func(string) string) error {
	if n.Found.Config == "" && (n.Units[lab.ProgramEtcd] != "" || n.Found.Restriction.NoReconfigure) {
		text, err := lab.ReadFile(ctx, h, n.config())
		if err == nil {
			err = lab.WriteFile(ctx, h, n.config(), 0o600, []byte(change(string(text))))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	var config agentConfig
	data, err := lab.ReadFile(ctx, h, n.agent())
	if err := cmp.Or(err, json.Unmarshal(data, &config)); err != nil {
		return err
	}
	config.Nodes = l.record.Nodes
	if data, err = json.Marshal(config); err != nil {
		return err
	}
	if err := lab.WriteFile(ctx, h, n.agent(), 0o600, data); err != nil {
		return err
	}
	restart := &hostfs.Batch{}
	restart.Add("systemctl", "restart", agentUnit(l.ID))
	return l.startAgent(ctx, h, n, restart)
}
