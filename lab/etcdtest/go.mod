module github.com/etcdrill/etcdrill/lab/etcdtest

go 1.27.0
