package chaos

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/test/testbed"
)

// littleMemory gives all nodes a memory limit that they always exceed, so each keeps only the products that it needs.
func littleMemory(p *plant) {
	for _, n := range p.nodes {
		n.Settings = append(n.Settings, "models.memory_limit=1MiB")
	}
}

// coldFailover checks a failover to a node that must first load the product. Only node b runs the product, so the other
// nodes have merely fetched its files when node b is killed.
func coldFailover(p *plant) {
	digest := p.b.pushProduct()
	cfg := camera.DefaultStream()
	cfg.Line = lineName
	cfg.Station = pushedProduct
	cfg.Camera = views[0]
	cfg.Recipe = pushedProduct
	cfg.Addrs = []string{p.b.Addr(testbed.GRPCPort)}
	p.loadOnlyAtFirstAddress(cfg)
	stream, err := camera.NewStream(cfg, p.log)
	p.must(err)
	p.must(stream.Connect(p.ctx))
	p.expectProduct(stream, "before", digest)
	p.await("the other nodes to unload the product, and the status to name it", func() bool {
		return p.a.hasUnloaded(pushedProduct) && p.c.hasUnloaded(pushedProduct) &&
			bytes.Contains(p.a.get("/v1/status", time.Second).body, []byte("RECIPES_WITHOUT_STANDBY"))
	})

	p.b.Kill()
	p.expectProduct(stream, "after", digest)
	if p.a.hasUnloaded(pushedProduct) && p.c.hasUnloaded(pushedProduct) {
		p.must(fmt.Errorf("no node has the product %s loaded after the failover", pushedProduct))
	}
	p.expectYes(4)
	p.must(stream.Close(p.ctx))
	p.b.Launch()
	p.expectYes(3)
}

// loadOnlyAtFirstAddress makes a camera's first node load the camera's recipe. An ordinary camera that finds this node
// still loading asks the other nodes straight away, and they then load the recipe too and keep it for a minute.
func (p *plant) loadOnlyAtFirstAddress(cfg camera.StreamConfig) {
	cfg.BackoffMin = 5 * time.Second
	cfg.BackoffMax = cfg.BackoffMin
	cfg.ReadyWait = waitTimeout
	patient, err := camera.NewStream(cfg, p.log)
	p.must(err)
	p.must(patient.Connect(p.ctx))
	p.must(patient.Close(p.ctx))
}

func (n *node) hasUnloaded(recipe string) bool {
	var status assayv1.GetStatusResponse
	err := n.get("/v1/status", waitTimeout).decode(&status)
	return err == nil && slices.Contains(status.GetMemory().GetUnloaded(), recipe)
}
