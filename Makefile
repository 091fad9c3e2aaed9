# The README's commands. `make verify` is what CI runs.
#
# Each target that tests tries everything once. With ALL=1 it tries all there is,
# which may take an hour; `make verify-all` does that with every target.

GO  ?= go
ALL ?=
comma := ,
# Functions on 8 bytes instead of 32: the binary is 1 % smaller.
LDFLAGS ?= -s -w -funcalign=8
# One way to compile everything, so that it is compiled once. Only the race
# detector needs another one. Debug information that the linker drops would cost a tenth of the time.
export CGO_ENABLED ?= 0
export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath $(if $(filter -w,$(LDFLAGS)),-gcflags=all=-dwarf=false)
# No test may ask for the role of the machine that it runs on.
export AWS_EC2_METADATA_DISABLED := true
# Inventories need a default login, and `docker run -u 1000` gives a user no name.
export USER ?= $(shell id -un 2>/dev/null)
export ETCDRILL_UPDATE := $(UPDATE)

.PHONY: clean $(shell sed -n 's/^\([a-z0-9-]*\):.*/\1/p' Makefile)

help: ## this list
	@sed -n 's/^\([a-z0-9-]*\):.* ## /\1\t/p' $(MAKEFILE_LIST) | expand -t 18

build: ## the static binary, bin/etcdrill
	$(GO) build -ldflags "$(LDFLAGS)" -o bin/etcdrill ./cmd/etcdrill

# $(call tests,PACKAGES,FLAGS) runs tests. needs=WORD stands for those with that word in their //test:needs line.
# `go doc ./cmd/tools/runtests` has the rest. `make lint` vets.
tests  = ALL=$(ALL) $(GO) run ./cmd/tools/runtests '$(1)' -vet=off $(2)
# Members run from the binary that users run, not from that of the tests.
BINARY = ETCDRILL_BINARY="$(CURDIR)/bin/etcdrill"
# Where dozens of etcds share the processors, they need less of them with one thread each and fewer collections.
# The tests keep two threads. Drills run without it, because some of them wait for a race in etcd.
CROWDED = -exec 'env GOMAXPROCS=1 GOGC=400' -cpu 2
# A module of its own, which ./... leaves out.
ETCDTEST = $(GO) -C lab/etcdtest

# Tests that are named with RUN also run if they are slow.
CHOSEN = -vet=off $(if $(RUN),-v -run '$(value RUN)',-short) -timeout 20m -p 4 -parallel 4
# Compiling is most of its time, and the compiler is faster if it collects garbage only when it must.
test: GOFLAGS += '-toolexec=env GOGC=off GOMEMLIMIT=512MiB'
test: build ## all packages, quick: no Docker, no network, no root; CHANGED=1, PKG=./lab/judge or RUN=TestName chooses some
ifeq ($(CHANGED)$(PKG)$(RUN),)
	$(BINARY) GOGC=400 $(call tests,./...,-short -timeout 10m -p 3 -parallel 2)
	$(BINARY) $(ETCDTEST) test -vet=off -short ./...
