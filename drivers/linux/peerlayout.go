package linux

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// peerLayout is a copy of a member's unit and files for a spare host, so that the owner's runbooks work there too.
type peerLayout struct {
	files []found.StartFile // with the new member's settings; the unit comes first
	needs found.UnitNeeds
	// origins maps each path on the spare host to that on the peer's host whose owner and mode it gets.
	origins map[string]string
}

// nameSpare follows the naming of the members. taken has the names that are in use.
func (r *Record) nameSpare(host string, taken []string) string {
	var peers []settings.Names
	for _, n := range r.Nodes[:r.Spec.Members] {
		peers = append(peers, r.findNames(n))
		for _, listed := range n.Found.server.Members {
			taken = append(taken, listed.Name)
		}
	}
	return settings.NameLikePeers(peers, taken, host)
}

func (r *Record) findNames(n Node) settings.Names {
	names := settings.Names{Member: n.Found.Name}
	if at := slices.IndexFunc(r.seen, func(h found.Host) bool { return h.Name == n.Name }); at >= 0 {
		names.Host = r.seen[at].NodeName
	}
	return names
}

// errOwnLayout says that a copy of the peer's unit might not run on the spare host. That then gets supervisor.InstalledUnit.
var errOwnLayout = errors.New("it gets etcdrill's own unit and paths")

// planLayout gives a spare host the layout of the first member. addr is the address that it advertises.
func (r *Record) planLayout(ctx context.Context, peerHost, h lab.Host, n *Node, names settings.Names, addr string) error {
	peer := r.Nodes[0]
	unit := peer.Units[lab.ProgramEtcd]
	if !peer.Found.EditsFiles || unit != n.Units[lab.ProgramEtcd] {
		return nil
	}
	peers, err := found.ReadUnitFiles(ctx, peerHost, unit, peer.Found.Command)
	if err != nil {
		return fmt.Errorf("%s: %w", peer.Name, err)
	}
	start, err := settings.LikePeer(peer.Found.Start, r.findNames(peer), names, addr)
	if err != nil {
		return err
	}
	if !start.HasIssuablePairs() {
		return fmt.Errorf("%w, because the peer has one certificate for two CA files", errOwnLayout)
	}
	if n.Found.Routed {
		start = start.ListenAt(addr, n.Addr)
	}
	files, start, err := copyUnitFiles(peers.WithoutHiding(), start, unit)
	if err != nil {
		return fmt.Errorf("%w, because %w", errOwnLayout, err)
	}

	binary := cmp.Or(peers.Program(), peer.Found.Binary)
	layout := &peerLayout{needs: files.ListNeeds(), origins: map[string]string{binary: binary}}
	if layout.needs.Dir != "/" {
		layout.origins[layout.needs.Dir] = layout.needs.Dir
	}
	for _, file := range peer.Found.ListPaths() {
		if file != peer.Found.Config {
			layout.origins[settings.RenameIn(file, r.findNames(peer), names)] = file
		}
	}
	for i, file := range files.Files {
		origin := file.Path
		if i == 0 {
			file.Path = path.Join(supervisor.UnitDir, unit)
		}
		file.Text = pointToolsAt(file.Text, peer.Addr, addr)
		layout.files = append(layout.files, file)
		layout.origins[file.Path] = origin
	}
	if err := layout.check(ctx, h, binary, start.DataDir, peer.Found.User); err != nil {
		return err
	}

	f := n.Found
	f.Start, f.Command, f.WALDir = start, binary, start.All["wal-dir"]
	f.EditsFiles, f.layout = true, layout
	return nil
}

