set -e
bin=$1 in=$2 out=$3
mkdir -p -m 0700 -- "$out"
for t in etcd etcdctl etcdutl; do
  if [ -e "$in/$t" ]; then
    if [ -e "$bin/$t" ]; then move "$bin/$t" "$out/$t"; fi
    move "$in/$t" "$bin/$t"
  fi
done
