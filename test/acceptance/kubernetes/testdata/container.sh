#!/usr/bin/env bash
# container.sh ROOT UID:GID GROUP [SOURCE TARGET ro|rw]... -- COMMAND...
# Runs a command as a container runtime would: in a read-only root with this machine's libraries, without capabilities.
# It needs a mount namespace of its own.
set -euo pipefail
root=$1 user=$2 group=$3
shift 3
mount -t tmpfs -o mode=755 root "$root"
mkdir "$root"/{etc,proc,sys,usr}
ln -s usr/{bin,lib,lib64} "$root"
cp -a /etc/{alternatives,ld.so.cache} "$root/etc"
echo 'hosts: files' >"$root/etc/nsswitch.conf"
echo 'multi on' >"$root/etc/host.conf"
mount --bind -o ro /usr "$root/usr"
mount -t proc proc "$root/proc"
mount --bind -o ro /sys "$root/sys"
while [ "$1" != -- ]; do
  if [ -d "$1" ]; then mkdir -p "$root$2"; else install -D /dev/null "$root$2"; fi
  mount --bind -o "$3" "$1" "$root$2"
  shift 3
done
mount -o remount,ro,bind "$root"
exec chroot "$root" setpriv --reuid "${user%:*}" --regid "${user#*:}" --groups "$group" \
  --no-new-privs --bounding-set -all "$@"
