package delivery

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Feature returns the delivery API, the background delivery and its status warnings.
func (o *Outbox) Feature() api.Feature {
	return api.Feature{Mount: o.mount, Run: o.Run, Warnings: o.Warnings}
}

func (o *Outbox) mount(host *api.Host) {
	assayv1.RegisterDeliveryServiceServer(host.GRPC, handlers{Host: host, outbox: o})
}

type handlers struct {
	assayv1.UnsafeDeliveryServiceServer
	*api.Host
	outbox *Outbox
}

func (s handlers) ListDeliveries(
	ctx context.Context,
	_ *assayv1.ListDeliveriesRequest,
) (*assayv1.ListDeliveriesResponse, error) {
	all, err := s.outbox.Deliveries(ctx)
	if err != nil {
		return nil, fmt.Errorf("list deliveries: %w", err)
	}
	awaitsTakeover := s.outbox.node.AwaitsTakeover != nil && s.outbox.node.AwaitsTakeover()
	resp := &assayv1.ListDeliveriesResponse{}
	for _, d := range all {
		m := &assayv1.Delivery{
			Name:         d.Name,
			Url:          d.URL,
			Backlog:      int32(min(d.Behind, 1<<30)),
			FailingSince: proto.FromTime(d.FailingSince),
			LastError:    d.LastError,
			Refused:      int32(min(d.Refused, 1<<30)),

			AwaitsTakeover: awaitsTakeover,
		}
		for _, r := range d.Latest {
			refused := &assayv1.RefusedPart{
				Id:       string(r.Part),
				Serial:   r.Serial,
				Revision: r.Revision,
				Error:    r.Error,
				At:       proto.FromTime(r.At),
			}
			if access.Caller(ctx).Role.Grants(access.Administer) {
				refused.Answer = r.Answer
			}
			m.LatestRefused = append(m.LatestRefused, refused)
		}
		resp.Deliveries = append(resp.Deliveries, m)
	}
	return resp, nil
}

func (s handlers) Redeliver(ctx context.Context, r *assayv1.RedeliverRequest) (*assayv1.RedeliverResponse, error) {
	err := proto.ValidTime("from", r.GetFrom())
	if err == nil && r.GetFrom() == nil {
		err = fmt.Errorf("%w: from is missing: give the start time of the redelivery", inspection.ErrInvalid)
	}
	if err == nil {
		err = s.outbox.Redeliver(ctx, r.GetName(), proto.ToTime(r.GetFrom()))
	}
	if err != nil {
		return nil, err
	}
	s.Audit.Record(ctx, inspection.AuditEntry{
		Action:  "consumer.redeliver",
		Subject: r.GetName(),
		Detail:  "all parts from " + proto.ToTime(r.GetFrom()).UTC().Format(time.RFC3339),
	})
	return &assayv1.RedeliverResponse{}, nil
}
