// Package repairs tests the judge of game days, and has only tests.
//
// A seed draws a keyspace, an application, a disaster, and a repair that is right or has one known mistake. The drill of
// `etcdrill gameday` then runs on local processes. The repairs use etcdutl and etcd's client, and none of etcdrill's
// operations. No wrong repair may pass, no right one may fail, and one in twenty may be inconclusive.
//
//	make test-repairs SEEDS=5001-5200
package repairs
