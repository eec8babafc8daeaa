//go:build acceptance

package delivery_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/datadir/datadirtest"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/sim/rabbitmq"
	"github.com/assay-vision/assay/internal/testutil"
)

const rabbitDefinitions = `{
  "vhosts": [{"name": "plant"}],
  "users": [{"name": "assay", "password": "right", "tags": []}],
  "permissions": [{"user": "assay", "vhost": "plant", "configure": ".*", "write": ".*", "read": ".*"}],
  "exchanges": [{"name": "cfx", "vhost": "plant", "type": "topic", "durable": true}],
  "queues": [{"name": "mes", "vhost": "plant", "durable": true},
    {"name": "full", "vhost": "plant", "durable": true, "arguments": {"x-max-length": 0, "x-overflow": "reject-publish"}}],
  "bindings": [{"source": "cfx", "vhost": "plant", "destination": "mes", "destination_type": "queue", "routing_key": "Assay.l.*.CFX.#"}]
}`

// startRabbitMQ starts a RabbitMQ broker with TLS. It returns a CFX destination that sends to the broker, and a
// receiver for the delivered messages.
func startRabbitMQ(t *testing.T) (destination.CFX, *amqp.Receiver) {
	addr := testutil.PrivateAddr(t)
	host, _, err := net.SplitHostPort(addr)
	must(t, err)
	cert, ca := serverCertificate(t, host)
	broker, err := rabbitmq.Start(t.TempDir(), rabbitDefinitions, "listeners.tcp = none", "listeners.ssl.1 = "+addr,
		"ssl_options.certfile = "+cert, "ssl_options.keyfile = "+cert, "max_message_size = 8192")
	must(t, err)
	t.Cleanup(broker.Stop)
	d := destination.CFX{
		Subscription: destination.Subscription{Name: "mes", Alarms: true, Pause: 20 * time.Millisecond},
		Address:      "/exchanges/cfx",
		VirtualHost:  "plant",
		Broker:       destination.Broker{URL: "amqps://" + addr, User: "assay", Password: "right", RootCAs: ca},
	}
	conn, err := broker.Dial(t.Context(), d.URL, &amqp.ConnOptions{
		HostName:  "vhost:plant",
		SASLType:  amqp.SASLTypePlain(d.User, d.Password),
		TLSConfig: &tls.Config{RootCAs: ca, ServerName: host},
	})
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	t.Log(conn.Properties()["product"], conn.Properties()["version"])
	session, err := conn.NewSession(t.Context(), nil)
	must(t, err)
	queue, err := session.NewReceiver(t.Context(), "/queues/mes", nil)
	must(t, err)
	return d, queue
}

// readCFX receives the next message, and checks that it contains all the given texts.
func readCFX(t *testing.T, queue *amqp.Receiver, texts ...string) *amqp.Message {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	m, err := queue.Receive(ctx, nil)
	must(t, err)
	must(t, queue.AcceptMessage(ctx, m))
	t.Logf("%s", m.GetData())
	for _, text := range texts {
		if !bytes.Contains(m.GetData(), []byte(text)) {
			t.Errorf("the message lacks %s", text)
		}
	}
	return m
}

const wantInspected = `{
"MessageName": "CFX.Production.TestAndInspection.UnitsInspected", "Version": "1.7", "TimeStamp": "TIME", "UniqueID": "GUID", "Source": "Assay.l.s",
"MessageBody": {"TransactionId": "GUID", "InspectionMethod": "AOI", "SamplingInformation": {"SamplingMethod": "NoSampling"},
  "Inspector": {"ActorType": "Robot"}, "RecipeName": "board", "RecipeRevision": "3",
  "InspectedUnits": [{"UnitIdentifier": "SN-1", "OverallResult": "Failed", "Verification": "NotVerifiedYet",
    "Inspections": [{"UniqueIdentifier": "RESULT", "InspectionName": "top", "InspectionStartTime": "TIME", "InspectionEndTime": "TIME",
      "Result": "Failed", "Verification": "NotVerifiedYet", "Comments": "REVIEW",
      "DefectsFound": [{"UniqueIdentifier": "RESULT/0/1", "DefectCode": "D-7", "DefectCategory": "short",
        "Description": "score 0.600, pixels (10, 20) to (30, 40), region U1",
        "RegionOfInterest": {"StartPointX": 1, "StartPointY": 2,
          "RegionSegments": [{"X": 3, "Y": 2}, {"X": 3, "Y": 4}, {"X": 1, "Y": 4}, {"X": 1, "Y": 2}]},
        "Verification": "NotVerifiedYet"}],
      "Measurements": []}]}]}}`

