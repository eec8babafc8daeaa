package delivery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/Azure/go-amqp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/delivery/cfx"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
)

// handleReserved lists the characters that have a special meaning in an AMQP routing key. They must be escaped in the
// names that make up a CFX handle, which identifies a message's sender.
const handleReserved = ".*#"

// amqpDefaultPriority is the message priority that AMQP 1.0 assumes if none is set.
const amqpDefaultPriority = 4

func openCFX(c destination.CFX, node Node, st Store) receiver {
	at, _ := c.Endpoint() // This cannot fail, because the destination has been validated.
	s := &cfxSink{CFX: c, server: at, store: st, check: node.Interlock}
	return receiver{
		Subscription: c.Subscription,
		kind:         "CFX broker",
		address:      at.URL.String(),
		sink:         s,
		sender:       s,
	}
}

type cfxSink struct {
	destination.CFX
	server destination.Endpoint
	store  Store
	check  interlock.CheckFunc

	mu      sync.Mutex // mu is held while a message is sent, for at most requestTimeout.
	socket  net.Conn   // nil while not connected
	conn    *amqp.Conn
	session *amqp.Session
	senders map[string]*amqp.Sender // by target address
}

func (*cfxSink) newFeed(c *consumer) feed { return &sequenceFeed{consumer: c} }

func (s *cfxSink) run(ctx context.Context, _ func(error)) {
	<-ctx.Done()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.disconnect()
}

// sendPart sends the result of the run. CFX messages have no revision numbers, so receivers believe whichever message
// comes last. sendPart therefore ensures that the last message for a serial describes its latest run, even if `run` is
// an older one.
func (s *cfxSink) sendPart(ctx context.Context, run trace.Run, l chainLink) error {
	if run.Serial == "" {
		return s.checkAndSend(ctx, run)
	}
	d, err := s.check(ctx, interlock.Question{Line: run.Line, Station: run.Station, Serial: run.Serial})
	latest := d.Run()
	switch {
	case err != nil:
		return errNoDecision
	// run.Serial has since been added to parts.no_read, so it is a barcode reader's error text rather than a serial
	// number. Leave it out of the message.
	case latest == nil:
		run.Serial = ""
		return s.checkAndSend(ctx, run)
	case latest.ID == run.ID:
		return s.sendRun(ctx, *latest, d)
	// Reusable carriers and challenge parts are inspected again and again under one serial. For them, a later run does
	// not replace `run`.
	case run.Carrier, run.IsChallengePart:
		return s.checkAndSend(ctx, run)
	}
	run.Replaced = true
	if err := s.checkAndSend(ctx, run); err != nil || l != (chainLink{}) || latest.Event == 0 {
		return err
	}
	// This was a retry of an old run. Resend the latest run, so that the receiver does not end up with the old verdict.
	if err := s.sendRun(ctx, *latest, d); !isRefusal(err) {
		return err
	}
	return nil
}

// errNoDecision means that the node could not determine whether a part may pass. The underlying error is hidden because
// it contains the part's serial, which must not appear in the node's status.
var errNoDecision = errors.New("the interlock cannot answer for the part now: if this lasts, see assay status")

// checkAndSend asks the interlock whether the run lets its part pass, and sends `run` with the answer. The question is
// about `run` itself, even if the part has been inspected again since.
func (s *cfxSink) checkAndSend(ctx context.Context, run trace.Run) error {
	d, err := s.check(ctx, interlock.AboutRun(run))
	if err != nil {
		return errNoDecision
	}
	return s.sendRun(ctx, run, d)
}

// sendRun sends the CFX messages for the run. The decision d says whether the part may pass.
func (s *cfxSink) sendRun(ctx context.Context, run trace.Run, d interlock.Decision) error {
	// Postpone the report if a passed part is blocked only temporarily, as after a database restore. There may be no
	// event when the block ends, so a report sent now would never be corrected. Returning a refusalError causes a
	// retry. A suspect part is reported at once, because it gets another event when it is freed.
	refusal := d.Refusal()
	withheld := slices.Contains([]interlock.Refusal{
		interlock.RefusalRestored,
		interlock.RefusalInDoubt,
		interlock.RefusalStopped,
		interlock.RefusalSetup,
	}, refusal)
	if run.Verdict == inspection.Pass && !run.Replaced && withheld && !d.IsSuspect() {
		return refusalError{
			fmt.Errorf("the node withholds Passed while the interlock says %s: 'assay interlock' gives the remedy",
				refusal),
		}
	}
	var results []inspection.Result
	for _, view := range run.Views {
		for _, id := range view.Results {
			r, err := s.store.Get(ctx, id)
			if errors.Is(err, inspection.ErrNotFound) { // The part has expired, and its results are being deleted.
				return refusalError{err}
			}
			if err != nil {
				return err
			}
			results = append(results, r)
		}
	}
	source := s.source(run.Line, run.Station)
	messages := []cfx.Envelope{cfx.UnitsInspected(source, run, d, results)}
	messages = append(messages, cfx.UnitsRepaired(source, run)...)
	for _, message := range messages {
		if err := s.transfer(ctx, message); err != nil {
			return err
		}
	}
	return nil
}