else
	@packages=$$($(if $(CHANGED),$(GO) run ./cmd/tools/affected,echo $(or $(PKG),./...))) || exit; ours=; \
	for p in $$packages; do case $$p in \
	*lab/etcdtest*) $(BINARY) $(ETCDTEST) test $(CHOSEN) ./... || exit;; \
	./*) ours="$$ours $$p";; \
	*) ours="$$ours ./$$p";; \
	esac; done; \
	[ -z "$$ours" ] || $(BINARY) $(GO) test $$ours $(CHOSEN)
endif

test-like-macos: build ## the quick tests without what a Mac lacks; needs root
	$(BINARY) $(GO) test ./... -vet=off -short -timeout 10m -p 4 -parallel 4 -exec "$(CURDIR)/.ci/like-macos"

test-labs: build ## what the quick tests leave out: each action, fault and operation on labs of this machine
	$(BINARY) $(call tests,needs=labs,-timeout 20m -p 2 -parallel 3)
	$(BINARY) $(ETCDTEST) test ./...

# The packages whose own code starts goroutines, without the tests that compute for minutes on one of them.
# Commands are left to ALL=1: their tests start the test binary as etcd, which is too slow with the race detector.
SPAWN  = ^[[:space:]]*go |\.Go\(|AfterFunc\(|lab\.Each\(
SPAWNS = $(shell git grep --untracked -lE '$(SPAWN)' -- '*.go' ':!*_test.go' ':!cmd/')
RACED  = $(shell $(GO) list $(sort $(dir $(SPAWNS:%=./%))))
test-race: build ## the quick tests of the packages with goroutines, with the race detector; ALL=1: all tests
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(BINARY) $(call tests,$(if $(ALL),./...,$(RACED) lacks=speed),-race $(if $(ALL),,-short) -timeout 20m -p 2 -parallel 2)

# DRILLS may also be a name or a tag.
DRILLS ?= $(if $(ALL),all,cover)
RECORDS = $(if $(ALL),ETCDRILL_RECORDS="$(CURDIR)/bin/matrix/local")
test-drills: ## the lessons, and drills with each other action, fault and check; ALL=1: every drill, and 50 killed runs
	$(RECORDS) ETCDRILL_DRILLS=$(DRILLS) ETCDRILL_KILLS=50 $(call tests,needs=drills,-timeout 40m -parallel 3)
	$(if $(filter all cover,$(DRILLS)),$(MAKE) test-apps)

test-apps: ## `etcdrill test` on the example service, with and without some bugs; ALL=1: all, and Patroni
	ETCDRILL_APPS=$(if $(ALL),all,cover) $(call tests,needs=apps,-timeout 30m -parallel 3)

# How many labs side by side, and at which records a host dies: each, each second …
SIDE   ?= 6
HOSTS  ?= 1
test-kills: ## operations killed at some records of their journal, then resumed or rolled back; ALL=1: at all
	$(if $(ALL),$(MAKE) kube-programs)
	ETCDRILL_DRILLS=$(if $(ALL),all,cover) ETCDRILL_KILLED_HOSTS=$(HOSTS) $(call tests,needs=kills,$(CROWDED) -timeout 60m -parallel $(SIDE))

# One of so many failures is tried. run-by needs kind, upgrade-kubernetes kubeadm, and readdress containers.
FAULTS ?= $(if $(ALL),1,240)
KUBE   := $${XDG_CACHE_HOME:-$$HOME/.cache}/etcdrill-kube
test-faults: build ## operations whose calls to hosts fail, a sample; ALL=1: each call in each way, also in containers
	$(if $(ALL),$(MAKE) kube-programs node-image && fixtures/kube/build "$(KUBE)" 1.37.0 next && fixtures/kind/make $(KIND) "$(KUBE)/v1.37.0" bin/etcdrill)
	$(if $(ALL),PATH="$(KIND):$$PATH" ETCDRILL_KIND_CONFIG=$(KIND)/config.yaml ETCDRILL_MUST=docker$(comma)kube$(comma)kind ETCDRILL_KUBE_NEXT="$(KUBE)/next") ETCDRILL_FAULTS=$(FAULTS) $(BINARY) \
	$(call tests,needs=faults,-count 1 -timeout $(if $(ALL),0,20m) -parallel 4)

# docs/contributing/project-ci.md, "An independent witness". Every fourth seed needs a container engine. The records stay in bin/witness.
# The default seeds name their faults, so that a new fault doesn't change them.
test-witness: build ## the verdicts of two generated drills, checked by a plain etcd client; SEEDS=101-160 chooses others
	$(if $(SEEDS),,rm -rf bin/witness;) mkdir -p bin/witness
	ETCDRILL_WITNESS=$(or $(SEEDS),3:crash$(comma)7:rewind) $(BINARY) \
	$(call tests,needs=witness,-v -count 1 -timeout 3h -artifacts -outputdir bin/witness)

# docs/contributing/project-ci.md, "Mutation tests". It is not part of CI. The same command continues an interrupted round.
MUTATED ?= ./lab/judge ./lab/steps/check ./lab/cluster/inspect/diagnosis ./lab/recovery/plan ./lab/cluster/gate ./lab/cluster/operation \
	./lab/cluster/supervisor/... ./drivers/containers
test-mutants: ## how many of 100 one-line bugs the tests catch; SEED=7 draws others, MUTANTS=500 more
	$(GO) run ./cmd/tools/mutants -seed $(or $(SEED),1) -n $(or $(MUTANTS),100) $(if $(FOR),-for $(FOR)) $(MUTATED)

# Their sources lie outside, where no test looks at them.
RELEASE ?= $(if $(ALL),350a14c 0dc0aab 82ffc7a a6a4ab95 89cdfa45 aa81ae3d) 07886423
test-release: $(RELEASE:%=test-release-%) ## labs and interrupted operations of the last release, with today's binary; ALL=1: of each
test-release-%: build
	@if ! git cat-file -e $*^{commit} 2>/dev/null; then echo "not tested: this clone lacks the release $*"; exit; fi; \
	source=$$(mktemp -d) && trap 'rm -rf "$$source"' EXIT && git archive $* | tar -x -C "$$source" && \
	$(GO) -C "$$source" build -ldflags "$(LDFLAGS)" -o "$(CURDIR)/bin/release/$*/etcdrill-release" ./cmd/etcdrill && \
	export PATH="$(CURDIR)/bin/release/$*:$$PATH" && $(call tests,needs=release,-count 1 -timeout 10m)

