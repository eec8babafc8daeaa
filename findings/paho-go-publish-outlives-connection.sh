#!/usr/bin/env bash
# version:  github.com/eclipse/paho.golang v0.23.0
# expected: Publish at QoS 1 fails when its connection ends and there is no session in which it could be repeated
# seen:     it waits for all of PacketTimeout (10 s by default), although the client has reconnected long before
# follows:  a sender of one message after another stalls at each restart of the broker. Cancel the context of Publish in
#           OnConnectionDown.
set -euo pipefail
dir=$(mktemp -d); trap 'rm -rf "$dir"' EXIT; cd "$dir"

cat >main.go <<'GO'
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/eclipse/paho.golang/autopaho"
	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
)

func broker(lis net.Listener) { // restarts while a message is on its way
	for {
		conn, _ := lis.Accept()
		packets.ReadPacket(conn)
		packets.NewControlPacket(packets.CONNACK).WriteTo(conn)
		packets.ReadPacket(conn)
		conn.Close()
	}
}

func main() {
	lis, _ := net.Listen("tcp", "127.0.0.1:0")
	go broker(lis)
	ctx := context.Background()
	var connections atomic.Int32
	m, _ := autopaho.NewConnection(ctx, autopaho.ClientConfig{
		ServerUrls:     []*url.URL{{Scheme: "mqtt", Host: lis.Addr().String()}},
		OnConnectionUp: func(*autopaho.ConnectionManager, *paho.Connack) { connections.Add(1) },
	})
	m.AwaitConnection(ctx)
	start := time.Now()
	_, err := m.Publish(ctx, &paho.Publish{Topic: "part", QoS: 1})
	fmt.Println("expected: an error as soon as the first connection ends")
	fmt.Printf("seen:     %q after %.0f s, on connection %d\n", err, time.Since(start).Seconds(), connections.Load())
	if !errors.Is(err, context.DeadlineExceeded) || connections.Load() != 2 {
		log.Fatal("the behaviour has changed")
	}
}
GO
go mod init finding 2>/dev/null
go get github.com/eclipse/paho.golang/autopaho@v0.23.0 2>/dev/null
all_proxy='' go run .
