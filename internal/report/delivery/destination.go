package delivery

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/partdetails"
	"github.com/assay-vision/assay/proto"
)

const (
	requestTimeout    = 10 * time.Second
	defaultRetryPause = time.Second
	maxBackoffFactor  = 300 // longest pause, in units of Subscription.Pause
)

// Destination is a Webhook, MQTT, CFX, Files or Unavailable.
type Destination interface {
	// open validates the settings. It does no I/O: a receiver that is down must not keep a node from starting.
	open(Node, Store) (receiver, error)
}

// Subscription is what all destinations have in common.
type Subscription struct {
	Name   string         // identifies the saved cursor; unique among all destinations
	Filter trace.RunQuery // only Line and Station apply to alarms
	Alarms bool           // also send alarms, with a cursor of their own
	Pause  time.Duration  // before the second try, and the unit of all later pauses; 0 means 1 s
	// Version must change whenever anything else of the destination does. See Outbox.Configure.
	Version string
}

// CursorNames returns the name of the cursor of the parts, and that of the alarms if there is one.
func (s Subscription) CursorNames() []string {
	if s.Alarms {
		return []string{s.Name, s.Name + alarmsSuffix}
	}
	return []string{s.Name}
}

func (s Subscription) retryPause() time.Duration {
	return cmp.Or(s.Pause, defaultRetryPause)
}

// backoff returns the pause after the given number of failures: capped exponential backoff with jitter.
func (s Subscription) backoff(failures int) time.Duration {
	d := s.retryPause() * time.Duration(min(1<<min(failures-1, 16), maxBackoffFactor))
	return d/2 + rand.N(d/2+1)
}

func (s Subscription) pageQuery() trace.RunQuery {
	q := s.Filter
	q.Limit = pageSize
	return q
}

// partJSON returns the body of a part's message.
func partJSON(ctx context.Context, details partdetails.Reader, p trace.Run) ([]byte, error) {
	messages, err := details.Messages(ctx, p)
	if err != nil {
		return nil, err
	}
	body, err := proto.PartJSON(messages[0])
	if err != nil {
		return nil, refusalError{fmt.Errorf("write part %s: %w", p.ID, err)}
	}
	return body, nil
}

// receiver is an opened Destination.
type receiver struct {
	Subscription
	kind    string     // for messages, such as "webhook"
	address string     // for the status: it contains no secret
	sink    sink       // nil: the destination is Unavailable
	sender  partSender // nil where parts are delivered in batches
	// obstacle says why this node should leave the lease to others. It may be nil.
	obstacle func(context.Context) error
}

// sink implements one receiver's protocol. It is safe for concurrent use. Its errors appear in the node's status, so
// they must contain no secret and no serial.
type sink interface {
	newFeed(*consumer) feed
	sendAlarm(context.Context, alarm.Alarm) error
	// run owns the connection until ctx ends, also on a node without the lease. It reports faults that it finds
	// between deliveries, and nil when they are gone.
	run(ctx context.Context, report func(error))
}

// partSender delivers one part. nil means that the receiver has acknowledged it.
type partSender interface {
	sendPart(context.Context, trace.Run, chainLink) error
}