# UPDATE=1 writes what works into the table of docs/versions.md.
MUSEUM  := $${XDG_CACHE_HOME:-$$HOME/.cache}/etcdrill-etcd
RELEASES = $(if $(ALL),3.5.10 3.5.35 3.6.0 3.6.16 3.7.4,3.5.35 3.6.16)
# Debian's 3.4 can't be built. It is tried if it is there, unless RELEASES is given.
PACKAGED = $(and $(ALL),$(filter file,$(origin RELEASES)),$$([ ! -d "$(MUSEUM)/v3.4.23" ] || echo 3.4.23))
test-museum: etcd-releases ## older etcds: their tools, their settings, what their members do, recovery with and without passwords, a downgrade and back; ALL=1: all operations and drills with older releases, and known bugs
	fixtures/museum/test $(if $(ALL),,tools refused-txn recover-quorum downgrade)
	ETCDRILL_OLD_ETCDS="$(MUSEUM)/v3.5.35 $(MUSEUM)/v3.6.16 $(if $(ALL),$$(ls -d "$(MUSEUM)"/v3.4.* 2>/dev/null))" \
	ETCDRILL_MUSEUM="$(MUSEUM)" ETCDRILL_RELEASES="$(RELEASES) $(PACKAGED)" ETCDRILL_DRILLS=$(if $(ALL),all,cover) ETCDRILL_DAMAGED=$(if $(ALL),100) ETCDRILL_ETCD_MIRROR=$${ETCDRILL_ETCD_MIRROR-off} $(BINARY) \
	$(call tests,needs=old-etcds,-count 1 -timeout 90m -p 1 -parallel 4)

# They are built from Go modules, which are everywhere.
etcd-releases: build ## the etcds of RELEASES in your cache, each built once in a minute
	@mkdir -p "$(MUSEUM)"
	ETCDRILL_ETCD_MIRROR=$${ETCDRILL_ETCD_MIRROR-off} bin/etcdrill doctor --fetch $(RELEASES:%=--etcd %) >/dev/null

# Where no release can be downloaded, the module proxy has the source.
kube-programs: ## the programs of Kubernetes in your cache, built once in ten minutes or more
	fixtures/kube/build "$${XDG_CACHE_HOME:-$$HOME/.cache}/etcdrill-kube" 1.37.0

# An S3 server, of the module proxy.
S3 = GOBIN=$(CURDIR)/bin $(GO) install github.com/versity/versitygw/cmd/versitygw@v1.12.0

