# Prints why this host can't run a copy of a peer's unit. It changes nothing.
# $@ the files that the copy needs for itself. Those of an earlier copy don't count.
for file; do
	[ "$file" != "$UNIT_FILE" ] || continue
	if exists "$file" && ! grep -qsxF -- "$INSTALLED_MARK$file" "$UNIT_FILE"; then
		echo "it already has $file"
		exit
	fi
done
for program in $PROGRAMS; do
	[ -x "$program" ] || { echo "the peer's unit runs $program, which it lacks" && exit; }
done
for unit in $UNITS; do
	[ "$(must systemctl show -p LoadState --value -- "$unit")" = loaded ] || { echo "the peer's unit needs $unit, which it lacks" && exit; }
done
[ -z "$GROUP" ] || getent group "$GROUP" >/dev/null || echo "it lacks the group $GROUP"
