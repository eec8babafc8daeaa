package node

import (
	"cmp"
	"context"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/plant/settings"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/report/partdetails"
	"github.com/assay-vision/assay/internal/report/webhooks"
	"github.com/assay-vision/assay/internal/server/api"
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
	n.webhookSecrets = webhooks.NewSecrets(n.store)
	n.outbox, err = delivery.New(
		ctx,
		self,
		n.destinations(ctx, n.settings.Current().Delivery),
		delivery.SQLStore{Store: n.store},
		n.log,
		n.reg,
	)
	return err
}

func (n *Node) destinations(ctx context.Context, settings config.Delivery) []destination.Destination {
	return settings.Destinations(func(id string) (string, error) { return n.webhookSecrets.Find(ctx, id) })
}

func (n *Node) deleteRemovedSecrets(ctx context.Context, _ *settings.Values) error {
	if err := n.plant.Sync(ctx); err != nil {
		return err
	}
	return n.webhookSecrets.DeleteRemoved(ctx, n.plant.History(inspection.RevisionSettings, config.SectionDelivery))
}

func (n *Node) webhookFeature() api.Feature {
	current := func() (config.Delivery, int) {
		v := n.settings.Current()
		return v.Delivery, v.Revisions[config.SectionDelivery]
	}
	settings := plantSettings{n.settings, n}
	return webhooks.Feature(webhooks.Deps{Current: current, Settings: settings, Secrets: n.webhookSecrets})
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
