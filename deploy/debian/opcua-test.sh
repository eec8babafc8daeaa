#!/usr/bin/env bash
# The life of the package assay-opcua, beside the node that lifecycle-test.sh has left running.
set -Eeuo pipefail
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND"; tail -n 20 /root/{apt,await}.log; journalctl --no-pager -n 30 -u assay-opcua' ERR
cd /packages
install_package() { apt-get install -y --no-install-recommends "$@" ./assay-opcua_*.deb >/root/apt.log 2>&1; }
await() { for _ in $(seq 120); do "$@" >/root/await.log 2>&1 && return; sleep 1; done; false; }
property() { systemctl show --value -p "$1" assay-opcua; }
logged() { journalctl --no-pager "_PID=$(property MainPID)" | grep "$1" >/dev/null; }
# Hello: protocol 0, buffers of 64 KiB, no further limits, and the URL. A server answers Acknowledge.
answers_hello() (
  exec 3<>/dev/tcp/127.0.0.1/4840 &&
    printf 'HELF\070\0\0\0\0\0\0\0\0\0\1\0\0\0\1\0\0\0\0\0\0\0\0\0\030\0\0\0opc.tcp://127.0.0.1:4840' >&3 &&
    [ "$(timeout 5 head -c 4 <&3)" = ACKF ]
)
serves() { answers_hello && logged 'station is served'; }

printf '\narming:\n  stations: [line-1/aoi]\n' >>/etc/assay/assay.yaml
systemctl restart assayd
await assay users list

install_package
grep -q 'assay keys create opcua' /root/apt.log
systemctl -q is-enabled assay-opcua
[ "$(property ActiveState)" = inactive ]
assay keys create opcua --role mes --out /etc/assay-opcua/credential.assay >/root/keys.log
systemctl start assay-opcua
await serves
pid=$(property MainPID)
[ "$(stat -c %U "/proc/$pid")" = assay-opcua ]
[ "$(grep -o '/usr/lib/assay-opcua/lib.*' "/proc/$pid/maps" | sort -u | wc -l)" = 3 ]
[ "$(property NRestarts)" = 0 ]
echo "assay-opcua serves the node's station, as its own user and with its three libraries"
systemd-analyze security --offline=true --threshold=20 /lib/systemd/system/assay-opcua.service | tail -n 1
systemd-analyze verify --man=no /lib/systemd/system/assay-opcua.service
grep -q MPL-2.0 /usr/share/doc/assay-opcua/copyright.libopen62541-1.4
grep -q open62541 /usr/share/doc/assay-opcua/sbom.spdx.json

certificate=$(sha256sum /var/lib/assay-opcua/own/certificate.der)
install_package --reinstall
[ "$(property MainPID)" != "$pid" ]
await serves
[ "$(sha256sum /var/lib/assay-opcua/own/certificate.der)" = "$certificate" ]
apt-get -y purge assay-opcua >/root/apt.log 2>&1
[ "$(property MainPID)" = 0 ]
[ ! -e /usr/lib/assay-opcua ]
[ ! -e /etc/assay-opcua/credential.assay ]
[ "$(sha256sum /var/lib/assay-opcua/own/certificate.der)" = "$certificate" ]
echo "assay-opcua keeps its certificate through an upgrade and a purge"
