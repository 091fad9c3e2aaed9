# Prints three lines about the disk of the directory $1, which need not exist yet: that of df, the number of all inodes and of the
# free ones, and the KiB of the used and the preallocated WAL files in it. A fourth line says that not even root can write there.
dir=$1
until exists "$dir"; do dir=$(must dirname "$dir"); done
must df -Pk "$dir" | sed 1d
df -Pi "$dir" 2>/dev/null | {
	read -r _ unit _ && read -r _ all _ free _
	if [ "${unit-}" = Inodes ]; then echo "$all $free"; else echo 0 0; fi # macOS has other columns
}
measure() {
	size=0
	for file; do [ ! -e "$file" ] || size=$((size + $(must du -k "$file" | cut -f1))); done
	echo "$size"
}
echo "$(measure "$1"/*.wal) $(measure "$1"/[01].tmp)"
[ -w "$dir" ] || [ "$(id -u)" != 0 ] || echo read-only
