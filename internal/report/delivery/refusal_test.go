package delivery_test

import (
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
)

func failing(d delivery.Status) bool { return !d.FailingSince.IsZero() }

func acceptAll(string) int { return http.StatusOK }

// refuseBad returns an answer function for the fake receiver. It responds with the given HTTP status to serials that
// start with "BAD", and accepts all others.
func refuseBad(status int) func(string) int {
	return func(serial string) int {
		if strings.HasPrefix(serial, "BAD") {
			return status
		}
		return http.StatusOK
	}
}

func TestPartsWaitForAReceiverThatRefusesAll(t *testing.T) {
	s := open(t, t.TempDir())
	m := newMES(t)
	o, _ := startOutbox(t, s, m, trace.RunQuery{})
	record(t, s, "EARLIER", inspection.Pass)
	waitForAcks(t, o)
	m.setAnswer(func(string) int { return http.StatusBadRequest })
	record(t, s, "A", inspection.Fail)
	record(t, s, "B", inspection.Pass)
	d := waitForStatus(t, o, func(d delivery.Status) bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return d.Refused > 0 || m.tries["B"] > 6
	})
	w := o.Warnings(t.Context())
	if d.Refused != 0 || d.Behind != 2 || len(w) != 1 || !strings.Contains(w[0].Text, "secret") {
		t.Fatalf("got %+v and warnings %q, want two parts that wait and a hint at the secret", d, w)
	}
	m.setAnswer(acceptAll)
	m.waitForExactly("EARLIER PASS", "A FAIL", "B PASS")
	waitForAcks(t, o)
	if w := o.Warnings(t.Context()); len(w) != 0 {
		t.Errorf("a healthy receiver has warnings %q", w)
	}
}

func TestFailingPartIsDeadLetteredAndRetried(t *testing.T) {
	for _, status := range []int{http.StatusFound, http.StatusNotFound, http.StatusUnprocessableEntity, http.StatusInternalServerError} {
		s := open(t, t.TempDir())
		m := newMES(t)
		m.setAnswer(refuseBad(status))
		o, stop := startOutbox(t, s, m, trace.RunQuery{})
		bad := record(t, s, "BAD", inspection.Pass)
		// The outbox assumes that the receiver is broken until the receiver accepts some other part.
		waitForStatus(t, o, failing)
		record(t, s, "C", inspection.Pass)
		m.waitForExactly("C PASS")
		waitForAcks(t, o)
		w := o.Warnings(t.Context())
		if len(w) != 1 || !strings.Contains(w[0].Text, string(bad.ID())) ||
			!strings.Contains(w[0].Text, fmt.Sprint(status)) {
			t.Errorf("got warnings %q, want one that names the part and %d", w, status)
		}
		stop()
		m.setAnswer(acceptAll)
		o, _ = startOutbox(t, s, m, trace.RunQuery{})
		m.waitForExactly("C PASS", "BAD PASS")
		waitForStatus(t, o, func(d delivery.Status) bool { return d.Refused == 0 })
	}
}

func TestRefusedLotDoesNotHoldTheNext(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	const lot = 250 // Use more parts than the outbox reads ahead.
	s := open(t, t.TempDir())
	m := newMES(t)
	m.setAnswer(refuseBad(http.StatusNotFound))
	o, _ := startOutbox(t, s, m, trace.RunQuery{})
	for i := range lot {
		record(t, s, fmt.Sprint("BAD", i), inspection.Pass)
	}
	next := 0
	waitForStatus(t, o, func(d delivery.Status) bool {
		next++
		record(t, s, fmt.Sprint(next), inspection.Pass)
		return d.Refused == lot
	})
	waitForAcks(t, o)
	m.setAnswer(acceptAll)
	waitForStatus(t, o, func(d delivery.Status) bool { return d.Refused == 0 })
	m.mu.Lock()
	defer m.mu.Unlock()
	parts := map[string]bool{}
	for _, p := range m.accepted {
		parts[p] = true
	}
	if len(parts) != lot+next {
		t.Errorf("the receiver has %d parts, want %d", len(parts), lot+next)
	}
}

// sendOne delivers one part to a webhook in the background.
func sendOne(t *testing.T, w destination.Webhook, reg prometheus.Registerer) *delivery.Outbox {
	t.Helper()
	s := open(t, t.TempDir())
	w.Name = "mes"
	w.Secrets = secrets
	w.Pause = time.Millisecond
	o, err := delivery.New(t.Context(), delivery.Node{}, []destination.Destination{w}, s, slog.New(slog.DiscardHandler),
		reg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { o.Run(ctx) })
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})
	record(t, s, "A", inspection.Pass)
	return o
}

func TestWebhookTrustsCustomCA(t *testing.T) {
	m := newMES(t)
	srv := httptest.NewTLSServer(m)
	t.Cleanup(srv.Close)
	d := waitForStatus(t, sendOne(t, destination.Webhook{URL: srv.URL}, prometheus.NewRegistry()), failing)
	if !strings.Contains(d.LastError, "ca_file") {
		t.Errorf("without the CA: got %q, want the remedy", d.LastError)
	}
	plant := x509.NewCertPool()
	plant.AddCert(srv.Certificate())
	sendOne(t, destination.Webhook{URL: srv.URL, RootCAs: plant}, prometheus.NewRegistry())
	m.waitForExactly("A PASS")
}

func TestWebhookIgnoresTheProxy(t *testing.T) {
	m := newMES(t)
	srv := httptest.NewServer(m)
	t.Cleanup(srv.Close)
	// TestMain sets HTTP_PROXY. Go never proxies 127.0.0.1, so use 0.0.0.0, which also reaches this machine.
	o := sendOne(t, destination.Webhook{URL: strings.Replace(srv.URL, "127.0.0.1", "0.0.0.0", 1)},
		prometheus.NewRegistry())
	d := waitForStatus(t, o, func(d delivery.Status) bool { return failing(d) || d.Behind == 0 })
	if failing(d) {
		t.Error(d.LastError)
	}
}

func TestWebhookPathIsRedacted(t *testing.T) {
	for _, answer := range []string{"", "HTTP/1.1 404 No /hooks/t0ken here\r\n\r\n", "unknown /hooks/t0ken\r\n\r\n"} {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				io.WriteString(conn, answer)
				conn.Close()
			}
		}))
		t.Cleanup(srv.Close)
		reg := prometheus.NewRegistry()
		o := sendOne(t, destination.Webhook{URL: srv.URL + "/hooks/t0ken?key=t0ken#t0ken"}, reg)
		d := waitForStatus(t, o, failing)
		metrics, err := reg.Gather()
		shown := fmt.Sprint(d, o.Warnings(t.Context()), metrics, err)
		if strings.Contains(shown, "t0ken") || d.URL != srv.URL {
			t.Errorf("a viewer sees %s, want the host alone", shown)
		}
	}
}
