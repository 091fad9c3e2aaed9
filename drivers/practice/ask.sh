#!/bin/sh
# The commands hint, noticed and done of a practice lab. It passes its own name to etcdrill, and prints the reply.
cd /usr/local/lib/gameday || exit
rm -f "reply.$$"
if echo "${0##*/} $$" | timeout --foreground 30 tee requests >/dev/null; then
	for _ in $(seq 300); do
		[ ! -e "reply.$$" ] || exec cat "reply.$$"
		sleep 0.1
	done
fi
echo "etcdrill doesn't answer. Type exit, and then ${0##*/}." >&2
exit 1