# API servers use two cores each while they start, so one lab at a time.
test-kube: build kube-programs ## API servers beside etcd, and kubeadm in containers; ALL=1: all drills of Kubernetes on this machine, and a hunt in Pods
	ETCDRILL_STAY=5m $(RECORDS) ETCDRILL_MUST=kube ETCDRILL_DRILLS=$(if $(ALL),kubernetes,lesson-12) $(BINARY) $(call tests,needs=kube,-timeout 70m -p 1 -parallel 1)
	$(if $(ALL),$(MAKE) test-hunt)

test-hunt: build ## a hunt in Pods, with the container image, and the nightly CronJob and timer; needs a container engine and the programs of Kubernetes
	$(S3)
	SOURCE_DATE_EPOCH=0 .ci/image $(shell $(GO) env GOHOSTARCH) bin/etcdrill bin/image.tar
	ETCDRILL_S3=$(CURDIR)/bin/versitygw ETCDRILL_IMAGE=$(CURDIR)/bin/image.tar $(BINARY) $(call tests,needs=pods,-timeout 15m)
	ETCDRILL_S3=$(CURDIR)/bin/versitygw ETCDRILL_IMAGE=$(CURDIR)/bin/image.tar $(BINARY) fixtures/nightly/try cronjob
	$(BINARY) fixtures/nightly/try timer

# Its node image has the programs of Kubernetes and is made of node-image.
KIND := $(CURDIR)/bin/kind
HAND := $(CURDIR)/bin/kubeadm
kind-image: node-image kube-programs
	fixtures/kind/make $(KIND) "$(KUBE)/v1.37.0" bin/etcdrill

test-kind: kind-image ## clusters that others made, by kind and by kubeadm; needs a container engine; ALL=1: also an external etcd, and a discard in a StatefulSet
	export PATH="$(KIND):$$PATH" ETCDRILL_KIND_CONFIG=$(KIND)/config.yaml ETCDRILL_MUST=kind $(BINARY); \
	$(call tests,needs=kind,-timeout 30m -p 1)
	fixtures/kind/cluster down $(HAND)
	$(if $(ALL),$(MAKE) etcd-releases RELEASES='3.5.35 3.6.16')
	ETCDRILL_OLD_ETCD="$(MUSEUM)/v3.6.16" ETCDRILL_DRILLS=$(if $(ALL),all,cover) \
	ETCDRILL_MUST=kubeadm ETCDRILL_KUBEADM="$(HAND) $(KIND) $(if $(ALL),3,1)" $(BINARY) $(call tests,needs=kubeadm,-count 1 -timeout 45m); \
	code=$$?; fixtures/kind/cluster down $(HAND); exit $$code

test-browser: ## the report in a real browser, wide and narrow, light and dark, and on paper; needs chromium
	ETCDRILL_MUST=browser $(call tests,needs=browser,-timeout 10m)

test-playground: build ## lessons by clicks in a browser, and 30 random sequences, each saved and run as a drill; SEED=30 draws others
	ETCDRILL_MUST=playground ETCDRILL_SEED=$(SEED) $(BINARY) $(call tests,needs=playground,-count 1 -timeout 60m -parallel 4)

# The other drivers: the tests of the driver, then drills by the command.
DRIVER    = $(@:test-%=%)
BACKEND   = ETCDRILL_MUST=$(DRIVER) ETCDRILL_TEST_INVENTORY=$(INVENTORY) $(if $(ALL),ETCDRILL_DRILLS=all,ETCDRILL_KILLS=2) $(BINARY)
MACHINES := $(CURDIR)/bin/machines
INVENTORY = $(MACHINES)/hosts.yaml
# Those of docs/hosts.md, for eight labs on the same hosts.
LAB_PORTS = $$(for by in $$(seq 0 100 700); do for port in 2379 2380 2385 6443; do printf %d, $$((port + by)); done; done)10250

