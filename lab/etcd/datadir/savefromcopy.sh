set -e
umask 077
etcd=$1 ctl=$2 data=$3 out=$4 name=$5 limit=$6 wal=$7 length=$8 record=$9
scratch=$(mktemp -d "$out.copy.XXXXXX")
pid=
trap 'if [ -n "$pid" ]; then kill "$pid" 2>/dev/null || :; wait "$pid" 2>/dev/null || :; fi; rm -rf -- "$scratch"' EXIT
mkdir -p "$scratch/data/member/wal"
cp -a -- "$data/member/snap/." "$scratch/data/member/snap"
cp -a -- "${10}"/*.wal "$scratch/data/member/wal"
cd "$scratch"
db=data/member/snap/db
tries=0
until [ ! -e "$db" ] || cmp -s -- "$data/member/snap/db" "$db"; do
  tries=$((tries + 1))
  if [ "$tries" -gt 20 ]; then echo "its database changes all the time, so it can't be copied" >&2; exit 1; fi
  sleep 0.1
  cp -a -- "$data/member/snap/db" "$db"
done
if [ -n "$record" ]; then
  head -c "$length" "data/member/wal/$wal" >wal
  printf "$record" >>wal
  mv wal "data/member/wal/$wal"
  later=
  for file in data/member/wal/*.wal; do
    if [ -n "$later" ]; then rm -f -- "$file"; fi
    if [ "$file" = "data/member/wal/$wal" ]; then later=yes; fi
  done
fi
deadline=$(($(date +%s) + limit))
"$etcd" --name "$name" --data-dir data --force-new-cluster --quota-backend-bytes=-1 \
  --listen-client-urls unix://client:0 --advertise-client-urls unix://client:0 \
  --listen-peer-urls unix://peer:0 --initial-advertise-peer-urls unix://peer:0 \
  --initial-cluster "$name=unix://peer:0" --log-outputs=stderr --log-level=warn 2>log &
pid=$!
until said=$("$ctl" --endpoints=unix://client:0 get x --keys-only 2>&1); do
  case $said in *"user name is empty"*) break ;; esac
  if ! kill -0 "$pid" 2>/dev/null; then
    wait "$pid" || case $? in 126 | 127) cat log >&2; exit 1 ;; esac # it never saw the data
    tail -c 131072 log
    exit 41
  fi
  if [ "$(date +%s)" -gt "$deadline" ]; then kill -KILL "$pid"; echo "etcd did not answer on the copy within $limit s: $said" >&2; exit 1; fi
  sleep 0.05
done
kill "$pid"
wait "$pid" || :
pid=
sum=$(sha256sum <"$db" 2>/dev/null || shasum -a 256 <"$db")
for byte in $(printf %.64s "$sum" | sed 's/../& /g'); do printf "\\$(printf %03o "0x$byte")"; done >>"$db"
flush "$db"
move "$PWD/$db" "$out"
