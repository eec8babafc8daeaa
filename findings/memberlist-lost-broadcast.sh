#!/usr/bin/env bash
# version:  github.com/hashicorp/memberlist v0.7.0
# expected: a queue holds the newest broadcast of each of two senders
# seen:     one takes the other's place when both are of one length. The first sender's is never sent, and its
#           Finished is never called
# follows:  keep one in the queue that is too long to be sent: the queue counts its messages anew whenever it becomes
#           empty, and a message that
#           replaces the only one empties it for a moment
set -euo pipefail
dir=$(mktemp -d); trap 'chmod -R u+w "$dir"; rm -rf "$dir"' EXIT; cd "$dir"
export GOFLAGS=-mod=mod

cat >main.go <<'GO'
package main

import (
	"fmt"

	"github.com/hashicorp/memberlist"
)

type state struct{ sender, text string }

func (s state) Message() []byte { return []byte(s.sender + s.text) }
func (s state) Finished()       {}
func (s state) Invalidates(old memberlist.Broadcast) bool { return old.(state).sender == s.sender }

func main() {
	q := memberlist.TransmitLimitedQueue{NumNodes: func() int { return 2 }, RetransmitMult: 4}
	for _, s := range []state{{"a", "1"}, {"a", "2"}, {"a", "3"}, {"b", "1"}} {
		q.QueueBroadcast(s)
	}
	fmt.Printf("%s\n", q.GetBroadcasts(0, 1400))
}
GO
go mod init example.com/queue >/dev/null 2>&1
go get github.com/hashicorp/memberlist@v0.7.0 >/dev/null 2>&1
seen=$(go run .)
echo "expected: [b1 a3], the newest of a and of b"
echo "seen:     $seen"
[ "$seen" = "[b1]" ] || { echo "the behaviour has changed" >&2; exit 1; }