node-image: build ## the image of hosts in containers, made once from Debian's packages; needs a container engine
	ETCDRILL_HOME=$(CURDIR)/bin/node-image bin/etcdrill up image --driver docker --members 1
	ETCDRILL_HOME=$(CURDIR)/bin/node-image bin/etcdrill down image --driver docker

test-drivers: DRIVER = docker,ssh,kind
test-drivers: kind-image etcd-releases ## one drill each on docker, ssh and kind, and one recover on hosts; needs a container engine
	fixtures/node/machines down $(MACHINES)
	fixtures/node/machines up $(MACHINES) 4
	fixtures/node/machines harden $(MACHINES) $(LAB_PORTS)
	PATH="$(KIND):$$PATH" ETCDRILL_KIND_CONFIG=$(KIND)/config.yaml $(BACKEND) $(call tests,needs=drivers,-count 1 -timeout 20m); \
	code=$$?; fixtures/node/machines down $(MACHINES); \
	rm -rf bin/recover; $(GO) run ./cmd/tools/incidents -out bin/recover -seeds 1021 && exit $$code

test-docker: build ## containers as hosts; needs a container engine; ALL=1: also operations killed at all records
	$(BACKEND) $(call tests,needs=docker,-timeout 30m -p 1)
	$(if $(ALL),$(MAKE) kube-programs && ETCDRILL_KILLED_HOSTS=$(HOSTS) $(BACKEND) $(call tests,needs=kills,-timeout 120m -parallel 4))

ENGINES ?= $(CURDIR)/bin/engines
test-engines: test-engine-docker test-engine-podman ## the driver, a switch and recover in Compose on the Docker and the Podman of Debian unstable; needs root
test-engine-%: node-image etcd-releases
	fixtures/engines/build $(ENGINES)
	ETCDRILL_MUST=docker ETCDRILL_OLD_ETCD="$(MUSEUM)/v3.6.16" $(BINARY) \
	$(call tests,needs=engines,-count 1 -timeout 40m -p 1 -exec "$(CURDIR)/fixtures/engines/run $(ENGINES) $*")

test-ssh: node-image ## hosts over ssh: containers with an sshd, of the image that node-image makes
	fixtures/node/machines down $(MACHINES)
	fixtures/node/machines up $(MACHINES) 4
	fixtures/node/machines harden $(MACHINES) $(LAB_PORTS)
	$(BACKEND) $(call tests,needs=ssh,-timeout 30m -p 1); \
	code=$$?; fixtures/node/machines down $(MACHINES); exit $$code

# Each has three machines. UPDATE=1 writes fixtures/zoo/ANSWERS.md.
ZOOS := $(CURDIR)/bin/zoo-1 $(CURDIR)/bin/zoo-2
test-zoo: node-image ## clusters as kubeadm and k3s set them up: what doctor says, and whether they can be adopted; ALL=1: all of fixtures/zoo, and one that has lost two of three disks
	for dir in $(ZOOS); do fixtures/zoo/zoo down $$dir; done
	$(MAKE) etcd-releases RELEASES=3.5.35
	ETCDRILL_OLD_ETCD="$(MUSEUM)/v3.5.35" ETCDRILL_MUST=zoo ETCDRILL_ZOO="$(ZOOS)" ETCDRILL_DRILLS=$(if $(ALL),all,cover) $(BINARY) \
	$(call tests,needs=zoo,-count 1 -timeout $(if $(ALL),4h,60m) -parallel 2); \
	code=$$?; for dir in $(ZOOS); do fixtures/zoo/zoo down $$dir; done; exit $$code

# `go doc ./cmd/tools/incidents`. With SEEDS, the same command continues an interrupted round.
test-incidents: node-image etcd-releases ## recover on a generated incident; ALL=1: on three; SEEDS=3001-3054 chooses others
	$(if $(SEEDS),$(MAKE) kind-image,rm -rf bin/incidents)
	$(GO) run ./cmd/tools/incidents -seeds $(or $(SEEDS),$(if $(ALL),10$(comma)4101$(comma))130)

