package found

import (
	"strings"
	"testing"
)

const (
	editedUnit   = "/etc/systemd/system/etcd.service"
	editedEnv    = "/etc/etcd.env"
	editedScript = "/opt/start-etcd"
	editedConfig = "/etc/etcd.yml"
)

func newStartFiles(unit string, more ...StartFile) StartFiles {
	return StartFiles{dir: "/", Files: append([]StartFile{{Path: editedUnit, Text: "[Service]\n" + unit}}, more...)}
}

func withVariables(text string) StartFiles {
	return newStartFiles("ExecStart=/bin/etcd $OPTS\n", StartFile{Path: editedEnv, Kind: EnvironmentFile, Text: text})
}

func withScript(text string, more ...StartFile) StartFiles {
	return newStartFiles("ExecStart="+editedScript+"\n", append(more, StartFile{Path: editedScript, Kind: StartScript, Text: text})...)
}

func withConfig(text string) StartFiles {
	return newStartFiles("ExecStart=/bin/etcd --config-file "+editedConfig+"\n", StartFile{Path: editedConfig, Kind: ConfigFile, Text: text})
}

func TestASettingIsChangedWhereItIsKept(t *testing.T) {
	const quota, force = "quota-backend-bytes=9", "force-new-cluster="
	for name, test := range map[string]struct {
		files     StartFiles
		set, want string
	}{
		"a variable keeps its quotes, and comments stay": {
			files: withVariables("#ETCD_QUOTA_BACKEND_BYTES=1\nETCD_QUOTA_BACKEND_BYTES=\"2\"\nX=y\n"), set: quota,
			want: "#ETCD_QUOTA_BACKEND_BYTES=1\nETCD_QUOTA_BACKEND_BYTES=\"9\"\nX=y\n"},
		"a new variable": {files: withVariables("ETCD_NAME=a"), set: quota, want: "ETCD_NAME=a\nETCD_QUOTA_BACKEND_BYTES=9\n"},
		"all assignments go": {
			files: withVariables("ETCD_FORCE_NEW_CLUSTER=1\nETCD_NAME=a\nETCD_FORCE_NEW_CLUSTER=true\n"), set: force, want: "ETCD_NAME=a\n"},
		"a flag in a variable": {files: withVariables("OPTS=\"--name a --force-new-cluster\"\n"), set: force, want: "OPTS=\"--name a\"\n"},
		"a flag whose value is a variable": {
			files: newStartFiles("Environment=\"SIZE=2\"\nExecStart=/bin/etcd --quota-backend-bytes ${SIZE}\n"), set: quota,
			want: "[Service]\nEnvironment=\"SIZE=9\"\nExecStart=/bin/etcd --quota-backend-bytes ${SIZE}\n"},
		"a flag is not one with a longer name": {
			files: newStartFiles("ExecStart=/bin/etcd --initial-cluster a=x --initial-cluster-state=new\n"), set: "initial-cluster=b=y",
			want: "[Service]\nExecStart=/bin/etcd --initial-cluster b=y --initial-cluster-state=new\n"},
		"a new flag gets its own line": {
			files: newStartFiles("ExecStart=/bin/etcd \\\n  --name=a\nUser=etcd\n"), set: quota,
			want: "[Service]\nExecStart=/bin/etcd \\\n  --name=a \\\n  --quota-backend-bytes=9\nUser=etcd\n"},
		"the last flag takes its backslash along": {
			files: newStartFiles("ExecStart=/bin/etcd --name a \\\n  --force-new-cluster\nUser=etcd\n"), set: force,
			want: "[Service]\nExecStart=/bin/etcd --name a\nUser=etcd\n"},
		"no empty Environment line resets the others": {
			files: newStartFiles("Environment=ETCD_NAME=a\nEnvironment=\"ETCD_FORCE_NEW_CLUSTER=true\"\nExecStart=/bin/etcd\n"), set: force,
			want: "[Service]\nEnvironment=ETCD_NAME=a\nExecStart=/bin/etcd\n"},
		"a unit with variables gets another": {
			files: newStartFiles("Environment=ETCD_NAME=%H\nExecStart=/bin/etcd\n"), set: quota,
			want: "[Service]\nEnvironment=ETCD_QUOTA_BACKEND_BYTES=9\nEnvironment=ETCD_NAME=%H\nExecStart=/bin/etcd\n"},
		"the drop-in that counts": {
			files: newStartFiles("ExecStart=/bin/etcd --name a --max-wals 5\n",
				StartFile{Path: "/zz-site.conf", Text: "[Service]\nExecStart=\nExecStart=/bin/etcd --name a\n"}), set: "max-wals=7",
			want: "[Service]\nExecStart=\nExecStart=/bin/etcd --name a --max-wals=7\n"},
		"a script": {
			files: withScript("#!/bin/sh\nexec etcd --name a --quota-backend-bytes 2 >log\n"), set: quota,
			want: "#!/bin/sh\nexec etcd --name a --quota-backend-bytes 9 >log\n"},
		"a file that a script reads": {
			files: withScript("#!/bin/sh\n. /env\nexec etcd\n", StartFile{Path: "/env", Kind: SourcedFile, Text: "export ETCD_NAME=a\n"}),
			set:   quota, want: "export ETCD_NAME=a\nexport ETCD_QUOTA_BACKEND_BYTES=9\n"},
		"a configuration file": {
			files: withConfig("# ours\nquota-backend-bytes: 2 # small\n\n# next\nname: a\n"), set: quota,
			want: "# ours\nquota-backend-bytes: 9 # small\n\n# next\nname: a\n"},
		"a section": {
			files: withConfig("peer-transport-security:\n    # why\n    cert-file: /a\nname: a\n"),
			set:   "peer-transport-security/key-file=/k",
			want:  "peer-transport-security:\n    # why\n    cert-file: /a\n    key-file: \"/k\"\nname: a\n"},
		"a list": {files: withConfig("log-outputs:\n- stderr\nname: a\n"), set: "log-outputs=", want: "name: a\n"},
		"JSON":   {files: withConfig(`{"name":"a"}`), set: quota, want: "{\n  \"name\": \"a\",\n  \"quota-backend-bytes\": 9\n}\n"},
	} {
		key, value, _ := strings.Cut(test.set, "=")
		edited, err := test.files.With(map[string]string{key: value})
		if changed := edited.ListChanged(test.files); err != nil || len(changed) != 1 || changed[0].Text != test.want {
			t.Errorf("%s: got %+v, %v, want %q", name, changed, err, test.want)
		}
	}
}

