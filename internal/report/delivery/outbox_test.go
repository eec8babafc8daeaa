package delivery_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/testutil/poll"
	"github.com/assay-vision/assay/proto"
)

func TestMain(m *testing.M) {
	// Set the proxy before any test runs, because net/http reads the variable only once.
	os.Setenv("HTTP_PROXY", "http://127.0.0.1:1")
	goleak.VerifyTestMain(m)
}

var secrets = [][]byte{[]byte(strings.Repeat("s", 32))}

// mes is a fake webhook receiver. Its `answer` function chooses the HTTP status for each part.
type mes struct {
	t *testing.T

	mu       sync.Mutex
	answer   func(serial string) int
	accepted []string // accepted lists the accepted parts, each in the form "SERIAL VERDICT".
	tries    map[string]int
	// retryAfter is the header Retry-After of an answer with the status 503.
	retryAfter string
}

func newMES(t *testing.T) *mes {
	return &mes{t: t, tries: map[string]int{}, answer: func(string) int { return http.StatusNoContent }}
}

func (m *mes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = proto.VerifyWebhook(secrets, r.Header, time.Now(), body)
	}
	var part struct{ Serial, Verdict string }
	if err == nil {
		err = json.Unmarshal(body, &part)
	}
	if err != nil {
		m.t.Errorf("a message that cannot be used: %v: %s", err, body)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.tries[part.Serial]++
	status := m.answer(part.Serial)
	if status < 300 {
		m.accepted = append(m.accepted, part.Serial+" "+strings.TrimPrefix(part.Verdict, "VERDICT_"))
	}
	if status == http.StatusFound {
		w.Header().Set("Location", "/elsewhere")
	}
	if status == http.StatusServiceUnavailable && m.retryAfter != "" {
		w.Header().Set("Retry-After", m.retryAfter)
	}
	w.WriteHeader(status)
	if status == http.StatusUnprocessableEntity {
		fmt.Fprint(w, "unknown serial\n for token T0P")
	}
}

func (m *mes) setAnswer(answer func(serial string) int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.answer = answer
}

// waitForExactly waits until the receiver has accepted exactly these parts, in any order.
func (m *mes) waitForExactly(want ...string) {
	m.t.Helper()
	slices.Sort(want)
	poll.Until(m.t, "the receiver has accepted the parts", func() error {
		m.mu.Lock()
		got := slices.Sorted(slices.Values(m.accepted))
		m.mu.Unlock()
		if slices.Equal(got, want) {
			return nil
		}
		err := fmt.Errorf("the receiver has %q, want %q", got, want)
		if len(got) > len(want) {
			m.t.Fatal(err)
		}
		return err
	})
}