func withDefects(serial string, n int) inspection.Entry {
	e := entry(inspection.Frame{Serial: serial, View: "top"}, inspection.Review)
	e.Image = inspection.ImageInfo{Size: 1, XXH128: fmt.Sprintf("%032x", e.Key.Seq)}
	e.Judgement.Recipe = inspection.RecipeRef{Name: "board", Revision: 3}
	for i := range n {
		e.Judgement.Defects = append(e.Judgement.Defects, inspection.Defect{
			ID:      i + 1,
			Class:   "short",
			Code:    "D-7",
			Score:   0.6,
			Region:  "U1",
			Called:  true,
			Verdict: inspection.Review,
			Box:     inspection.Box{X1: 10, Y1: 20, X2: 30, Y2: 40},
			BoxMM:   &inspection.Box{X1: 1, Y1: 2, X2: 3, Y2: 4},
		})
	}
	return e
}

func TestBrokersCFXThroughRabbitMQ(t *testing.T) {
	d, queue := startRabbitMQ(t)
	dir := t.TempDir()
	s := open(t, dir)
	_, stop := run(t, s, d)
	stop()
	r, err := s.Lookup(t.Context(), commit(t, s, withDefects("SN-1", 1)))
	must(t, err)
	for want, change := range map[string]func(*destination.CFX){
		"reached no queue": func(d *destination.CFX) { d.Address = "/exchanges/amq.fanout" },
		"is full":          func(d *destination.CFX) { d.Address = "/queues/full" },
		"that it exists":   func(d *destination.CFX) { d.Address = "/queues/typo" },
		"password_file":    func(d *destination.CFX) { d.Password = "wrong" },
	} {
		wrong := d
		change(&wrong)
		o, stop := run(t, s, wrong)
		got := waitForStatus(t, o,
			func(d delivery.Status) bool { return strings.Contains(d.LastError, want) || d.Behind == 0 })
		if got.Behind != 1 {
			t.Fatalf("%s: got %+v, want the part to wait", want, got)
		}
		stop()
	}

	o, stop := run(t, s, d)
	m := readCFX(t, queue)
	got := strings.ReplaceAll(string(m.GetData()), string(r.ID), "RESULT")
	got = regexp.MustCompile(`2\d{3}-\d\d-\d\dT[\d:.]+Z`).ReplaceAllString(got, "TIME")
	got = regexp.MustCompile(`[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}`).ReplaceAllString(got, "GUID")
	var want bytes.Buffer
	must(t, json.Compact(&want, []byte(wantInspected)))
	if got != want.String() {
		t.Errorf("got\n%s\nwant\n%s", got, &want)
	}
	const topic = "CFX.Production.TestAndInspection"
	properties := map[string]any{
		"cfx-topic":   topic,
		"cfx-message": topic + ".UnitsInspected",
		"cfx-handle":  "Assay.l.s",
	}
	if !m.Header.Durable || *m.Properties.Subject != "Assay.l.s."+topic+".UnitsInspected" ||
		!maps.Equal(m.ApplicationProperties, properties) {
		t.Errorf("got the headers %+v, %+v, %v", m.Header, m.Properties, m.ApplicationProperties)
	}
	a := raiseAndClear(t, s, "s")
	readCFX(t, queue, "FaultOccurred", a.ID, `"FaultCode":"consecutive_defects"`)
	readCFX(t, queue, "FaultCleared", a.ID)

	commit(t, s, withDefects("too large", 50))
	_, err = s.Dispose(t.Context(), r.ID, inspection.Disposition{
		ID:       "1",
		Kind:     inspection.FalseCall,
		DefectID: 1,
		Operator: "Li",
		At:       time.Now(),
	})
	must(t, err)
	readCFX(t, queue, `"SN-1","OverallResult":"Passed","Verification":"DefectRejected"`)
	waitForWarning(t, o, "too large")
	waitForAcks(t, o)
	stop()

	// Record two passing parts, then back up and restore the database before their messages are sent. The messages must
	// not say Passed, because the restore may have lost a later failure that the receiver already knows about.
	record(t, s, "freed", inspection.Pass)
	commit(t, s, entry(inspection.Frame{Serial: "again", RunID: "1"}, inspection.Pass))
	backup := t.TempDir()
	must(t, datadirtest.Copy(t.Context(), dir, backup))
	s = open(t, backup)
	o, stop = run(t, s, d)
	record(t, s, "new", inspection.Undetermined)
	readCFX(t, queue, `"new","OverallResult":"Error"`)
	must(t, s.FreeParts(t.Context(), trace.RestoreWaiver{Serials: []string{"freed"}, By: "admin", Reason: "test"}))
	readCFX(t, queue, `"freed","OverallResult":"Passed"`)
	commit(t, s, entry(inspection.Frame{Serial: "again", RunID: "2"}, inspection.Fail))
	readCFX(t, queue, `"again"`)
	readCFX(t, queue, `"again"`)
	readCFX(t, queue, `"again","OverallResult":"Failed"`)
	waitForAcks(t, o)
	stop()
}
