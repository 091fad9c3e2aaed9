fail() { rm -f "$new"; echo "etcdrill: $1" >&2; exit 125; }
umask 077
dir=${1%/*}/
name=${1##*/}
new=
[ -d "$1" ] && fail "$1 is a directory"
mkdir -p -- "$dir" || fail "cannot make $dir"
for old in "$dir.$name.new."*; do
	[ -e "$old" ] && ! kill -0 "${old##*.}" 2>/dev/null && rm -f "$old"
done
new=$dir.$name.new.$$
trap "" HUP PIPE
cat >"$new" || fail "cannot write $new"
# OpenSSL is several times faster, because it uses the processor's SHA instructions.
sum=$(openssl dgst -sha256 -r <"$new" 2>/dev/null)
[ "${sum%% *}" = "$3" ] || sum=$(sha256sum <"$new") || fail "cannot read $new again"
[ "${sum%% *}" = "$3" ] || fail "what arrived is not what was sent"
chmod "$2" "$new" || fail "cannot chmod $new"
sync "$new" 2>/dev/null || sync
mv -fT "$new" "$1" || fail "cannot rename $new to $1"
sync "$dir" 2>/dev/null || sync
