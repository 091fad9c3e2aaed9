package found

import (
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
)

func TestASettingIsLocatedInEachFileThatHasIt(t *testing.T) {
	for _, c := range []struct{ unit, variables, config, want string }{
		{unit: "# --enable-v2\nExecStart=etcd --enable-v2v3", variables: `ETCD_ENABLE_V2="true"`, want: "ETCD_ENABLE_V2 in " + envFile},
		{unit: "etcd --enable-v2", variables: "ETCD_ENABLE_V2=1", want: "--enable-v2 in " + unitFile + " and ETCD_ENABLE_V2 in " + envFile},
		{variables: "ETCD_ENABLE_V2=true", config: "/etc/etcd.yml", want: "enable-v2 in /etc/etcd.yml"},
		{variables: "#ETCD_ENABLE_V2=true", want: "enable-v2 in etcd.service"},
	} {
		s := &Server{unit: SystemdUnit{"FragmentPath": unitFile, "EnvironmentFiles": envFile}}
		s.Supervision.Definition = "etcd.service"
		s.Settings.Config = c.config
		h := &ruletest.Host{Files: map[string]string{unitFile: c.unit, envFile: c.variables}}
		if got := s.LocateSetting(t.Context(), h, "enable-v2"); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
