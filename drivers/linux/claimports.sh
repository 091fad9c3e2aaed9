mkdir -p "$1" && cd "$1" && exec 9<. && flock 9 || exit
lab=$2
shift 2
for by; do
	[ -d "$(readlink "$by")" ] && continue
	ln -sfn "$lab" "$by" && echo "$by"
	exit
done
exit 44