// copyUnitFiles gives the files of a peer the settings of a new member. The result names its configuration file, if it has one.
func copyUnitFiles(peers found.StartFiles, start settings.Start, unit string) (found.StartFiles, settings.Start, error) {
	peers.Files = slices.DeleteFunc(peers.Files, func(file found.StartFile) bool {
		isForAllUnits := strings.HasSuffix(path.Dir(file.Path), ".d") && path.Base(path.Dir(file.Path)) != unit+".d"
		return file.Kind == found.UnitFile && (isForAllUnits || strings.HasPrefix(file.Path, supervisor.DropInDir))
	})
	present, err := peers.Evaluate()
	if err != nil {
		return peers, start, fmt.Errorf("the peer's unit can't be followed: %w", err)
	}
	if present.All["listen-client-urls"] == "" {
		return peers, start, errors.New("the peer's unit doesn't show its settings")
	}
	peers.Files = slices.DeleteFunc(peers.Files, func(file found.StartFile) bool {
		return file.Kind == found.ConfigFile && file.Path != present.Config
	})
	for i, file := range peers.Files {
		if file.IsFixed {
			return peers, start, fmt.Errorf("the peer's %s is read-only, generated or a template", file.Path)
		}
		peers.Files[i].Text = installedLine.ReplaceAllString(file.Text, "")
	}

	changes := settings.ListChanges(present.All, start.All)
	maps.DeleteFunc(changes, func(key, _ string) bool { return key == "initial-cluster" || key == "initial-cluster-token" })
	edited, err := peers.With(changes)
	start.Config = present.Config
	return edited, start, err
}

var (
	installedLine = regexp.MustCompile(`(?m)^` + settings.InstalledMark + `.*\n`)
	oneEndpoint   = regexp.MustCompile(`(?m)ETCDCTL_ENDPOINTS?=[^,\n]*$`)
)

// pointToolsAt keeps a runbook on the new host from acting on the peer's member.
func pointToolsAt(text, from, to string) string {
	return oneEndpoint.ReplaceAllStringFunc(text, func(line string) string { return strings.Replace(line, "//"+from+":", "//"+to+":", 1) })
}

// checkLayoutScript prints why a spare host can't get the layout.
//
//go:embed checklayout.sh
var checkLayoutScript string

func (p *peerLayout) check(ctx context.Context, h lab.Host, binary, dataDir, user string) error {
	taken := []string{binary, path.Join(dataDir, "member")}
	for _, file := range p.files {
		taken = append(taken, file.Path)
	}
	group := p.needs.Group
	if group == user { // It is created with the user.
		group = ""
	}
	script := hostfs.Define(map[string]string{"INSTALLED_MARK": settings.InstalledMark, "UNIT_FILE": p.files[0].Path, "GROUP": group,
		"PROGRAMS": strings.Join(p.needs.Programs, " "), "UNITS": strings.Join(p.needs.Units, " ")})
	why, err := found.ReadOutput(ctx, h, script+checkLayoutScript, taken...)
	if err == nil && why != "" {
		err = fmt.Errorf("%w, because %s", errOwnLayout, strings.TrimSpace(why))
	}
	return err
}

// ownersScript copies owners and modes from one host to another. See there.
//
//go:embed owners.sh
var ownersScript string

