exec 3>&1
for file; do
	size=$(wc -c <"$file") || exit
	length=$((size))
	for used in 1048576 4194304 16777216 33554432; do
		if [ $used -lt $length ] && cmp -s -i $used:0 -n $((size - used)) -- "$file" /dev/zero 2>/dev/null; then
			length=$((used + 4096))
			break
		fi
	done
	failed=$({ { [ $length = 0 ] || head -c $length -- "$file" || echo head >&4; } | gzip -1 >&3 || echo gzip; } 4>&1)
	[ -z "$failed" ] || exit 1
done
