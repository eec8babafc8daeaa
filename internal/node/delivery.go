package node

import (
	"cmp"
	"context"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/report/partdetails"
)

func (n *Node) openDelivery(ctx context.Context) (err error) {
	self := delivery.Node{
		Name:      n.cfg.Name(),
		Version:   n.version,
		Readiness: n.brokerReadiness,
		Site:      n.site(),
		Interlock: n.checkInterlock,

		AwaitsTakeover: n.takeover.Pending,
	}
	n.outbox, err = delivery.New(
		ctx,
		self,
		n.settings.Current().Delivery.Destinations(),
		delivery.SQLStore{Store: n.store},
		n.log,
		n.reg,
	)
	return err
}

// site returns two callbacks: PageURL gives the web console's URL, and Recipe looks up a recipe by name. They may be
// created during startup, but must not be called until the catalog and the server are open.
func (n *Node) site() partdetails.Site {
	own := sync.OnceValue(n.pageURL)
	return partdetails.Site{
		PageURL: func() string { return cmp.Or(n.settings.Current().Delivery.PageURL, own()) },
		Recipe: func(name string) *inspection.Recipe {
			recipe, _, _ := n.catalog.Resolve(name) // the recipe is returned even if its model is not ready
			return recipe
		},
	}
}

func (n *Node) partDetails() partdetails.Reader {
	mayRead := func(ctx context.Context, line string) bool { return access.Caller(ctx).CanAccessLine(line) }
	return partdetails.Reader{Site: n.site(), Store: n.store, MayRead: mayRead}
}
