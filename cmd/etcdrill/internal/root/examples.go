package root

import (
	"strings"

	"github.com/spf13/cobra"
)

// examples are what the help of a command shows first, by its path.
var examples = map[string]string{
	"run": `etcdrill run leader-kill
etcdrill run my.yaml --set SIZE=1KiB --keep on-failure
etcdrill run leader-kill --like snapshot.db --like etcd.yaml
etcdrill run --tag quorum --parallel 4
etcdrill run drills/ --shard 2/5
etcdrill run my.yaml --vary members=3,5 --times 20
etcdrill run leader-kill --live
etcdrill run leader-kill --etcd 3.5.12
etcdrill run leader-kill --driver docker -o json`,
	"test": `etcdrill test --probe http://127.0.0.1:8080/health -- ./my-service
etcdrill test --follows color=http://127.0.0.1:8080/color -- ./my-service
etcdrill test --instances 2 --leader 'http://127.0.0.1:${app.port}/leader' \
  -- ./my-service --port '${app.port}'`,
	"gameday": `etcdrill gameday total-loss --inventory staging.yaml -- ./restore.sh
etcdrill gameday total-loss --inventory staging.yaml --alerts http://prom:9090
etcdrill gameday --inventory staging.yaml --surprise
etcdrill gameday total-loss
etcdrill gameday damaged-files --kubeadm`,
	"with": `etcdrill with -- pytest
etcdrill with --members 5 --etcd 3.5.12 -- go test ./...`,
	"class": `etcdrill class
etcdrill class --listen 0.0.0.0`,
	"class join": `etcdrill class join 192.168.1.5:8379`,
	"list": `etcdrill list
etcdrill list quorum
etcdrill list split brain
etcdrill list drills/
etcdrill list --all
etcdrill list existing
etcdrill list steps`,
	"show":     `etcdrill show leader-kill > my.yaml`,
	"plan":     `etcdrill plan leader-kill`,
	"validate": `etcdrill validate my.yaml`,
	"report": `etcdrill report etcdrill-runs/latest
etcdrill report shard-1/ shard-2/ --out merged
etcdrill report today/ --baseline last-week/`,
	"hunt": `etcdrill hunt --for 30m
etcdrill hunt --etcd 3.6.16 --for 8h
etcdrill hunt --on kubernetes --context lab --workers 9 --store s3://hunts`,
	"rehearse": `etcdrill rehearse /var/backups/etcd.db
etcdrill rehearse /var/backups/etcd --max-age 26h --history tests
etcdrill rehearse /var/backups/etcd --endpoints etcd1:2379
etcdrill rehearse s3://backups/prod --members 1 --metrics etcdrill.prom`,
	"salvage": `etcdrill salvage /var/lib/etcd --save salvaged.db
etcdrill salvage m1.tar.gz m2.tar.gz last-night.db --save salvaged.db
etcdrill salvage /var/lib/etcd last-night.db --until 8111 --save before.db`,
	"up": `etcdrill up
etcdrill up --members 5 --spares 2
etcdrill up --etcd 3.5.12
etcdrill up --control-planes 1
etcdrill up --like snapshot.db --like etcd.yaml
etcdrill up copy --like prod`,
	"down": `etcdrill down
etcdrill down --all`,
	"status": `etcdrill status
etcdrill status --inventory hosts.yaml -o json`,
	"live": `etcdrill live
etcdrill live --load`,
	"exec": `etcdrill exec m1 -- etcdctl member list`,
	"menu": `etcdrill menu
etcdrill menu --plain`,
	"logs": `etcdrill logs m1`,
	"shell": `etcdrill shell
etcdrill shell prod`,
	"env": `eval "$(etcdrill env)"
etcdctl member list`,
	"do": `etcdrill do put color blue
etcdrill do stop m2`,
	"break": `etcdrill break crash leader
etcdrill break cut m1 --as no-network
etcdrill heal no-network`,
	"check": `etcdrill check writes --accepted --within 10s
etcdrill check members --healthy 3`,
	"heal": `etcdrill heal crash
etcdrill heal --all`,
	"snapshot": `etcdrill snapshot save --label before
etcdrill snapshot diff before live`,
	"backup": `etcdrill backup save --label monday
etcdrill backup diff monday live
etcdrill backup restore monday --force`,
	"restore": `etcdrill restore before --dry-run
etcdrill restore /var/backups/etcd.db --inventory hosts.yaml
etcdrill restore ./etcd.db --statefulset milvus/my-etcd
etcdrill restore latest --store s3://backups --force --inventory hosts.yaml
etcdrill restore --until "10m ago" --force --inventory hosts.yaml`,
	"restore-prefix": `etcdrill restore-prefix --snapshot before --prefix /shop/ --dry-run`,
	"revert": `etcdrill revert --prefix /shop/ --to 8111 --dry-run
etcdrill revert -n shop --to "10m ago" --lose-writes --inventory hosts.yaml`,
	"undelete": `etcdrill undelete --prefix /shop/ --dry-run
etcdrill undelete --namespace shop --inventory hosts.yaml --snapshot ./etcd.db
etcdrill undelete deployment/web -n shop --hosts root@cp1,root@cp2,root@cp3`,
	"history": `etcdrill history --namespace shop --inventory hosts.yaml
etcdrill history --prefix /shop/ --deleted --max 0
etcdrill history ./copy-of-data-dir ./last-night.db --since "2h ago"`,
	"switch": `etcdrill switch m4,m5,m6 --dry-run
etcdrill switch etcd4,etcd5,etcd6 --inventory hosts.yaml`,
	"upgrade": `etcdrill upgrade --to 3.6.17 --dry-run
etcdrill upgrade --to 3.6.17`,
	"upgrade-kubernetes": `etcdrill upgrade-kubernetes --dry-run
etcdrill upgrade-kubernetes --to-dir ./kubernetes-v1.37.1`,
	"rotate": `etcdrill rotate --ca`,
	"gc": `etcdrill gc --dry-run
etcdrill gc --driver docker`,
	"doctor": `etcdrill doctor --inventory hosts.yaml
etcdrill doctor --driver kind --lab kind
etcdrill doctor --driver docker
etcdrill doctor --fetch --etcd 3.5.12,3.6.17`,
	"known-bugs": `etcdrill known-bugs --etcd 3.5.12`,
	"host": `etcdrill host list --inventory hosts.yaml
etcdrill host mark rack1 rack2 --inventory hosts.yaml`,
	"vm": `etcdrill vm up 3 --inventory hosts.yaml
etcdrill run leader-kill --driver ssh --inventory hosts.yaml
etcdrill vm down`,
	"schema": `etcdrill schema > drill.schema.json`,

	"snapshot save": `etcdrill snapshot save --label before
etcdrill snapshot save --inventory hosts.yaml --store /var/backups/etcd
etcdrill snapshot save --endpoints etcd:2379 --store s3://backups --daily 30`,
	"snapshot verify": `etcdrill snapshot verify before --boot`,
	"snapshot get": `etcdrill snapshot get ./etcd.db /shop/orders/17
etcdrill snapshot get ./etcd.db deployment/web -n shop`,
	"snapshot list":   `etcdrill snapshot list --store /var/backups/etcd`,
	"snapshot show":   `etcdrill snapshot show latest`,
	"snapshot diff":   `etcdrill snapshot diff before live`,
	"snapshot export": `etcdrill snapshot export before before.db`,
	"snapshot import": `etcdrill snapshot import before.tar`,
	"snapshot delete": `etcdrill snapshot delete before`,
	"snapshot prune":  `etcdrill snapshot prune --keep 7 --dry-run`,

	"backup save":   `etcdrill backup save --label monday`,
	"backup list":   `etcdrill backup list`,
	"backup show":   `etcdrill backup show monday`,
	"backup diff":   `etcdrill backup diff monday live`,
	"backup export": `etcdrill backup export monday monday.tar.zst --compress`,
	"backup import": `etcdrill backup import monday.tar.zst`,
	"backup restore": `etcdrill backup restore monday --dry-run
etcdrill backup restore latest --store /backups --identity key.txt --on a,b,c`,
	"backup delete": `etcdrill backup delete monday`,
	"backup prune":  `etcdrill backup prune --keep 7 --dry-run`,

	"member grow":   `etcdrill member grow 5`,
	"member shrink": `etcdrill member shrink 3`,
	"member replace": `etcdrill member replace m1 --with m4
etcdrill member replace etcd2 --with etcd4 --inventory hosts.yaml`,
	"member repair":          `etcdrill member repair --dry-run`,
	"member suspend":         `etcdrill member suspend m2`,
	"member unsuspend":       `etcdrill member unsuspend`,
	"member run-by":          `etcdrill member run-by systemd`,
	"member rolling-restart": `etcdrill member rolling-restart`,
	"member defrag-all": `etcdrill member defrag-all
etcdrill member defrag-all --endpoints 10.0.0.11:2379 --yes`,
	"member free-space": `etcdrill member free-space
etcdrill member free-space --statefulset shop/etcd --yes`,
	"recover": `etcdrill recover root@etcd1 root@etcd2 root@etcd3
etcdrill recover --inventory hosts.yaml --dry-run
etcdrill recover etcd1 etcd2 etcd3 --snapshot /var/backups/etcd.db
etcdrill recover --lab lab`,
	"recover-quorum": `etcdrill recover-quorum`,
	"readdress":      `etcdrill readdress --dry-run`,
	"resume":         `etcdrill resume`,
	"rollback":       `etcdrill rollback`,
	"operations": `etcdrill operations
etcdrill operations --discard`,

	"host mark":    `etcdrill host mark rack1 rack2 --inventory hosts.yaml`,
	"host unmark":  `etcdrill host unmark --all --inventory hosts.yaml`,
	"host list":    `etcdrill host list --inventory hosts.yaml`,
	"vm build":     `etcdrill vm build`,
	"vm up":        `etcdrill vm up 3 --inventory hosts.yaml`,
	"vm down":      `etcdrill vm down`,
	"vm list":      `etcdrill vm list`,
	"vm inventory": `etcdrill vm inventory > hosts.yaml`,
	"vm power":     `etcdrill vm power off vm1`,
	"vm ssh":       `etcdrill vm ssh vm1 uptime`,
	"version":      `etcdrill version -o json`,
}

// addExamples puts the examples into the help of the commands below c.
func addExamples(c *cobra.Command) {
	for _, sub := range c.Commands() {
		path := strings.TrimPrefix(sub.CommandPath(), c.Root().Name()+" ")
		if text, ok := examples[path]; ok {
			sub.Example = "  " + strings.ReplaceAll(text, "\n", "\n  ")
		}
		addExamples(sub)
	}
}
