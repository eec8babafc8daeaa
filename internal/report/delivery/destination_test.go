package delivery_test

import (
	"cmp"
	"context"
	"crypto/x509"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/alarm/monitor"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/testutil/poll"
	"github.com/assay-vision/assay/proto"
)

func subscription() destination.Subscription {
	return destination.Subscription{Name: "mes", Pause: time.Millisecond}
}

// run starts an Outbox that delivers the parts in s to d, until stop is called.
func run(t *testing.T, s delivery.Store, d destination.Destination) (o *delivery.Outbox, stop func()) {
	t.Helper()
	return runAs(t, "a", s, d)
}

func runAs(t *testing.T, name string, s delivery.Store, d destination.Destination) (o *delivery.Outbox, stop func()) {
	t.Helper()
	node := delivery.Node{
		Name:      name,
		Version:   "1.2",
		Site:      site,
		Readiness: func(context.Context) delivery.Readiness { return delivery.Readiness{Ready: true} },
	}
	if record, ok := s.(interlocktest.Record); ok {
		node.Interlock = interlocktest.Over(record).Check
	}
	o, err := delivery.New(t.Context(), node, []destination.Destination{d}, s, slog.New(slog.DiscardHandler),
		prometheus.NewRegistry())
	must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { o.Run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return o, stop
}

func waitForWarning(t *testing.T, o *delivery.Outbox, text string) {
	t.Helper()
	var last string
	poll.UntilTrue(t, "the warning "+text, func() bool {
		if now := strings.Join(inspection.ProblemTexts(o.Warnings(t.Context())), "; "); now != last {
			last = now
			t.Log(now)
		}
		return strings.Contains(last, text)
	})
}

func judgement(v inspection.Verdict) inspection.Judgement {
	return inspection.Judgement{Verdict: v, Source: inspection.SourceModel, Model: inspection.ModelRef{Digest: "d"}}
}

// entry gives a frame a unique key and returns it as an entry with the verdict v.
func entry(f inspection.Frame, v inspection.Verdict) inspection.Entry {
	seq++
	f.Key = inspection.FrameKey{
		Line:    "l",
		Station: cmp.Or(f.Key.Station, "s"),
		Camera:  "c",
		Session: "01JD0000000000000000000000",
		Seq:     seq,
	}
	return inspection.Entry{Key: f.Key, Frame: &f, Received: time.Now(), Judgement: new(judgement(v))}
}

func commit(t *testing.T, s delivery.SQLStore, entries ...inspection.Entry) inspection.FrameKey {
	t.Helper()
	must(t, s.Commit(t.Context(), entries))
	return entries[0].Key
}

func appendLateFail(t *testing.T, s delivery.SQLStore, key inspection.FrameKey) {
	t.Helper()
	late := judgement(inspection.Fail)
	late.Kind = inspection.JudgementLate
	must(t, s.Append(t.Context(), key, late))
}

func raiseAndClear(t *testing.T, s delivery.SQLStore, station string) alarm.Alarm {
	t.Helper()
	a := alarm.Alarm{
		ID:       uuid.NewString(),
		Message:  "5 parts in a row",
		RaisedAt: time.Now(),
		Key: alarm.Key{
			Kind:    alarm.ConsecutiveDefects,
			Line:    "l",
			Station: station,
			Subject: "short",
		},
	}
	must(t, monitor.SQLStore(s).RecordAlarms(t.Context(), a))
	a.ClearedAt = a.RaisedAt.Add(time.Second)
	must(t, monitor.SQLStore(s).RecordAlarms(t.Context(), a))
	return a
}

func next[T any](t *testing.T, from <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(5 * time.Minute):
		t.Fatal("no message arrived")
	}
	return v
}

func TestDestinationsAreRefusedWithTheReason(t *testing.T) {
	s := open(t, t.TempDir())
	sub := subscription()
	const hook, mqtt = "http://127.0.0.1:1/", "mqtt://broker"
	for want, all := range map[string][]destination.Destination{
		"no name":       {destination.Webhook{URL: hook, Secrets: secrets}},
		"http://":       {destination.Webhook{URL: "127.0.0.1:1", Secrets: secrets}},
		"user name":     {destination.Webhook{URL: "http://u:hush@127.0.0.1:1/", Secrets: secrets}},
		"no secret":     {destination.Webhook{URL: hook}},
		"are called":    {destination.Webhook{Subscription: sub, URL: hook, Secrets: secrets}, destination.Files{Subscription: sub, Folder: "f"}},
		"mqtts://HOST":  {destination.MQTT{Broker: destination.Broker{URL: "amqp://broker"}}},
		"password_file": {destination.MQTT{Broker: destination.Broker{URL: "mqtts://u:hush@broker"}}},
		"unencrypted":   {destination.MQTT{Broker: destination.Broker{URL: mqtt, User: "u", Password: "hush"}}},
		"write amqps":   {destination.CFX{Broker: destination.Broker{URL: "amqp://10.0.0.1", User: "u", Password: "hush"}}},
		"ca_file":       {destination.MQTT{Broker: destination.Broker{URL: mqtt, RootCAs: x509.NewCertPool()}}},
		"wildcard":      {destination.MQTT{Broker: destination.Broker{URL: mqtt}, Topic: "a/#"}},
		"{station}":     {destination.MQTT{Broker: destination.Broker{URL: mqtt}, Topic: "a/{staton}"}},
		"no address":    {destination.CFX{Broker: destination.Broker{URL: "amqp://broker", User: "u", Password: "hush", AllowPlaintextPassword: true}}},
		"csv or ndjson": {destination.Files{Folder: "f", Format: "xls"}},
		"lot or hour":   {destination.Files{Folder: "f", Per: "day"}},
	} {
		_, err := delivery.New(t.Context(), delivery.Node{}, all, s, slog.New(slog.DiscardHandler),
			prometheus.NewRegistry())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("got %v, want an error with %q and no password", err, want)
		}
	}
}

func TestWebhookGetsItsAlarmsInOrderAfterAnOutage(t *testing.T) {
	s := open(t, t.TempDir())
	got := make(chan string, 100)
	var up atomic.Bool
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if !up.Load() || proto.VerifyWebhook(secrets, r.Header, time.Now(), body) != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		got <- r.Header.Get("Assay-Event") + " " + r.Header.Get(proto.WebhookID)
	}))
	t.Cleanup(srv.Close)
	hook := destination.Webhook{Subscription: subscription(), URL: srv.URL, Secrets: secrets}
	hook.Alarms = true
	hook.Filter.Station = "s"
	o, _ := run(t, s, hook)
	raiseAndClear(t, s, "other")
	a := raiseAndClear(t, s, "s")
	poll.UntilTrue(t, "the failure", func() bool { return len(o.Failing()) == 1 })
	if all, err := o.Deliveries(t.Context()); err != nil || all[1].Name != "mes/alarms" || all[1].Behind < 2 {
		t.Errorf("got %+v, %v; want the alarms' backlog", all, err)
	}
	up.Store(true)
	for range 2 {
		for _, state := range []string{".raised", ".cleared"} {
			if got, want := next(t, got), "alarm "+a.ID+state; got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
		must(t, o.Redeliver(t.Context(), "mes/alarms", time.Unix(1, 0)))
	}
}