func (s *cfxSink) sendAlarm(ctx context.Context, a alarm.Alarm) error {
	return s.transfer(ctx, cfx.Fault(s.source(a.Line, a.Station), a))
}

func (s *cfxSink) source(line, station string) string {
	return destination.StationFields(line, station).Expand(s.Handle, handleReserved)
}

// transfer sends a message, and waits until the broker confirms that it has queued the message.
func (s *cfxSink) transfer(ctx context.Context, e cfx.Envelope) error {
	e.TimeStamp = time.Now().UTC()
	m, err := amqpMessage(e)
	if err != nil {
		return refusalError{err}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	outcome, err := s.sendWithReceipt(ctx, m)
	if limit, ok := errors.AsType[*amqp.Error](err); ok && limit.Condition == amqp.ErrCondMessageSizeExceeded {
		return refusalError{errors.New("the message is too large for the broker: raise its maximum message size")}
	}
	if err != nil {
		s.disconnect()
		return err
	}
	switch outcome.(type) {
	case *amqp.StateAccepted:
		return nil
	case *amqp.StateReleased:
		return fmt.Errorf("the message reached no queue: bind one to %s, with a key that matches %s",
			s.Address, *m.Properties.Subject)
	default:
		return fmt.Errorf("the broker rejects the message: check whether a queue of %s is full", s.Address)
	}
}

// sendWithReceipt sends m and returns the broker's report on the delivery. A plain Send would succeed even if no queue
// received the message. The caller must hold mu.
func (s *cfxSink) sendWithReceipt(ctx context.Context, m *amqp.Message) (outcome amqp.DeliveryState, err error) {
	if s.session == nil {
		if err := s.connect(ctx); err != nil {
			return nil, err
		}
	}
	target := targetAddress(s.Address, *m.Properties.Subject)
	if s.senders[target] == nil {
		if s.senders[target], err = s.session.NewSender(ctx, target, nil); err != nil {
			return nil, fmt.Errorf("cannot send to %s: %w: check that it exists, and that the user may write to it",
				s.Address, err)
		}
	}
	receipt, err := s.senders[target].SendWithReceipt(ctx, m, nil)
	if err == nil {
		outcome, err = receipt.Wait(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("the broker has not acknowledged a message: %w", err)
	}
	return outcome, nil
}

func (s *cfxSink) connect(ctx context.Context) (err error) {
	if s.socket, err = dial(ctx, s.server); err != nil {
		return err
	}
	options := &amqp.ConnOptions{HostName: s.server.URL.Hostname(), SASLType: amqp.SASLTypeAnonymous()}
	if s.User != "" {
		options.SASLType = amqp.SASLTypePlain(s.User, s.Password)
	}
	if s.VirtualHost != "" {
		options.HostName = "vhost:" + s.VirtualHost
	}
	if s.conn, err = amqp.NewConn(ctx, s.socket, options); err != nil {
		return fmt.Errorf(
			"cannot log in: %w: check user, password_file and virtual_host, and that the broker speaks AMQP 1.0", err,
		)
	}
	if s.session, err = s.conn.NewSession(ctx, nil); err != nil {
		return fmt.Errorf("the broker refuses a session: %w", err)
	}
	s.senders = map[string]*amqp.Sender{}
	return nil
}

// targetAddress adds the routing key to an address of RabbitMQ 4 that names only an exchange. RabbitMQ ignores a
// message's subject, and would route with an empty key. Any other address stays as it is.
func targetAddress(address, routingKey string) string {
	if exchange, ok := strings.CutPrefix(address, "/exchanges/"); !ok || strings.Contains(exchange, "/") {
		return address
	}
	return address + "/" + strings.ReplaceAll(url.QueryEscape(routingKey), "+", "%20")
}

func (s *cfxSink) disconnect() {
	socket := s.socket
	if s.conn != nil {
		hung := time.AfterFunc(time.Second, func() { _ = socket.Close() })
		_ = s.conn.Close()
		hung.Stop()
	}
	if socket != nil {
		_ = socket.Close()
	}
	s.socket = nil
	s.conn = nil
	s.session = nil
	s.senders = nil
}

// amqpMessage encodes an envelope with the same headers as the CFX SDK, because brokers route by these headers.
func amqpMessage(e cfx.Envelope) (*amqp.Message, error) {
	body, err := json.Marshal(e)
	if err != nil {
		return nil, fmt.Errorf("write %s: %w", e.MessageName, err)
	}
	return &amqp.Message{
		Data:   [][]byte{body},
		Header: &amqp.MessageHeader{Durable: true, Priority: amqpDefaultPriority},
		Properties: &amqp.MessageProperties{
			MessageID:    e.UniqueID,
			ReplyTo:      &e.Source,
			Subject:      new(e.Source + "." + e.MessageName),
			ContentType:  new(`application/json; charset="utf-8"`),
			CreationTime: &e.TimeStamp,
		},
		ApplicationProperties: map[string]any{
			"cfx-topic":   e.Topic(),
			"cfx-message": e.MessageName,
			"cfx-handle":  e.Source,
		},
	}, nil
}