# In the two seeds of CI no member is in a crash loop, whose course depends on the speed of the machine.
CONTAINED = $(GO) run ./cmd/tools/incidents -parallel 1
test-platforms: kind-image etcd-releases ## recover in a StatefulSet and in Compose; ALL=1: each disaster, and repairs killed in each step
	rm -rf bin/platforms
	$(CONTAINED) -out bin/platforms/whole -seeds $(if $(ALL),1000000-1000023,1000000$(comma)1000086)
	$(if $(ALL),$(CONTAINED) -out bin/platforms/killed -kill -seeds 1000000-1000001$(comma)1000014-1000015)

test-oracle: kind-image etcd-releases ## bugs in a copy of etcdrill, each of which those incidents must catch
	rm -rf bin/oracle
	$(GO) run ./cmd/tools/incidents -planted -out bin/oracle

test-gameday: node-image etcd-releases ## a game day on hosts, killed and undone; ALL=1: every mistake, Ansible, practice labs and real monitoring
	$(if $(ALL),$(MAKE) kube-programs && fixtures/gameday/monitoring bin/monitoring)
	$(if $(ALL),ETCDRILL_MONITORING="$(CURDIR)/bin/monitoring/usr/bin") \
	ETCDRILL_MUST=gameday ETCDRILL_OLD_ETCD="$(MUSEUM)/v3.6.16" ETCDRILL_DRILLS=$(if $(ALL),all,cover) $(BINARY) \
	$(call tests,needs=gameday,-count 1 -timeout 60m -parallel 3)

# `go doc ./lab/gameday/repairs`. `make test-labs` runs a sample with the embedded etcd.
test-repairs: etcd-releases ## the judge of game days on 200 generated repairs; SEEDS=5001-5200 chooses others
	ETCDRILL_REPAIRS=$(or $(SEEDS),1-200) ETCDRILL_OLD_ETCDS="$(MUSEUM)/v3.5.35 $(MUSEUM)/v3.6.16" $(BINARY) \
	$(GO) test ./lab/gameday/repairs -vet=off -v -count 1 -timeout 60m -parallel 4

# They are emulated where there is no KVM, so what is tried is what containers
# have not: a kernel with netem, a clock, a boot.
VMS := $(CURDIR)/bin/vms
test-vm: DRIVER = ssh,vm
test-vm: INVENTORY = $(VMS)/hosts.yaml
test-vm: build ## a virtual machine under QEMU, and drills on it over ssh; ALL=1: three of them
	$(if $(ALL),$(BACKEND) $(call tests,needs=qemu,-timeout 30m))
	fixtures/vm/machines down $(VMS)
	fixtures/vm/machines up $(VMS) $(if $(ALL),3,1)
	$(BACKEND) $(call tests,needs=kernel,-timeout 30m -exec "$(CURDIR)/fixtures/vm/machines run $(VMS)") && \
	$(BACKEND) $(call tests,needs=vm,-timeout 60m); \
	code=$$?; fixtures/vm/machines down $(VMS); exit $$code

GUESTS ?= $(CURDIR)/bin/guests
test-guests: etcd-releases node-image kube-programs ## Debian 13 under QEMU: with firewalld and SELinux, with engines on cgroup v2, and on arm64; needs root
	fixtures/vm/guests/build cgroup2 $(GUESTS)/cgroup2
	fixtures/vm/guests/build selinux $(GUESTS)/selinux
	fixtures/vm/guests/build arm64 $(GUESTS)/arm64
	GOARCH=arm64 $(GO) build -ldflags "$(LDFLAGS)" -o $(GUESTS)/arm64/etcdrill ./cmd/etcdrill
	ETCDRILL_MUST=vm ETCDRILL_GUESTS=$(GUESTS) ETCDRILL_OLD_ETCD="$(MUSEUM)/v3.6.16" $(BINARY) $(call tests,needs=guests,-count 1 -timeout 2h)

