package delivery

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/alarm/monitor"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/report/partdetails"
	"github.com/assay-vision/assay/proto"
)

func openWebhook(w destination.Webhook, node Node, st Store) receiver {
	s := &webhookSink{Webhook: w, transport: newTransport(w), details: node.details(st)}
	return receiver{
		Subscription: w.Subscription,
		kind:         "webhook",
		address:      w.RedactedURL(),
		sink:         s,
		sender:       s,
	}
}

// newTransport returns the HTTP transport for a webhook. It ignores the proxy environment variables, because they are
// meant for internet access and the receiver is on the plant network. The transport is used without an http.Client, so
// redirects are not followed.
func newTransport(w destination.Webhook) *http.Transport {
	return &http.Transport{
		DialContext:         (&net.Dialer{Timeout: requestTimeout}).DialContext,
		TLSHandshakeTimeout: requestTimeout,
		TLSClientConfig:     &tls.Config{RootCAs: w.RootCAs},
		MaxIdleConnsPerHost: maxParallel,
		IdleConnTimeout:     time.Minute,
		ForceAttemptHTTP2:   true,
	}
}

type webhookSink struct {
	destination.Webhook
	transport *http.Transport
	details   partdetails.Reader
}

func (*webhookSink) newFeed(c *consumer) feed { return newWindowFeed(c) }

func (s *webhookSink) run(ctx context.Context, _ func(error)) {
	<-ctx.Done()
	s.transport.CloseIdleConnections()
}

func (s *webhookSink) sendPart(ctx context.Context, run trace.Run, _ chainLink) error {
	body, err := partJSON(ctx, s.details, run)
	if err != nil {
		return err
	}
	return s.post(ctx, "part", fmt.Sprintf("%s.%d", run.ID, run.Revision), body)
}

func (s *webhookSink) sendAlarm(ctx context.Context, a alarm.Alarm) error {
	body, err := monitor.JSON(a)
	if err != nil {
		return fmt.Errorf("write alarm %s: %w", a.ID, err)
	}
	return s.post(ctx, "alarm", a.EventID(), body)
}

// post sends one signed message to the webhook. The URL's path may be secret, and errors are shown even to users with
// the viewer role. So errors omit both the path and the response body, which may echo the path.
func (s *webhookSink) post(ctx context.Context, event, id string, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL, bytes.NewReader(body))
	if err != nil {
		return transportError(err)
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "assayd")
	r.Header.Set("Assay-Event", event)
	for name, value := range proto.SignWebhook(s.Secrets, id, time.Now(), body) {
		r.Header.Set(name, value)
	}
	resp, err := s.transport.RoundTrip(r)
	if err != nil {
		return transportError(err)
	}
	defer func() { _ = resp.Body.Close() }()
	start, _ := io.ReadAll(io.LimitReader(resp.Body, maxAnswer)) // The status decides, even if the body breaks off.
	_, _ = io.CopyN(
		io.Discard,
		resp.Body,
		64<<10,
	) // Drain the body, so that the connection can be reused.
	if resp.StatusCode >= 200 && resp.StatusCode < 300 {
		return nil
	}
	retryAfter, hasRetryAfter := parseRetryAfter(resp.Header)
	return &answerError{
		status: resp.StatusCode,
		body:   strings.Join(strings.Fields(strings.ToValidUTF8(string(start), "")), " "),
		throttles: resp.StatusCode == http.StatusTooManyRequests ||
			resp.StatusCode == http.StatusServiceUnavailable && hasRetryAfter,
		retryAfter: retryAfter,
	}
}

// maxAnswer is how many bytes of a receiver's answer are kept with a dead letter.
const maxAnswer = 200

// answerError is a webhook's answer with a status other than 2xx.
type answerError struct {
	status     int
	body       string        // body is the start of the answer. It is not part of the error's text.
	throttles  bool          // The receiver asks for fewer requests.
	retryAfter time.Duration // 0 if the receiver names no time
}

func (e *answerError) Error() string {
	text := fmt.Sprintf("the receiver says %d %s", e.status, http.StatusText(e.status))
	switch e.status {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
		return text + " (if all parts fail, compare the secret and clock on both sides)"
	}
	return text
}

var errUnknownCA = errors.New("the receiver's certificate is signed by an unknown CA: name the plant's CA in ca_file")

func transportError(err error) error {
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return errUnknownCA
	}
	text, _, _ := strings.Cut(err.Error(), `"`) // drop quoted text, which may contain the URL or response data
	return errors.New("no answer: " + strings.TrimRight(text, ": "))
}
