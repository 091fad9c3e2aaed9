data=$1 fresh=$2 before=$3 is_target=$4
mkdir -p -m 0700 -- "$before" || exit
if exists "$data/member" && { exists "$fresh/member" || [ "$is_target" = false ]; }; then
	! exists "$before/member" || exit 44
	move "$data/member" "$before/member" || exit
fi
if exists "$fresh/member"; then
	move "$fresh/member" "$data/member" || exit
fi
if exists "$fresh"; then
	rmdir -- "$fresh" || exit
fi
sync "$data"
