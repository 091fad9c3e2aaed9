# Runs the command in the arguments. A line of input stops it politely. The end of the input kills its process group, so it
# also ends when etcdrill dies.
exec 3<&0
(
	read -r _ && kill -TERM $$
	cat
	kill -KILL 0
) <&3 >/dev/null 2>&1 &

# No variable such as ETCD_WAL_DIR may lead etcd to real files. While it replays its log it still knows its peers, so a dead
# proxy gets its requests to them. The second shell is there because env takes a path with an equals sign for a variable.
exec env -i "PATH=$PATH" HTTP_PROXY=http://127.0.0.1:0 HTTPS_PROXY=http://127.0.0.1:0 \
	${ETCD_UNSUPPORTED_ARCH:+"ETCD_UNSUPPORTED_ARCH=$ETCD_UNSUPPORTED_ARCH"} ${LD_LIBRARY_PATH:+"LD_LIBRARY_PATH=$LD_LIBRARY_PATH"} \
	sh -c 'exec "$@"' sh "$@" 3<&- 2>&1 </dev/null
