package main

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"

	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/cli/demo"
	"github.com/assay-vision/assay/internal/sim/pgserver"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// clusterPlant contains the directory, database and addresses that the cluster demo's nodes share.
type clusterPlant struct {
	dir      string
	database *pgserver.Server
	gossip   []string // each node's gossip address
}

// launch starts the node with zero-based index i.
func (p clusterPlant) launch(ctx context.Context, i int) (*childnode.Node, error) {
	program, err := childnode.Program()
	if err != nil {
		return nil, err
	}
	settings, err := childnode.FixedPorts()
	if err != nil {
		return nil, err
	}
	settings = append(
		settings,
		"node.name="+nodeName(i),
		"recipes.dir="+filepath.Join(p.dir, "recipes"),
		"listen.cluster="+p.gossip[i],
		fmt.Sprintf("cluster.join=%s,%s", p.gossip[0], p.gossip[1]),
		"record.url="+p.database.URL("postgres"),
		"record.password_file="+p.database.PasswordFile(),
		"cluster.local_ca_file="+filepath.Join(p.dir, "local-ca.pem"),
	)
	if i == fastNode {
		// Profiling finds the model's int8 variant, and lets a single frame use all threads.
		settings = append(settings, fmt.Sprintf("inference.threads=%d", fastThreads()))
	} else {
		// Without profiling, a node runs the model's float graph.
		settings = append(settings, "inference.threads=1", "inference.measure=0", "models.providers=[cpu]")
	}
	return childnode.Launch(ctx, program, filepath.Join(p.dir, nodeName(i)), settings...)
}

// start starts the nodes, and waits until each is ready and has joined the cluster. Even on an error, it returns the
// nodes that it started.
func (p clusterPlant) start(ctx context.Context) (nodes childNodes, err error) {
	for i := range clusterNodes {
		n, err := p.launch(ctx, i)
		if err != nil {
			return nodes, err
		}
		nodes = append(nodes, n)
		// Start the nodes one after another, so that the slow nodes do not disturb the fast node's profiling.
		if err := n.WaitReady(ctx, demo.ReportWaiting); err != nil {
			return nodes, fmt.Errorf("%s: %w", nodeName(i), err)
		}
	}
	for i, n := range nodes {
		if err := waitJoined(ctx, n); err != nil {
			return nodes, fmt.Errorf("%s: %w", nodeName(i), err)
		}
	}
	return nodes, nil
}

// fastNode is the index of the fast node. It has no camera and is never killed, so it also serves the demo's page.
const fastNode = 0

// fastThreads returns the number of the fast node's threads. If possible, each slow node keeps a core for itself.
func fastThreads() int { return min(max(runtime.GOMAXPROCS(0)-(clusterNodes-1), 2), 4) }

// nodeName returns the name of the node with index i: "fast", "slow-1" or "slow-2".
func nodeName(i int) string {
	if i == fastNode {
		return "fast"
	}
	return fmt.Sprintf("slow-%d", i)
}

// waitJoined waits until a node is ready and lists all other nodes as members.
func waitJoined(ctx context.Context, n *childnode.Node) error {
	if err := n.WaitReady(ctx, demo.ReportWaiting); err != nil {
		return err
	}
	conn, err := n.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	return pollUntil(ctx, "the nodes know each other", func(ctx context.Context) (bool, error) {
		resp, err := assayv1.NewClusterServiceClient(conn).ListMembers(ctx, &assayv1.ListMembersRequest{})
		return len(resp.GetMembers()) == clusterNodes, err
	})
}
