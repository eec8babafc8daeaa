package node

import (
	"context"

	"github.com/assay-vision/assay/internal/delivery"
)

func (n *Node) openDelivery(ctx context.Context) (err error) {
	self := delivery.Node{
		Name:      n.cfg.Name(),
		Version:   n.version,
		Readiness: n.brokerReadiness,
	}
	n.outbox, err = delivery.New(ctx, self, n.settings.Current().Delivery.Destinations(), n.store, n.log, n.reg)
	return err
}
