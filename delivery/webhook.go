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
	answerIn  = 10 * time.Second
	firstTry  = time.Second
	longestIn = 300 // times the first pause
)

// Webhook is an address that is told of parts by POST, signed as Standard Webhooks has it.
type Webhook struct {
	Name    string
	URL     string
	Secrets [][]byte       // each signs; two while one is replaced
	RootCAs *x509.CertPool // that may sign an https receiver's certificate; nil means those of the system
	Filter  inspection.PartQuery
	Pause   time.Duration // before the second try, and the unit of all later pauses; 0 means 1 s
}

func (w *Webhook) validate() error {
	if w.Name == "" {
		return fmt.Errorf("%w: a webhook has no name: give one, under which its place is kept", inspection.ErrInvalid)
	}
	if err := inspection.ValidName("name", w.Name); err != nil {
		return err
	}
	u, err := url.Parse(w.URL)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return fmt.Errorf("%w: webhook %s: its url is no http:// or https:// address", inspection.ErrInvalid, w.Name)
	}
	if u.User != nil {
		return fmt.Errorf("%w: webhook %s: its url holds a user name, and the configuration is no place for secrets: the signature tells the receiver who sends", inspection.ErrInvalid, w.Name)
	}
	if w.RootCAs != nil && u.Scheme != "https" {
		return fmt.Errorf("%w: webhook %s has a ca_file, but its url is not encrypted: write https://", inspection.ErrInvalid, w.Name)
	}
	if len(w.Secrets) == 0 {
		return fmt.Errorf("%w: webhook %s has no secret: the receiver could believe nobody", inspection.ErrInvalid, w.Name)
	}
	return nil
}

// shown is the address without path and query: many receivers keep a token there.
func (w *Webhook) shown() string {
	u, err := url.Parse(w.URL)
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + u.Host
}

// backoff returns the pause after so many failures, with jitter.
func (w *Webhook) backoff(failures int) time.Duration {
	d := cmp.Or(w.Pause, firstTry) * time.Duration(min(1<<min(failures-1, 16), longestIn))
	return d/2 + rand.N(d/2+1)
}

// newTransport connects directly: a proxy of the environment leads out of the plant. A bare transport follows no
// redirect.
func (w *Webhook) newTransport() *http.Transport {
	return &http.Transport{
		DialContext: (&net.Dialer{Timeout: answerIn}).DialContext, TLSHandshakeTimeout: answerIn,
		TLSClientConfig: &tls.Config{RootCAs: w.RootCAs}, MaxIdleConnsPerHost: atOnce, IdleConnTimeout: time.Minute, ForceAttemptHTTP2: true,
	}
}

// post sends one part. Viewers see its error, so that holds neither the address's path nor text of the receiver, which
// may repeat the path.
func (c *consumer) post(ctx context.Context, p inspection.Part) error {
	body, err := proto.PartJSON(p)
	if err != nil {
		return fmt.Errorf("write part %s: %w", p.ID, err)
	}
	ctx, cancel := context.WithTimeout(ctx, answerIn)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.URL, bytes.NewReader(body))
	if err != nil {
		return noAnswer(err)
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "assayd")
	for name, value := range proto.SignWebhook(c.Secrets, fmt.Sprintf("%s.%d", p.ID, p.Revision), time.Now(), body) {
		r.Header.Set(name, value)
	}
	resp, err := c.transport.RoundTrip(r)
	if err != nil {
		return noAnswer(err)
	}
	defer func() { _ = resp.Body.Close() }()
	_, _ = io.CopyN(io.Discard, resp.Body, 64<<10) // so that the connection can be used again
	switch code := resp.StatusCode; {
	case code >= 200 && code < 300:
		c.succeeded()
		return nil
	case code == http.StatusBadRequest, code == http.StatusUnauthorized, code == http.StatusForbidden:
		return fmt.Errorf("the receiver says %d %s (if to all parts, compare both secrets and both clocks)", code, http.StatusText(code))
	default:
		return fmt.Errorf("the receiver says %d %s", code, http.StatusText(code))
	}
}

func noAnswer(err error) error {
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return errors.New("the receiver's certificate is signed by an unknown CA: name the plant's CA in the webhook's ca_file")
	}
	text, _, _ := strings.Cut(err.Error(), `"`) // net/http quotes addresses and what it could not parse
	return errors.New("no answer: " + strings.TrimRight(text, ": "))
}
