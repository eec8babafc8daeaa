package delivery_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/datadir/datadirtest"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/sim/mosquitto"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

// published is a decoded MQTT message of any kind. It has only the fields that the tests check.
type published struct {
	Topic, Cursor, Previous, Serial, Verdict, State, Version string
	Online, Ready                                            bool
}

func startMosquitto(t *testing.T, conf ...string) (*mosquitto.Broker, destination.MQTT) {
	t.Helper()
	b, err := mosquitto.Start(t.Context(), t.TempDir(), conf...)
	must(t, err)
	t.Cleanup(b.Kill)
	d := destination.MQTT{Subscription: subscription(), Broker: destination.Broker{URL: b.URL()}}
	d.Pause = 10 * time.Millisecond
	return b, d
}

// subscribe returns the messages that match filter, without consecutive duplicates.
func subscribe(t *testing.T, b *mosquitto.Broker, filter string) <-chan published {
	t.Helper()
	got := make(chan published, 1000)
	var last published
	stop, err := mosquitto.Subscribe(t.Context(), b.URL(), filter, func(topic string, payload []byte) {
		m := published{Topic: topic}
		if err := json.Unmarshal(payload, &m); err != nil {
			t.Errorf("%v: %s", err, payload)
		}
		if m != last {
			got <- m
		}
		last = m
	})
	must(t, err)
	t.Cleanup(stop)
	return got
}

// expectChained receives the next message and checks its serial. The message's Previous field must equal the cursor of
// the message `before`.
func expectChained(t *testing.T, got <-chan published, before published, serial string) published {
	t.Helper()
	m := next(t, got)
	if m.Serial != serial || m.Previous != before.Cursor || m.Cursor == "" {
		t.Fatalf("got %+v, want %s after cursor %q", m, serial, before.Cursor)
	}
	return m
}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestIntegrationMQTTChainSpansFiltersOutagesAndRestarts(t *testing.T) {
	b, d := startMosquitto(t)
	d.Alarms = true
	d.Filter.Verdicts = []inspection.Verdict{inspection.Pass, inspection.Fail}
	dir := t.TempDir()
	s := open(t, dir)
	got := subscribe(t, b, "assay/+/+/+")
	o, stop := run(t, s, d)
	commit(t, s,
		entry(inspection.Frame{Serial: "A", Key: inspection.FrameKey{Station: "a/+#\uffff 站"}}, inspection.Pass))
	first := expectChained(t, got, published{}, "A")
	if want := "assay/l/a%2F%2B%23%EF%BF%BF 站/part"; first.Topic != want {
		t.Errorf("got topic %s, want %s", first.Topic, want)
	}
	record(t, s, "filtered", inspection.Review)
	waitForAcks(t, o)

	b.Stop()
	key := record(t, s, "B", inspection.Pass)
	waitForStatus(t, o, failing)
	appendLateFail(t, s, key)
	stop()
	must(t, errors.Join(s.Close(), b.Restart(t.Context())))
	s = open(t, dir)
	o, _ = run(t, s, d)
	if m := expectChained(t, got, first, "B"); m.Verdict != "VERDICT_FAIL" {
		t.Errorf("got %+v, want the current verdict", m)
	}
	page, err := s.RunsAfter(t.Context(), trace.RunChanges{After: first.Cursor}, d.Filter)
	if err != nil || len(page.Runs) != 1 {
		t.Errorf("after the first cursor: got %+v, %v; want B", page, err)
	}
	raiseAndClear(t, s, "s")
	for _, state := range []string{"ALARM_STATE_RAISED", "ALARM_STATE_CLEARED"} {
		if m := next(t, got); m.State != state || m.Topic != "assay/l/s/alarm" {
			t.Errorf("got %+v, want the alarm %s", m, state)
		}
	}
	must(t, o.Redeliver(t.Context(), "mes", time.Unix(1, 0)))
	expectChained(t, got, expectChained(t, got, published{}, "A"), "B")
}

func TestIntegrationMQTTChainSpansALeaseHandover(t *testing.T) {
	broker, d := startMosquitto(t)
	db := pgtest.Database(t)
	a := openShared(t, db, "a")
	b := openShared(t, db, "b")
	got := subscribe(t, broker, "assay/+/+/part")
	_, stop := run(t, a, d)
	record(t, b, "A", inspection.Pass)
	first := expectChained(t, got, published{}, "A")
	standby, _ := runAs(t, "b", b, d)
	if m := next(t, subscribe(t, broker, "assay/nodes/b")); !m.Online {
		t.Errorf("got %+v, want the status of the node without the lease", m)
	}
	waitForAcks(t, standby)
	stop()
	record(t, b, "B", inspection.Fail)
	expectChained(t, got, first, "B")
}

