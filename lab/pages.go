package lab

import "embed"

// Pages are the pages about the packages below this one, for `etcdrill help`.
//
//go:embed backup/README.md drill/README.md etcd/FACTS.md judge/README.md kube/README.md recovery/ELSEWHERE.md recovery/DIAGNOSIS.md recovery/README.md
var Pages embed.FS
