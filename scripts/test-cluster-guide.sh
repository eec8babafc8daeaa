#!/usr/bin/env bash
# Types the commands of docs/how-to/cluster.md on three hosts, and counts them. Each host has its own network, name, /etc and
# /var/lib. It runs the programs of bin/, the package's configuration and postinst, and Debian's PostgreSQL.
# systemctl and sudo are stand-ins, so the service runs as its user but without its sandbox. Needs root.
set -Eeuo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
die() { echo "test-cluster-guide: $*" >&2; exit 1; }
if [ "${1:-}" != --inside ]; then
  [ "$(id -u)" -eq 0 ] || die "namespaces need root. Run it with sudo."
  . scripts/env.sh
  work=$(mktemp -d /tmp/assay-guide.XXXXXX)
  trap 'rmdir "$work"' EXIT
  # All processes and mounts end with process 1.
  unshare --net --ipc --pid --mount-proc --kill-child scripts/test-cluster-guide.sh --inside "$work"
  exit
fi

hosts=(pc1 pc2 pc3)
work=$2
mount -t tmpfs -o mode=755 guide "$work"
mkdir "$work/bin"
cp bin/assay bin/assayd "$ASSAY_ONNXRUNTIME_LIB" "$work/bin/"
cp deploy/debian/{assay.yaml,assayd.service,postinst} docs/how-to/cluster.md scripts/node.sh "$work/"
install scripts/testdata/systemctl "$work/bin/"
printf '#!/bin/sh\nexec "$@"\n' >"$work/bin/sudo"
printf '#!/bin/sh\nexec systemctl "$@"\n' >"$work/bin/deb-systemd-invoke"
printf '#!/bin/sh\n' >"$work/bin/deb-systemd-helper"
chmod -R a+rX,u+x "$work/bin"
environment=(env -i "PATH=$work/bin:/usr/sbin:/usr/bin:/sbin:/bin" HOME=/root _SYSTEMCTL_SKIP_REDIRECT=1
  "ASSAY_ONNXRUNTIME_LIB=$work/bin/${ASSAY_ONNXRUNTIME_LIB##*/}")
cd "$work"
trap '[ $? -eq 0 ] || tail -n 15 ./*/assayd.log' EXIT
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND" >&2' ERR

declare -A pid
on() { "${environment[@]}" nsenter --target "${pid[$1]}" --net --uts --ipc --mount bash -ec "cd $work/$1; $2"; } # HOST COMMAND
await() { for _ in $(seq 600); do "$@" >await.log 2>&1 && return; sleep 0.2; done; cat await.log; die "timed out: $*"; }

boot() { # HOST NUMBER
  mkdir -p "$1"/{etc,etc.work,lib,lib.work}
  unshare --net --uts --ipc --mount sleep infinity &
  pid[$1]=$!
  await grep -qx sleep "/proc/$!/comm"
  ip link add "$1" type veth peer name eth0 netns $!
  ip link set "$1" master switch up
  # The second network is that of the cameras. It sorts first, and leads to no other host.
  on "$1" "hostname $1; ip link set lo up
    ip link add cameras type bridge; ip address add 10.0.$2.1/24 dev cameras; ip link set cameras up
    ip address add 10.9.0.$2/24 dev eth0; ip link set eth0 up; ip route add default via 10.9.0.254
    mount -t overlay -o lowerdir=/etc,upperdir=\$PWD/etc,workdir=\$PWD/etc.work etc /etc
    mount -t overlay -o lowerdir=/var/lib,upperdir=\$PWD/lib,workdir=\$PWD/lib.work lib /var/lib
    for dir in /run /var/log /etc/postgresql /var/lib/postgresql; do mount -t tmpfs -o mode=755 empty \$dir; done
    mkdir -p /run/systemd/system /etc/assay /var/lib/assay
    mount -t tmpfs empty /etc/assay; chmod 755 /etc/assay; rm -r /var/lib/assay
    rm -f /etc/hosts /etc/resolv.conf; touch /etc/resolv.conf
    printf '127.0.0.1 localhost\n127.0.1.1 $1\n' >/etc/hosts
    for n in 1 2 3; do [ \$n = $2 ] || echo 10.9.0.\$n pc\$n >>/etc/hosts; done
    cp $work/assay.yaml /etc/assay/; printf '\ninference: {measure: 0}\nimages: {min_free: 0}\n' >>/etc/assay/assay.yaml
    sh $work/postinst configure >/dev/null"
}

