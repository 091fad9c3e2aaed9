# What Pods and Compose share. It comes after host.sh, and replaces some of its functions. host is the name of a Pod or container.
# shellcheck shell=bash disable=SC2154,SC2034
client_ip=localhost # only a name in the certificate

observe() {
	observe_process
	echo "files $(ls -I member "$(find_data)" 2>/dev/null | cksum)"
	echo "stored $(batches_in "$(find_volume)" | xargs)"
	# The first member stands for all.
	[ "$n" != 1 ] || echo "redefined $(diff "$own/definition" <(print_definition) | tr '\n' ' ')"
}

# accept_definition follows each change that a person makes.
accept_definition() { print_definition >"$own/definition"; }

paste_in() { (cd "$work" && PATH=$work:$PATH ETCDRILL_HOME=$work/home ETCDRILL_ETCD_MIRROR=off bash "$own/pasted" >&2); }