func TestIntegrationMQTTChainBreaksAtARestore(t *testing.T) {
	b, d := startMosquitto(t)
	dir := t.TempDir()
	backup := t.TempDir()
	s := open(t, dir)
	got := subscribe(t, b, "assay/+/+/part")
	o, stop := run(t, s, d)
	record(t, s, "kept", inspection.Pass)
	kept := expectChained(t, got, published{}, "kept")
	waitForAcks(t, o)
	stop()
	must(t, datadirtest.Copy(t.Context(), dir, backup))
	_, stop = run(t, s, d)
	record(t, s, "lost", inspection.Fail)
	lost := expectChained(t, got, kept, "lost")
	stop()

	s = open(t, backup)
	run(t, s, d)
	record(t, s, "new", inspection.Pass)
	expectChained(t, got, kept, "new")
	_, err := s.RunsAfter(t.Context(), trace.RunChanges{After: lost.Cursor}, d.Filter)
	if !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("closing the gap: got %v, want the restore named", err)
	}
}

func TestIntegrationMQTTStatusIsRetainedAndEndsWithTheNode(t *testing.T) {
	b, d := startMosquitto(t)
	live := subscribe(t, b, "assay/nodes/a")
	_, stop := run(t, open(t, t.TempDir()), d)
	next(t, live)
	want := published{Topic: "assay/nodes/a", Version: "1.2", Online: true, Ready: true}
	// Check twice. Restarting the broker loses the retained status message, so the node must publish it again.
	for range 2 {
		if got := next(t, subscribe(t, b, want.Topic)); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		b.Kill()
		must(t, b.Restart(t.Context()))
	}
	live = subscribe(t, b, want.Topic)
	next(t, live)
	stop()
	next(t, live)
	if got := next(t, subscribe(t, b, want.Topic)); got.Online || got.Ready {
		t.Errorf("got %+v, want it offline", got)
	}
}

func TestIntegrationMQTTRefusalIsAGapAndStopsNoOtherPart(t *testing.T) {
	for want, conf := range map[string]string{"ACL": "acl_file %s", "packet size": "max_packet_size 1200\n# %s", "0x95": "message_size_limit 1200\n# %s"} {
		t.Run(want, func(t *testing.T) {
			acl := writeFile(t, filepath.Join(t.TempDir(), "acl"),
				"topic read #\ntopic write assay/l/s/part\ntopic write assay/nodes/+\n")
			b, d := startMosquitto(t, fmt.Sprintf(conf, acl))
			s := open(t, t.TempDir())
			got := subscribe(t, b, "assay/+/+/part")
			long := strings.Repeat("x", 256)
			o, _ := run(t, s, d)
			commit(t, s, entry(inspection.Frame{
				Serial:    "A",
				Lot:       long,
				Product:   long,
				WorkOrder: long,
				Key:       inspection.FrameKey{Station: "denied"},
			}, inspection.Fail))
			record(t, s, "B", inspection.Pass)
			if m := next(t, got); m.Serial != "B" || m.Previous == "" {
				t.Errorf("got %+v, want B after a gap", m)
			}
			waitForWarning(t, o, want)
			if want != "ACL" {
				return
			}
			waitForAcks(t, o)
			b.Stop()
			writeFile(t, acl, "topic readwrite #\n")
			must(t, b.Restart(t.Context()))
			if m := next(t, got); m.Serial != "A" || m.Cursor != "" {
				t.Errorf("got %+v, want A outside the chain", m)
			}
		})
	}
}

// serverCertificate creates a self-signed certificate for ip. It returns the path of a PEM file with the certificate
// and its key, and a pool that trusts the certificate.
func serverCertificate(t *testing.T, ip string) (string, *x509.CertPool) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)

	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: "broker"},
		IPAddresses: []net.IP{net.ParseIP(ip)},
		NotBefore:   time.Now().Add(-time.Hour),
		NotAfter:    time.Now().Add(24 * time.Hour),
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)

	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(certPEM)
	return writeFile(t, filepath.Join(t.TempDir(), "pem"), string(certPEM)+string(keyPEM)), pool
}

func TestIntegrationMQTTLoginOverTLS(t *testing.T) {
	t.Setenv("all_proxy", "socks5://127.0.0.1:1")
	cert, ca := serverCertificate(t, "127.0.0.1")
	// The file contains the hash of the password "right".
	users := writeFile(
		t,
		cert+".users",
		"assay:$6$dHdlbHZlIGJ5dGVz$V4ne9NMwdiaZdUiCQZSHtgxKWZQFFoXq55zmkMc3oVQZGucALHQ4N1/O6IevpcmtDVG++VzbVvN2zRD9rFPbGQ==\n",
	)
	_, d := startMosquitto(t, "certfile "+cert, "keyfile "+cert, "password_file "+users)
	s := open(t, t.TempDir())
	d.URL = strings.Replace(d.URL, "mqtt", "mqtts", 1)
	d.User = "assay"
	d.Password = "wrong"
	for _, want := range []string{"ca_file", "password_file"} {
		o, stop := run(t, s, d)
		waitForWarning(t, o, want)
		stop()
		d.RootCAs = ca
	}
	d.Password = "right"
	o, _ := run(t, s, d)
	// The broker acknowledges this message with "no matching subscribers", which must count as success.
	record(t, s, "A", inspection.Pass)
	waitForStatus(t, o, func(d delivery.Status) bool { return d.Behind == 0 && d.Refused == 0 })
}