func open(t *testing.T, dir string) delivery.SQLStore {
	t.Helper()
	s, err := store.Open(t.Context(), store.Config{Dir: dir}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return delivery.SQLStore{Store: s}
}

// startOutbox starts an Outbox that delivers parts to the fake webhook receiver m, until stop is called.
func startOutbox(
	t *testing.T,
	s delivery.SQLStore,
	m *mes,
	filter trace.RunQuery,
) (o *delivery.Outbox, stop func()) {
	t.Helper()
	srv := httptest.NewServer(m)
	t.Cleanup(srv.Close)
	sub := subscription()
	sub.Filter = filter
	o, end := run(t, s, destination.Webhook{Subscription: sub, URL: srv.URL, Secrets: secrets})
	return o, func() {
		end()
		srv.Close() // Close waits for requests in flight, so that a later call of setAnswer cannot affect them.
	}
}

// waitForStatus waits until the webhook's delivery status satisfies the predicate `is`, and returns that status.
func waitForStatus(
	t *testing.T,
	o *delivery.Outbox,
	is func(d delivery.Status) bool,
) delivery.Status {
	t.Helper()
	var status delivery.Status
	poll.Until(t, "the delivery has the wanted status", func() error {
		all, err := o.Deliveries(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		status = all[0]
		if !is(status) {
			return fmt.Errorf("it is %+v", status)
		}
		return nil
	})
	return status
}

// waitForAcks waits until the outbox has registered every part as delivered. Call it before a restart, or the outbox
// may send some parts again.
func waitForAcks(t *testing.T, o *delivery.Outbox) {
	t.Helper()
	waitForStatus(t, o, func(d delivery.Status) bool { return d.Behind == 0 })
}

var seq uint64

// record stores a part that has a single frame with verdict v, and returns the frame's key.
func record(t *testing.T, s delivery.SQLStore, serial string, v inspection.Verdict) inspection.FrameKey {
	t.Helper()
	seq++
	key := inspection.FrameKey{
		Line:    "l",
		Station: "s",
		Camera:  "c",
		Session: "01JD0000000000000000000000",
		Seq:     seq,
	}
	entries := []inspection.Entry{
		{
			Key:      key,
			Frame:    &inspection.Frame{Key: key, Serial: serial},
			Received: time.Now(),
			Judgement: &inspection.Judgement{
				Verdict: v,
				Source:  inspection.SourceModel,
				Model:   inspection.ModelRef{Digest: "d"},
			},
		},
	}
	if err := s.Commit(t.Context(), entries); err != nil {
		t.Fatal(err)
	}
	return key
}

func TestOutboxDeliversAfterReceiverOutage(t *testing.T) {
	s := open(t, t.TempDir())
	m := newMES(t)
	m.setAnswer(func(string) int { return http.StatusServiceUnavailable })
	o, _ := startOutbox(t, s, m, trace.RunQuery{})
	a := record(t, s, "A", inspection.Pass)
	record(t, s, "B", inspection.Fail)
	d := waitForStatus(t, o, func(d delivery.Status) bool { return !d.FailingSince.IsZero() })
	if d.Behind != 2 || !strings.Contains(d.LastError, "503") {
		t.Errorf("got %+v, want it 2 behind because of 503", d)
	}
	m.setAnswer(func(string) int { return http.StatusOK })
	m.waitForExactly("A PASS", "B FAIL")
	late := inspection.Judgement{
		Kind:    inspection.JudgementLate,
		Verdict: inspection.Fail,
		Source:  inspection.SourceModel,
		Model:   inspection.ModelRef{Digest: "d"},
	}
	if err := s.Append(t.Context(), a, late); err != nil {
		t.Fatal(err)
	}
	m.waitForExactly("A PASS", "B FAIL", "A FAIL")
	if err := o.Redeliver(t.Context(), "mes", time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	m.waitForExactly("A PASS", "B FAIL", "A FAIL", "A FAIL", "B FAIL")
	if err := o.Redeliver(t.Context(), "nobody", time.Now()); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("a redelivery to nobody: got %v", err)
	}
}

// TestRedeliverySkipsNothingAndSurvivesRestart requests redeliveries while the receiver is unavailable. The node
// restarts before the receiver is back, and must still deliver every part.
func TestRedeliverySkipsNothingAndSurvivesRestart(t *testing.T) {
	s := open(t, t.TempDir())
	m := newMES(t)
	o, stop := startOutbox(t, s, m, trace.RunQuery{})
	record(t, s, "A", inspection.Pass)
	m.waitForExactly("A PASS")
	waitForAcks(t, o)
	m.setAnswer(func(string) int { return http.StatusServiceUnavailable })
	record(t, s, "B", inspection.Pass)
	// Request a redelivery from a time in the future. It must neither repeat part A nor skip the pending part B.
	if err := o.Redeliver(t.Context(), "mes", time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	stop()
	m.setAnswer(func(string) int { return http.StatusOK })
	o, stop = startOutbox(t, s, m, trace.RunQuery{})
	m.waitForExactly("A PASS", "B PASS")
	waitForAcks(t, o)
	m.setAnswer(func(string) int { return http.StatusServiceUnavailable })
	record(t, s, "C", inspection.Pass)
	if err := o.Redeliver(t.Context(), "mes", time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	stop()
	m.setAnswer(func(string) int { return http.StatusOK })
	startOutbox(t, s, m, trace.RunQuery{})
	m.waitForExactly("A PASS", "B PASS", "A PASS", "B PASS", "C PASS")
}

func TestFailingReceiverIsNamedAfterARestart(t *testing.T) {
	s := open(t, t.TempDir())
	for name, since := range map[string]time.Duration{"long": time.Hour, "short": time.Minute} {
		at, err := s.Consumer(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		at.FailingSince = time.Now().Add(-since)
		at.LastError = "the receiver says 503"
		if err := s.SaveConsumer(t.Context(), at); err != nil {
			t.Fatal(err)
		}
	}
	reg := prometheus.NewRegistry()
	hook := func(name string) destination.Webhook {
		return destination.Webhook{
			Subscription: destination.Subscription{Name: name},
			URL:          "http://127.0.0.1:1/",
			Secrets:      secrets,
		}
	}
	o, err := delivery.New(t.Context(), delivery.Node{},
		[]destination.Destination{hook("long"), hook("short"), hook("new")}, s, slog.New(slog.DiscardHandler), reg)
	if err != nil {
		t.Fatal(err)
	}
	w := o.Warnings(t.Context())
	if len(w) != 2 || !strings.Contains(w[0].Text, "webhook long") || !strings.Contains(w[0].Text, "503") {
		t.Errorf("got warnings %q, want one of each webhook that fails", w)
	}
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != "assay_delivery_failing_seconds" {
			continue
		}
		for _, metric := range f.GetMetric() {
			if name, got := metric.GetLabel()[0].GetValue(), metric.GetGauge().
				GetValue(); (name == "long") != (got >= 3600) ||
				(name == "new") != (got == 0) {
				t.Errorf("webhook %s fails for %v s", name, got)
			}
		}
		return
	}
	t.Error("no metric tells who fails")
}

func TestConsumerResumesAtItsCursor(t *testing.T) {
	dir, m := t.TempDir(), newMES(t)
	s := open(t, dir)
	defects := trace.RunQuery{Verdicts: []inspection.Verdict{inspection.Fail}}
	o, stop := startOutbox(t, s, m, defects)
	record(t, s, "A", inspection.Fail)
	record(t, s, "GOOD", inspection.Pass) // This part must not be delivered, because the filter selects only FAIL.
	m.waitForExactly("A FAIL")
	waitForAcks(t, o)
	stop()
	for i := range 200 {
		record(t, s, fmt.Sprint(i), inspection.Fail)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, dir)
	startOutbox(t, s, m, defects)
	want := []string{"A FAIL"}
	for i := range 200 {
		want = append(want, fmt.Sprint(i)+" FAIL")
	}
	m.waitForExactly(want...)
}
