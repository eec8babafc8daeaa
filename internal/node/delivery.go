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

// site may be called before the catalog and the server are open. Its functions may not.
func (n *Node) site() partdetails.Site {
	own := sync.OnceValue(n.pageURL)
	return partdetails.Site{
		PageURL: func() string { return cmp.Or(n.settings.Current().Delivery.PageURL, own()) },
		Recipe: func(name string) *inspection.Recipe {
			recipe, _, _ := n.catalog.Resolve(name) // its model need not be ready
			return recipe
		},
	}
}

func (n *Node) partDetails() partdetails.Reader {
	mayRead := func(ctx context.Context, line string) bool { return access.Caller(ctx).CanAccessLine(line) }
	return partdetails.Reader{Site: n.site(), Store: n.store, MayRead: mayRead}
}