test-s3: build ## snapshots in an object store, and the alerts of restore tests; needs promtool
	$(S3)
	ETCDRILL_MUST=s3 ETCDRILL_S3=$(CURDIR)/bin/versitygw $(BINARY) $(call tests,needs=s3,-timeout 5m -p 1)
	ETCDRILL_MUST=promtool $(call tests,needs=promtool,-count 1 -timeout 5m)

# LAB is the directory of a node of fixtures/statefulset/cluster that is up already.
bench: build ## the benchmark tables; BENCH=docker,ssh chooses among local, large, rehearse, salvage, docker, ssh and statefulset
	$(if $(findstring statefulset,$(BENCH)),$(if $(LAB),,$(MAKE) kind-image etcd-releases))
	$(GO) run ./cmd/tools/bench -only "$(BENCH)" -lab "$(LAB)"
	$(if $(BENCH),,$(GO) test ./lab/judge -run '^$$' -bench . -benchtime 1x -timeout 60m)

# As many machines as the largest drill has members and spares. Runs in bin/matrix count, such as those of
# test-drills ALL=1. Each drill on each driver takes about five hours on two cores. MATRIX has flags: `go run ./cmd/tools/matrix -h`.
matrix: build ## drills on every driver, and a table; ALL=1: all drills, which renews docs/matrix.md
	-fixtures/node/machines down $(MACHINES)
	-fixtures/node/machines up $(MACHINES) 8
	-fixtures/node/machines harden $(MACHINES) $(LAB_PORTS)
	$(GO) run ./cmd/tools/matrix -inventory $(MACHINES)/hosts.yaml $(if $(ALL),-groups "" -drivers local$(comma)docker$(comma)ssh -parallel 2 -readme docs/matrix.md) $(MATRIX); \
	code=$$?; fixtures/node/machines down $(MACHINES); exit $$code

planted: build ## hunts for bugs that are planted in a copy of etcd, and a table; BUGS chooses some
	$(GO) run ./cmd/tools/planted $(BUGS)

generate: ## what is made from the code: catalogue, schema, plans
	$(GO) test ./cmd/etcdrill -run 'TestGenerated' -update

# $(call screenshot,DRILL,HEIGHT,SCALE) is the top of the report of its newest run.
screenshot = chromium --headless --no-sandbox --log-level=3 --hide-scrollbars --window-size=1280,$(2) --force-device-scale-factor=$(3) \
	--screenshot=$(CURDIR)/docs/$(1).png file://$(CURDIR)/bin/picture/latest/report.html

picture: build ## the pictures in README.md, docs/reports.md and docs/found.md: reports of new runs; needs chromium
	sed -n '/^# failover.yaml/,/^```/p' README.md | sed '$$d' >bin/failover.yaml
	bin/etcdrill run bin/failover.yaml --out bin/picture
	$(call screenshot,failover,346,1)
	bin/etcdrill run leader-kill --out bin/picture
	$(call screenshot,leader-kill,1200,1)
	! bin/etcdrill run leader-of-two-removed-bad --out bin/picture
	$(call screenshot,leader-of-two-removed-bad,1290,0.75)

# js-beautify is in Debian's node-js-beautify. Each warning of esbuild counts as an error.
PAGE_CODE = $(wildcard reports/page/*.js reports/page/*.css)
BEAUTIFY  = NODE_PATH=/usr/share/nodejs js-beautify --replace --quiet --indent-size 2 --end-with-newline --brace-style collapse,preserve-inline
format-pages: ## format the scripts and styles of the pages
	for pass in 1 2 3; do $(BEAUTIFY) $(PAGE_CODE); done # one pass may leave work for the next

lint-pages:
	@dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && cp $(PAGE_CODE) "$$dir" && $(BEAUTIFY) "$$dir"/* && \
	for file in $(PAGE_CODE); do cmp -s $$file "$$dir/$${file##*/}" || { echo "$$file: run make format-pages"; exit 1; }; done && \
	$(GO) run github.com/evanw/esbuild/cmd/esbuild@v0.28.2 $(PAGE_CODE) --outdir="$$dir/out" --log-level=warning 2>"$$dir/said" && \
	! grep -q WARNING "$$dir/said" || { cat "$$dir/said" 2>/dev/null; exit 1; }

