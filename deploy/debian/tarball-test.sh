#!/usr/bin/env bash
# The tarball, inside the throw-away Debian of scripts/test-package.sh, before any package of Assay is installed.
# A user without privileges unpacks it into a folder with a space in its name, and calls it through symlinks.
set -Eeuo pipefail
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND"; tail -n 20 ~/*.log' ERR
HOME=$(mktemp -d)
cd
await() { for _ in $(seq 120); do "$@" >await.log 2>&1 && return; sleep 1; done; false; }

[ ! -e /usr/lib/assay ]
mkdir 'line 3' links recipes
tar -C 'line 3' --strip-components=1 -xf /packages/assay_*_linux_amd64.tar.gz
ln -s ~/'line 3'/{assay,assayd,assay-opcua} links/
PATH=~/links:$PATH

assay-opcua --version >opcua.log
assay demo --boards 10 >demo.log 2>&1
echo "tarball: assay-opcua loads, and the demo passes"

cp /packages/marked.yaml recipes/
assayd --set recipes.dir=recipes >node.log 2>&1 &
trap 'kill $!; wait' EXIT
await assay status
assay stream --recipe marked --camera codes --no-serial /packages/code.png >code.log 2>&1
assay results --json --serial PC00000049 | grep PASS >/dev/null
assay stream --recipe marked --camera video --no-serial --video /packages/clip.mp4 >video.log 2>&1 || [ $? = 3 ]
[ "$(assay results --json --camera video | wc -l)" = 5 ]
echo "tarball: the node reads a serial, and gets 5 of 5 frames of a video"

assay render covers --covers >render.log
assay teach --name cover --grade fine --size 128 covers/good >teach.log 2>&1
grep -q 'cover@1 has grade fine' teach.log
echo "tarball: the node teaches grade fine"