func TestAnEditThatMightNotCountIsRefused(t *testing.T) {
	generated := withVariables("ETCD_NAME=a\n")
	generated.Files[1].IsFixed = true
	for name, test := range map[string]struct {
		files StartFiles
		value string
	}{
		"a generated file":          {files: generated, value: "b"},
		"another program":           {files: newStartFiles("ExecStart=/opt/launcher --name a\n"), value: "b"},
		"a value that begins lines": {files: withVariables("ETCD_DATA_DIR=/d\nETCD_NAME=a\n"), value: "b\nX=y"},
		"a value with a command":    {files: withScript("#!/bin/sh\netcd --data-dir /d --name a\n"), value: "$(reboot)"},
		"a side effect":             {files: withVariables("ETCD_NAME=a\n"), value: "b"}, // The default data-dir has the name.
	} {
		if edited, err := test.files.With(map[string]string{"name": test.value}); err == nil {
			t.Errorf("%s: got %+v", name, edited.Files)
		}
	}
}

func TestOnlyAUnitThatNothingStartsIsMissingAfterABoot(t *testing.T) {
	for name, test := range map[string]struct {
		unit SystemdUnit
		want Boot
	}{
		"enabled":           {unit: SystemdUnit{"UnitFileState": "enabled"}},
		"disabled":          {unit: SystemdUnit{"UnitFileState": "disabled"}, want: NotEnabled},
		"until the boot":    {unit: SystemdUnit{"UnitFileState": "enabled-runtime", "WantedBy": "multi-user.target"}, want: NotEnabled},
		"without [Install]": {unit: SystemdUnit{"UnitFileState": "static"}, want: NoInstall},
		"wanted by another": {unit: SystemdUnit{"UnitFileState": "static", "RequiredBy": "patroni.service"}},
		"of a lab":          {unit: SystemdUnit{"UnitFileState": "static", "Id": "etcdrill-a-etcd.service"}},
		"no unit":           {},
	} {
		if got := test.unit.CheckBoot(); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