# vet and staticcheck read all code, so golangci-lint, which reports on new code only, need not repeat them.
GOLANGCI ?= $(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0
LINTED    = $(shell awk '/new-from-rev:/ {print $$2}' .golangci.yml)
PLAIN     = $(shell awk '/new-from-rev:/ {print $$2}' .golangci-plain.yml)
WHOLLY_PLAIN = ./lab/data/salvage ./lab/data/undelete ./lab/data/history ./lab/recovery/incident ./lab/hunt/model ./lab/apptest ./drivers/apps
lint: build lint-pages ## the pages, gofmt, shellcheck, vet, staticcheck, golangci-lint, vet for macOS on arm64, actionlint, size
	@test $$(wc -c <bin/etcdrill) -le 80000000 || { echo "bin/etcdrill: $$(wc -c <bin/etcdrill) bytes, expected at most 80 MB"; exit 1; }
	@out=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$out" ]; then echo "gofmt: $$out"; exit 1; fi
	shellcheck --severity warning --exclude SC2174 --shell sh $$(git ls-files 'lab/*.sh' 'drivers/*.sh')
	shellcheck --severity error --exclude SC2148 $$(git ls-files 'fixtures/*.sh'; git grep -l '^#!' -- .ci fixtures ':!*.go' ':!*.md')
	$(GO) vet ./...
	$(GO) run honnef.co/go/tools/cmd/staticcheck@v0.8.2 ./...
	$(ETCDTEST) vet ./... && $(ETCDTEST) run honnef.co/go/tools/cmd/staticcheck@v0.8.2 ./...
	@git cat-file -e $(LINTED)^{commit} 2>/dev/null || { since=HEAD; echo "this clone lacks commit $(LINTED): golangci-lint checks uncommitted changes only"; }; \
	$(GOLANGCI) run --disable govet,staticcheck,unused --new-from-rev $${since-$(LINTED)}
	@git cat-file -e $(PLAIN)^{commit} 2>/dev/null || since=HEAD; \
	$(GOLANGCI) run --config .golangci-plain.yml --new-from-rev $${since-$(PLAIN)}
	$(GOLANGCI) run --config .golangci-plain.yml --new-from-rev "" $(WHOLLY_PLAIN)
	cd lab/etcdtest && $(GOLANGCI) run --disable govet,staticcheck,unused --new-from-rev ""
	GOOS=darwin GOARCH=arm64 $(GO) vet ./...
	$(if $(ALL),GOOS=linux GOARCH=arm64 $(GO) vet ./...)
	$(GO) run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 .github/workflows/*.yml fixtures/apps/workflow.yml

dist: build ## the archives and container images of a release, in bin/dist; needs mmdebstrap
	LDFLAGS="$(LDFLAGS)" .ci/dist

# Other permissions and another time must not change it.
test-dist: export SYSTEMS = $(shell $(GO) env GOHOSTOS)/$(shell $(GO) env GOHOSTARCH)
test-dist: build ## the archive and the image for this system, twice: the same bytes, and etcdrill in it runs
	LDFLAGS="$(LDFLAGS)" .ci/dist bin/dist-once
	umask 077; LDFLAGS="$(LDFLAGS)" .ci/dist bin/dist-twice
	cmp bin/dist-once/SHA256SUMS bin/dist-twice/SHA256SUMS
	tar -xzf bin/dist-once/*.tar.gz -C bin/dist-once
	bin/dist-once/*/etcdrill version

verify: ## what CI runs
	.ci/run

verify-platforms: ## what CI leaves out: hosts, Kubernetes, VMs, older etcds, browsers; PARTS="test-ssh test-vm" chooses some
	.ci/run $(or $(PARTS),platforms)

verify-all: ## everything there is, for hours
	ALL=1 .ci/run

clean:
	rm -rf bin etcdrill-runs
