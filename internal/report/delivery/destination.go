package delivery

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/report/partdetails"
	"github.com/assay-vision/assay/proto"
)

const requestTimeout = 10 * time.Second

func (s receiver) pageQuery() trace.RunQuery {
	q := s.Filter
	q.Limit = pageSize
	return q
}

// partJSON returns the body of a part's message.
func partJSON(ctx context.Context, details partdetails.Reader, run trace.Run) ([]byte, error) {
	messages, err := details.Messages(ctx, run)
	if err != nil {
		return nil, err
	}
	body, err := proto.PartJSON(messages[0])
	if err != nil {
		return nil, refusalError{fmt.Errorf("write part %s: %w", run.ID, err)}
	}
	return body, nil
}

// openAll validates the destinations and creates a receiver for each. It makes no connections.
func openAll(destinations []destination.Destination, node Node, st Store) (all []receiver, _ error) {
	if err := destination.Validate(destinations); err != nil {
		return nil, err
	}
	for _, d := range destinations {
		switch d := d.(type) {
		case destination.Webhook:
			all = append(all, openWebhook(d, node, st))
		case destination.MQTT:
			all = append(all, openMQTT(d.WithDefaults(), node, st))
		case destination.CFX:
			all = append(all, openCFX(d.WithDefaults(), node, st))
		case destination.Files:
			all = append(all, openFiles(d.WithDefaults(), node, st))
		case destination.Unavailable:
			obstacle := func(context.Context) error { return d.Reason }
			all = append(all, receiver{Subscription: d.Subscription, kind: "consumer", obstacle: obstacle})
		default:
			return nil, fmt.Errorf("%w: there is no sender for a %T", inspection.ErrInvalid, d)
		}
	}
	return all, nil
}

// receiver is a configured destination, such as a webhook, together with the code that sends to it.
type receiver struct {
	destination.Subscription
	kind    string     // kind names the type of destination in messages, such as "webhook".
	address string     // address is shown in the node's status, so it must contain no secret.
	sink    sink       // sink implements the protocol. It is nil if the destination is unavailable on this node.
	sender  partSender // sender sends single parts. It is nil for a folder, which gets parts in batches.
	// obstacle returns an error if this node cannot deliver and should let another node take over. It may be nil.
	obstacle func(context.Context) error
}

// sink implements one receiver's protocol. It is safe for concurrent use. Its errors appear in the node's status, so
// they must contain no secret and no serial.
type sink interface {
	newFeed(*consumer) feed
	sendAlarm(context.Context, alarm.Alarm) error
	// run keeps the connection to the destination open until ctx ends, even while another node is responsible for
	// deliveries. It calls report(err) for a failure that occurs between deliveries, and report(nil) on recovery.
	run(ctx context.Context, report func(error))
}

// partSender delivers one part. A nil error means that the receiver has acknowledged the part.
type partSender interface {
	sendPart(context.Context, trace.Run, chainLink) error
}