// installLikePeer is installEtcd for a host with a peerLayout. The unit isn't enabled until its member starts.
func (l *linuxLab) installLikePeer(ctx context.Context, h lab.Host, n Node, binary string, putCertificates func() error) error {
	f := n.Found
	var pairs []string
	for _, file := range slices.Sorted(maps.Keys(f.layout.origins)) {
		pairs = append(pairs, f.layout.origins[file], file)
	}
	owners, err := found.ReadOutput(ctx, l.raw[0], ownersScript, append([]string{"list"}, pairs...)...)
	if err != nil {
		return fmt.Errorf("%s: %w", l.record.Nodes[0].Name, err)
	}
	applyOwners := func(step string) error {
		command := hostfs.ReadAndChange(ownersScript, step, f.User, f.DataDir)
		command.Stdin = strings.NewReader(owners)
		_, err := h.Run(ctx, command)
		return hostfs.WithoutScript(err, command)
	}

	created := append([]string{f.Command}, settings.ListSecretFiles(f.Start)...)
	for _, file := range f.layout.files[1:] {
		created = append(created, file.Path)
	}
	marks, err := listMarks(ctx, h, f.layout.files[0].Path, created)
	if err != nil {
		return err
	}
	// The unit comes first, because it says what is to be removed.
	if err := lab.WriteFile(ctx, h, f.layout.files[0].Path, 0o600, []byte(marks+f.layout.files[0].Text)); err != nil {
		return err
	}
	if err := applyOwners("directories"); err != nil {
		return err
	}
	for _, file := range f.layout.files[1:] {
		if err := lab.WriteFile(ctx, h, file.Path, 0o600, []byte(file.Text)); err != nil {
			return err
		}
	}
	if err := errors.Join(lab.UploadFile(ctx, h, f.Command, 0o755, binary), putCertificates()); err != nil {
		return err
	}
	if err := applyOwners("files"); err != nil {
		return err
	}

	// Only a member has its configuration file. Keys are private, even if those of the peer are not.
	const finish = `ln -sfn -- "$1" "$2" && { [ -z "$3" ] || move "$3" "$4"; } && systemctl daemon-reload || exit
shift 4; for key; do [ -z "$key" ] || chmod 600 -- "$key" || exit; done`
	args := []string{f.Command, path.Join(n.bin(), "etcd"), f.Config, path.Join(n.Dir, supervisor.ConfigTemplate)}
	keys := append(settings.ListCommonFiles(f.All), f.Key, f.All["peer-transport-security/key-file"])
	return supervisor.RunScript(ctx, h, finish, append(args, keys...)...)
}

// listMarks returns a line with settings.InstalledMark for each of the files that etcdrill creates, or has created for this unit.
func listMarks(ctx context.Context, h lab.Host, unitFile string, files []string) (string, error) {
	const script = `mark=$1 unit=$2; shift 2
for file; do if ! exists "$file" || grep -qsxF -- "$mark$file" "$unit"; then printf '%s\n' "$mark$file"; fi; done`
	return found.ReadOutput(ctx, h, script, append([]string{settings.InstalledMark, unitFile}, files...)...)
}

// copyTools gives a spare host the etcdctl and etcdutl of the first member, at the same paths. They go with its unit.
func (l *linuxLab) copyTools(ctx context.Context, h lab.Host, n Node) error {
	// $PATH would lead to the lab's own tools.
	const find = `for tool in etcdctl etcdutl; do
	for dir in /usr/local/bin /usr/bin /opt/bin "$1" "$2"; do [ ! -x "$dir/$tool" ] || { echo "$dir/$tool" && break; }; done
done`
	peer := l.record.Nodes[0].Found
	besideEtcd := path.Dir(cmp.Or(peer.Command, supervisor.InstalledBinary))
	printed, err := found.ReadOutput(ctx, l.raw[0], find, besideEtcd, path.Dir("/"+peer.Binary))
	if err != nil {
		return err
	}
	unitFile := path.Join(supervisor.UnitDir, n.Units[lab.ProgramEtcd])
	marks, err := listMarks(ctx, h, unitFile, strings.Fields(printed))
	if err != nil || marks == "" {
		return err
	}
	const prepend = `unit=$(cat -- "$1") && printf '%s%s\n' "$2" "$unit" | rewrite - "$1" && systemctl daemon-reload`
	if err := supervisor.RunScript(ctx, h, prepend, unitFile, marks); err != nil {
		return err
	}
	for mark := range strings.Lines(marks) {
		tool := strings.TrimSpace(strings.TrimPrefix(mark, settings.InstalledMark))
		data, err := lab.ReadFile(ctx, l.raw[0], tool)
		if err == nil {
			err = lab.WriteFile(ctx, h, tool, 0o755, data)
		}
		if err != nil {
			return fmt.Errorf("copying %s to %s: %w", tool, n.Name, err)
		}
	}
	return nil
}
