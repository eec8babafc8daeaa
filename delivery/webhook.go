package delivery

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
)

const (
	requestTimeout    = 10 * time.Second
	defaultRetryPause = time.Second
	maxBackoffFactor  = 300 // longest pause, in units of Webhook.Pause
)

// Webhook is a URL that receives parts by POST, signed according to the Standard Webhooks specification.
type Webhook struct {
	Name    string
	URL     string
	Secrets [][]byte       // one signature each; two secrets during a rotation
	RootCAs *x509.CertPool // trusted for an https receiver; nil means the system's
	Filter  inspection.PartQuery
	Pause   time.Duration // before the second try, and the unit of all later pauses; 0 means 1 s
}

func (w *Webhook) validate() error {
	if w.Name == "" {
		return fmt.Errorf("%w: a webhook has no name: set one, it identifies the saved cursor", inspection.ErrInvalid)
	}
	if err := inspection.ValidName("name", w.Name); err != nil {
		return err
	}
	u, err := url.Parse(w.URL)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return fmt.Errorf("%w: webhook %s: its url is not an http:// or https:// address", inspection.ErrInvalid, w.Name)
	}
	if u.User != nil {
		return fmt.Errorf("%w: webhook %s: its url contains a user name or password: remove it, the signature authenticates the sender", inspection.ErrInvalid, w.Name)
	}
	if w.RootCAs != nil && u.Scheme != "https" {
		return fmt.Errorf("%w: webhook %s has a ca_file, but its url is not encrypted: write https://", inspection.ErrInvalid, w.Name)
	}
	if len(w.Secrets) == 0 {
		return fmt.Errorf("%w: webhook %s has no secret: set one, so that the receiver can verify the sender", inspection.ErrInvalid, w.Name)
	}
	return nil
}

// redactedURL returns the URL without path and query, which often contain a token.
func (w *Webhook) redactedURL() string {
	u, err := url.Parse(w.URL)
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + u.Host
}

// backoff returns the pause after the given number of failures, with jitter.
func (w *Webhook) backoff(failures int) time.Duration {
	d := cmp.Or(w.Pause, defaultRetryPause) * time.Duration(min(1<<min(failures-1, 16), maxBackoffFactor))
	return d/2 + rand.N(d/2+1)
}

// newTransport connects directly: a proxy of the environment leads out of the plant. A bare transport follows no
// redirect.
func (w *Webhook) newTransport() *http.Transport {
	return &http.Transport{
		DialContext: (&net.Dialer{Timeout: requestTimeout}).DialContext, TLSHandshakeTimeout: requestTimeout,
		TLSClientConfig: &tls.Config{RootCAs: w.RootCAs}, MaxIdleConnsPerHost: maxParallel, IdleConnTimeout: time.Minute, ForceAttemptHTTP2: true,
	}
}

// post sends one part. Viewers see the error, so it contains neither the URL's path nor the response body, which may
// repeat the path.
func (c *consumer) post(ctx context.Context, p inspection.Part) error {
	body, err := proto.PartJSON(p)
	if err != nil {
		return fmt.Errorf("write part %s: %w", p.ID, err)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.URL, bytes.NewReader(body))
	if err != nil {
		return transportError(err)
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "assayd")
	for name, value := range proto.SignWebhook(c.Secrets, fmt.Sprintf("%s.%d", p.ID, p.Revision), time.Now(), body) {
		r.Header.Set(name, value)
	}
	resp, err := c.transport.RoundTrip(r)
	if err != nil {
		return transportError(err)
	}
	defer func() { _ = resp.Body.Close() }()
	_, _ = io.CopyN(io.Discard, resp.Body, 64<<10) // so that the connection can be used again
	switch code := resp.StatusCode; {
	case code >= 200 && code < 300:
		c.recordSuccess()
		return nil
	case code == http.StatusBadRequest, code == http.StatusUnauthorized, code == http.StatusForbidden:
		return fmt.Errorf("the receiver says %d %s (if to all parts, compare both secrets and both clocks)", code, http.StatusText(code))
	default:
		return fmt.Errorf("the receiver says %d %s", code, http.StatusText(code))
	}
}

func transportError(err error) error {
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return errors.New("the receiver's certificate is signed by an unknown CA: name the plant's CA in the webhook's ca_file")
	}
	text, _, _ := strings.Cut(err.Error(), `"`) // net/http quotes addresses and what it could not parse
	return errors.New("no answer: " + strings.TrimRight(text, ": "))
}
