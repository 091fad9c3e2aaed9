package gameday

import (
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

func TestOnlyWeakerSettingsAreAMistake(t *testing.T) {
	start := func(flags string) settings.Start {
		s, err := settings.ParseStart(strings.Fields("etcd --listen-client-urls https://10.0.0.1:2379 --listen-peer-urls https://10.0.0.1:2380 "+
			"--client-cert-auth --peer-trusted-ca-file ca "+flags), nil, "/", nil)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	for flags, isWeaker := range map[string]bool{
		"--quota-backend-bytes 9 --initial-cluster-token new":              false,
		"--peer-client-cert-auth":                                          false,
		"--discovery-password secret":                                      false,
		"--client-cert-auth=False":                                         true,
		"--peer-trusted-ca-file=":                                          true,
		"--listen-peer-urls http://10.0.0.1:2380":                          true,
		"--listen-client-urls https://10.0.0.1:2379,http://127.0.0.1:2379": true,
		"--listen-client-http-urls http://0.0.0.0:2382":                    true,
	} {
		for host, changes := range map[string]int{"old": 1, "new": 0} {
			var a lab.Acceptance
			compareSettings(memberSettings{"old": start("")}, memberSettings{host: start(flags)}, &a)
			if (len(a.Mistakes) > 0) != isWeaker || len(a.Changes) != changes || strings.Contains(fmt.Sprint(a.Changes), "secret") {
				t.Errorf("%s on the %s host: %v, %v", flags, host, a.Mistakes, a.Changes)
			}
		}
	}
}

func TestChangedUsersAndRolesAreListed(t *testing.T) {
	reads := &authpb.Role{KeyPermission: []*authpb.Permission{{Key: []byte("a/"), RangeEnd: []byte("a0")}}}
	before := datadir.Users{Enabled: true, RolesByName: map[string]*authpb.Role{"app": reads, "same": reads},
		ByName: map[string]*authpb.User{"app": {Roles: []string{"app"}}, "ci": {Password: []byte("1")}, "same": {}}}
	after := datadir.Users{RolesByName: map[string]*authpb.Role{"app": {}, "same": reads},
		ByName: map[string]*authpb.User{"ci": {Password: []byte("2")}, "same": {}}}

	var a lab.Acceptance
	compareUsers(before, after, &a)
	const want = "[{authentication  on off []} {user app role app  []} {user ci no role no role, another password hash []} " +
		"{role app read prefix a/ no permission []}]"
	if got := fmt.Sprint(a.Changes); got != want || len(a.Mistakes) != 1 {
		t.Errorf("%s\n%v", got, a.Mistakes)
	}
}
