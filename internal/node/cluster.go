package node

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/ingest"
)

// openCluster starts the gossip listener, if one is configured. The node does not contact its peers until joinCluster
// is called.
func (n *Node) openCluster(ctx context.Context) error {
	gossip := n.cfg.GossipAddress()
	if gossip == "" {
		return nil
	}
	if err := n.openLocalCerts(); err != nil {
		return err
	}
	id, err := n.store.ID()
	if err != nil {
		return err
	}
	database, err := n.store.DatabaseID(ctx)
	if err != nil {
		return err
	}
	c := n.cfg.Cluster
	cc := cluster.Config{
		Name:       n.cfg.Name(),
		ID:         ulid.Make().String(),
		Store:      id,
		Database:   database,
		Version:    n.version,
		Listen:     gossip,
		Advertise:  n.advertisedHost(ctx),
		PublicHost: n.cfg.Listen.PublicHost,
		Label:      c.Name,
		Join:       c.Join,
		Transport:  n.transport,
	}
	if c.KeyFile != "" {
		file, err := os.ReadFile(c.KeyFile)
		if err != nil {
			return fmt.Errorf("read cluster.key_file: %w", err)
		}
		if cc.Keys, err = cluster.ParseKeys(file); err != nil {
			return fmt.Errorf("cluster.key_file %s: %w", c.KeyFile, err)
		}
	}
	if n.members, err = cluster.New(ctx, cc, n.log, n.reg); err != nil {
		return err
	}
	n.onClose(n.members.Close)
	n.openRelay()
	return nil
}

// imageSource returns the API's access to stored images. In a cluster, it can also fetch images from the other nodes.
func (n *Node) imageSource() api.Images {
	if n.members == nil {
		return n.images
	}
	n.peers = cluster.NewPeers(n.cfg.Name(), n.images, n.members.Members, n.transport)
	n.onClose(n.peers.Close)
	return n.peers
}

// peerEngine returns the inference engine that judges frames forwarded by other nodes, or nil on a standalone node.
func (n *Node) peerEngine() ingest.Engine {
	if n.members == nil {
		return nil
	}
	return n.engine
}

// joinCluster joins the cluster and publishes this node's addresses. It fails if another node has the same name.
func (n *Node) joinCluster(ctx context.Context) error {
	if n.members == nil {
		return nil
	}
	n.members.SetLoad(n.engine.Load)
	n.members.SetDevices(n.engine.Devices)
	n.addresses = inspection.NodeAddresses{Name: n.cfg.Name(), Gossip: n.members.Addr()}
	n.addresses.GRPC, n.addresses.HTTP = n.server.ClientAddresses()
	n.seedFromDirectory()
	if err := n.members.Join(ctx, n.GRPCAddr(), n.HTTPAddr()); err != nil {
		return err
	}
	// Write our addresses to the database only after Join has succeeded. Otherwise a node with a duplicate name would
	// overwrite the original node's addresses.
	return n.listSelf(ctx)
}

// advertiseReady tells the other nodes, by gossip, which recipes and models this node is ready to run. It sends every
// change until ctx ends.
func (n *Node) advertiseReady(ctx context.Context) {
	var lastSent cluster.ReadySet
	for {
		var ready cluster.ReadySet
		changed := n.catalog.EachReady(ready.Add)
		if ready != lastSent {
			lastSent = ready
			n.members.SetReady(ready)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// clusterView implements server.Cluster. A standalone node is a cluster of one.
type clusterView struct{ n *Node }

var _ server.Cluster = clusterView{}

func (o clusterView) Members() []inspection.MemberStatus {
	recipes := o.n.catalog.Recipes()
	own := func(r inspection.RecipeStatus, _ inspection.ModelRef) bool {
		return r.Warm()
	}
	if o.n.members == nil {
		return []inspection.MemberStatus{{
			Name:    o.n.cfg.Name(),
			Version: o.n.version,
			GRPC:    o.n.GRPCAddr(),
			HTTP:    o.n.HTTPAddr(),
			Load:    o.n.engine.Load(),
			Heard:   time.Now(),
			Devices: o.n.engine.Devices(),
			Ready:   o.readyRecipes(recipes, own),
		}}
	}
	all := []inspection.MemberStatus{fromMember(o.n.members.Self())}
	// For this node, take the device list from the engine, because the gossiped list omits some details.
	all[0].Devices = o.n.engine.Devices()
	all[0].Ready = o.readyRecipes(recipes, own)
	for _, m := range o.n.members.Members() {
		peer := fromMember(m)
		peer.Ready = o.readyRecipes(recipes, func(r inspection.RecipeStatus, model inspection.ModelRef) bool {
			return m.Ready.Has(inspection.Job{Recipe: r.Recipe, Model: model})
		})
		all = append(all, peer)
	}
	return all
}

// readyRecipes lists the recipes that a cluster member is ready to run, as "RECIPE by MODEL@VERSION". Members advertise
// hashes rather than names, so readyRecipes goes through this node's recipes and calls `has` to test whether the member
// has each.
func (o clusterView) readyRecipes(
	recipes []inspection.RecipeStatus,
	has func(inspection.RecipeStatus, inspection.ModelRef) bool,
) (ready []string) {
	for _, r := range recipes {
		model := r.Model
		if !r.Ready {
			model = r.Recipe.ResolveModels(o.n.models.Resolve)
		}
		if model.Digest != "" && has(r, model) {
			ready = append(ready, r.Recipe.Name+" by "+cmp.Or(model.Label(), "its tools"))
		}
	}
	return ready
}

func fromMember(m cluster.Member) inspection.MemberStatus {
	return inspection.MemberStatus{
		Name:     m.Name,
		Version:  m.Version,
		GRPC:     m.GRPC,
		HTTP:     m.HTTP,
		Verified: m.Verified,
		Draining: m.Draining,
		Load:     m.Load,
		Heard:    m.LoadReceivedAt,
		Devices:  m.Devices.List(),
	}
}

func (o clusterView) Changed() <-chan struct{} {
	if o.n.members == nil {
		return nil
	}
	return o.n.members.Changed()
}

func (o clusterView) Warnings() []inspection.Problem {
	if o.n.members == nil {
		return nil
	}
	return o.n.members.Warnings()
}

func (o clusterView) Connect(node string) (grpc.ClientConnInterface, error) {
	if o.n.peers == nil {
		return nil, fmt.Errorf("node %s: %w: this node has no cluster", node, inspection.ErrNotFound)
	}
	return o.n.peers.Connect(node)
}