# refused HOST COMMAND TEXT: with the last token, the command must fail, say the text, and leave the node alone.
refused() {
  local state='cat /run/assayd.pid; ls /var/lib/assay; cat /var/lib/assay/certs/*' before
  before=$(on "$1" "$state")
  if on "$1" "$2" <<<"$token" >refused.log 2>&1; then die "$1: '$2' did not fail"; fi
  sed 's/^/    (refused) /' refused.log
  grep -q "$3" refused.log || die "$1: '$2' does not say '$3'"
  [ "$before" = "$(on "$1" "$state")" ] || die "$1: '$2' has changed the node"
}

provoke_failures() { # before the first join
  on pc2 'sed -i s/pc1/unknown/ /etc/hosts'
  refused pc2 'assayd join' 'does not know that host name'
  on pc2 'sed -i s/unknown/pc1/ /etc/hosts'
  on pc1 "nft 'add table ip wall; add chain ip wall in { type filter hook input priority 0; }
    add rule ip wall in iif eth0 tcp dport 5432 reject with tcp reset'"
  refused pc2 'assayd join' 'open its port'
  on pc1 'nft delete table ip wall'
  refused pc2 'assayd join --name pc1' 'has a node called pc1'
}

ip link add switch up type bridge
for i in "${!hosts[@]}"; do boot "${hosts[i]}" $((i + 1)); done
on pc1 "pg_createcluster --start \$(basename \$(ls -d /usr/lib/postgresql/* | tail -n 1)) main -- --no-sync >/dev/null"

# Before the guide, pc1 is in production, and pc3 has been tried out.
send='assay stream --recipe rendered-detect --reference demo-p00 --view top'
on pc1 "assay render $work/boards --set demo --boards 3 --products 1 --good 100 >/dev/null"
boards=("$work"/boards/images/*.jpg)
for host in pc1 pc3; do
  on $host "cp -r $work/boards/recipes/* /etc/assay/recipes/; chown -R assay: /etc/assay/recipes"
  await on $host 'assay recipes --json | grep -q "\"ready\":true"'
done
on pc1 "assay keys create old --role camera --out old.assay; $send --as old.assay ${boards[0]}" >/dev/null 2>&1
on pc3 "$send --simulated ${boards[0]}" >/dev/null 2>&1

steps=0 pastes=0 token=
while IFS= read -r -u 3 line; do
  host=${line%%\$ *} command=${line#*\$ } input=
  case $command in
    *'assayd init'* | *'assayd join'*) input=$token pastes=$((pastes + 1)) ;;
    *'users add'*) input='correct horse' ;;
  esac
  [ "$line" != 'pc2$ sudo assayd join' ] || provoke_failures
  steps=$((steps + 1))
  echo "$line"
  on "$host" "$command" <<<"$input" >step.log 2>&1 || { cat step.log; die "step $steps failed"; }
  sed -E 's/^(assay-[a-z]+:.{12}).*/\1.../; s/^/    /' step.log
  [ "$line" != 'pc2$ sudo assayd join' ] || refused pc3 'assayd join' 'was used'
  token=$(grep -E '^assay-[a-z]+:' step.log || echo "$token")
  [[ $command != *create-database* ]] || first_command=$command first_token=$token
done 3< <(grep -E '^pc[0-9]\$ ' cluster.md)

members() { [ "$(on "$1" 'assay cluster --json || true' | grep -o '"grpc":"10\.9\.0\.' | wc -l)" = "$2" ]; } # HOST COUNT
passes() { on "$1" "assay interlock $(basename "$2" .jpg) --line line-1 --station station-1"; } # HOST IMAGE
for host in "${hosts[@]}"; do
  await members "$host" 3
  [ -z "$(on "$host" 'find /var/lib/assay ! -user assay')" ] || die "$host has files that the node does not own"
done
[ "$(on pc1 "$first_command" 2>/dev/null)" = "$first_token" ] || die "a second create-database gives another token"
await passes pc3 "${boards[0]}"
await on pc2 'assay recipes --json | grep -q "\"ready\":true"'
on pc1 "$send --as old.assay --addr 10.9.0.2:7070 ${boards[1]}" >/dev/null
echo "pc1's earlier part passes at pc3, and its earlier credential works at pc2"

for host in "${hosts[@]}"; do on "$host" 'systemctl stop assayd'; done
for host in pc2 pc3; do on $host 'systemctl start assayd'; done
await members pc2 2
echo "pc2 and pc3 find each other while the first node is off"
await on pc2 'assay recipes --json | grep -q "\"ready\":true"'
on pc1 "$send --as top.assay ${boards[2]}"
await passes pc3 "${boards[2]}"
echo "a frame was judged through the guide's credential, and the interlock of pc3 says yes"

echo "test-cluster-guide: $steps typed commands, and $pastes pasted tokens (at most 10 commands); passed in $SECONDS s"
[ "$steps" -le 10 ]
