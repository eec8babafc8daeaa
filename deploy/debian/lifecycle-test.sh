#!/usr/bin/env bash
# A package's life, inside the throw-away Debian of scripts/test-package.sh.
set -Eeuo pipefail
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND"; tail -n 20 /root/*.log; journalctl --no-pager -n 30 -u assayd' ERR
cd /packages
install_packages() { apt-get install -y --no-install-recommends "$@" >/root/apt.log 2>&1; }
await() { for _ in $(seq 120); do "$@" >/root/await.log 2>&1 && return; sleep 1; done; false; }
property() { systemctl show --value -p "$1" assayd; }
results() { assay results --json --limit 1000 | grep -oE '"(id|verdict)":"[^"]*"'; }
unchanged() { await assay status && [ "$(results)" = "$recorded" ] && assay users list | grep anna >/dev/null; }

install_packages ./assayd_*.deb ./assay_*.deb
grep -q 'assay users add' /root/apt.log
systemctl -q is-enabled assayd
systemctl -q is-active assayd
[ "$(stat -c %U "/proc/$(property MainPID)")" = assay ]
libraries=$(ldd /usr/bin/assayd | wc -l)
echo "installed and running; lines of ldd: $libraries (at most 8)"
[ "$libraries" -le 8 ]
# Benchmarks run as root. The service must get the same tuning in its sandbox (ADR 0009).
slowed=$(for thread in "/proc/$(property MainPID)"/task/*; do cat "/proc/${thread##*/}/timerslack_ns" || true; done | grep -cx 2000000)
echo "threads with a timer slack of 2 ms: $slowed (want 1)"
[ "$slowed" = 1 ]
echo "Go's sysmon thread is slowed without a privilege"
systemd-analyze security --offline=true --threshold=20 /lib/systemd/system/assayd.service | tail -n 1
systemd-analyze verify --man=no /lib/systemd/system/assayd.service
for group in render video; do
  grep -qE "^Groups:.*\b$(getent group $group | cut -d: -f3)\b" "/proc/$(property MainPID)/status"
done
[ "$(property PrivateDevices) $(property DevicePolicy)" = "no closed" ]
[ "$(property DeviceAllow | grep -cxE 'char-(drm|nvidia\*) rw')" = 2 ]
nsenter --mount --target "$(property MainPID)" setpriv --reuid=assay touch /var/cache/assay/shader
echo "the service may open GPUs, and write a shader cache"

await grep -q '^https://127.0.0.1:7071/#start?token=' /var/lib/assay/first-admin.url
head -c 18 /dev/urandom | base64 | assay users add anna --role admin >/root/users.log
assay render /root/boards --set demo --boards 20 --products 1 >/root/render.log
chown -R assay: /root/boards/recipes
cp -a /root/boards/recipes/* /etc/assay/recipes/
await assay status
assay keys create top --role camera --out /root/top.assay >/root/keys.log
send=(assay stream --as /root/top.assay --recipe rendered-detect --reference demo-p00 --view top)
"${send[@]}" /root/boards/images/*.jpg >/root/stream.log
recorded=$(results)
[[ $recorded == *PASS* && $recorded == *FAIL* ]]
echo "judged: $(assay results --json --limit 1000 | wc -l) boards"
if setpriv --reuid=65534 assay results >/root/nobody.log 2>&1; then false; fi
echo "a local user without a credential is refused"

# The next version has the same files. The administrator has edited the configuration and shortened the watchdog.
echo '# edited' >>/etc/assay/assay.yaml
mkdir /etc/systemd/system/assayd.service.d
printf '[Service]\nWatchdogSec=10\n' >/etc/systemd/system/assayd.service.d/quick.conf
dpkg-deb -R assayd_*.deb /root/next
sed -i 's/^Version: .*/&+next/' /root/next/DEBIAN/control
dpkg-deb -Znone -b /root/next next.deb >/dev/null
# The CUDA libraries are those of a former version.
cuda=/usr/lib/assay/cuda-1.0.0-0123abcd
mkdir $cuda
ln -s "${cuda##*/}/libonnxruntime_providers_cuda.so" /usr/lib/assay/
before=$(property MainPID)
install_packages ./next.deb
grep -q 'for another version of Assay' /root/apt.log
[ "$(property MainPID)" != "$before" ]
grep -q edited /etc/assay/assay.yaml
unchanged
echo "upgraded: restarted, with the same configuration, account and results"

sleep 15
[ "$(property NRestarts)" = 0 ]
kill -STOP "$(property MainPID)"
restarted() { [ "$(property NRestarts)" = 1 ]; }
await restarted
unchanged
echo "the watchdog leaves a healthy node alone, and restarts a frozen one"

for how in remove purge; do
  apt-get -y $how assayd >/root/apt.log 2>&1
  [ "$(property MainPID)" = 0 ]
  [ ! -e /usr/bin/assayd ]
  left=$(find /usr/lib/assay /var/cache -maxdepth 2 \( -name '*cuda*' -o -name shader \) | wc -l)
  case $how in remove) [ "$left" = 3 ] ;; purge) [ "$left" = 0 ] ;; esac
  install_packages ./next.deb
  unchanged
  echo "after $how and a new install, the results are still there"
done

install -o assay -m 0644 marked.yaml /etc/assay/recipes/
reads_code() {
  assay stream --as /root/top.assay --recipe marked --camera codes --no-serial code.png || true
  assay results --json --serial PC00000049 | grep PASS
}
await reads_code
echo "the packaged zxing-cpp reads a serial"

# The service teaches in its sandbox. The root has no network.
assay render /tmp/covers --covers >/root/render.log
assay teach --name cover --grade fine --size 128 --release /tmp/covers/good >/root/teach.log 2>&1
grep -q 'cover@1 has grade fine' /root/teach.log
echo "the service teaches grade fine without a download"

install_packages ./assay-video_*.deb
"${send[@]}" --camera video --video clip.mp4 >/root/video.log 2>&1 || [ $? = 3 ] # the clip shows no board
[ "$(assay results --json --camera video | wc -l)" = 5 ]
echo "assay-video decodes 5 of 5 frames"
