package benchmarks

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/sim/linesim"
	"github.com/assay-vision/assay/internal/sim/mosquitto"
	"github.com/assay-vision/assay/internal/sim/pgserver"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var lineParts = flag.Int("parts", 1000, "the parts that BenchmarkLine measures at each station")

const (
	lineCycle  = 50 * time.Millisecond // 20 parts/s
	lineWarmUp = 20                    // lineWarmUp is the number of parts that are sent before measuring starts.
	// opcuaBar is the highest acceptable ratio of the median OPC UA delay to the median Modbus delay.
	opcuaBar   = 2
	lineRecipe = "name: tiny\nmodel: tiny\nviews: [top, bottom]\nreport_at: 0.1\nbudget: 60s\nfallback: REVIEW\n" +
		"keep: {pass: none}\nimage: {refuse_repeated: false}\n" +
		"classes:\n  \"*\": {review_at: 1}\n"
	lineAlarms = "alarms.rules=[{kind: consecutive_defects}, {kind: repeated_location}, {kind: " +
		"late_answers}, {kind: no_frames}, " +
		"{kind: frozen_camera}, {kind: disk_space}, {kind: consumer_failing}]"
)

// BenchmarkLine measures how long a verdict takes to reach external systems, such as a PLC or an MQTT subscriber. The
// time starts at the database commit of the part's last frame. Run it with `make bench BENCH=line`. README.md describes
// the method.
func BenchmarkLine(b *testing.B) {
	b.Run("SQLite", func(b *testing.B) { measureLine(b) })
	b.Run("PostgreSQL", func(b *testing.B) {
		server, err := pgserver.Start(b.Context())
		must(b, err)
		b.Cleanup(func() { must(b, server.Close()) })
		measureLine(b, "record.url="+server.URL("postgres"), "record.password_file="+server.PasswordFile())
	})
}

// arrivals records when an external system first received the verdict for each serial number.
type arrivals struct {
	mu sync.Mutex
	at map[string]time.Time
}

func (a *arrivals) add(serial string, at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.at == nil {
		a.at = map[string]time.Time{}
	}
	if _, known := a.at[serial]; !known {
		a.at[serial] = at
	}
}

func (a *arrivals) addJSON(_ string, payload []byte) {
	var part struct{ Serial string }
	if now := time.Now(); json.Unmarshal(payload, &part) == nil {
		a.add(part.Serial, now)
	}
}

// delays returns the sorted delivery latencies, in milliseconds, of the parts whose serials start with prefix. Latency
// is measured from a part's commit to the arrival of its verdict. delays waits for any outstanding verdicts.
func (a *arrivals) delays(b *testing.B, commits map[string]time.Time, prefix string) (ms []float64) {
	deadline := time.Now().Add(time.Minute)
	for serial, committed := range commits {
		for strings.HasPrefix(serial, prefix) {
			a.mu.Lock()
			at, ok := a.at[serial]
			a.mu.Unlock()
			if ok {
				ms = append(ms, at.Sub(committed).Seconds()*1000)
				break
			}
			if time.Sleep(10 * time.Millisecond); time.Now().After(deadline) {
				b.Fatalf("part %s did not arrive", serial)
			}
		}
	}
	slices.Sort(ms)
	return ms
}

func measureLine(b *testing.B, settings ...string) {
	var answers, equipment, mqtt, webhook, opcua arrivals
	n, modbus := startLine(b, &mqtt, &webhook, settings)
	subscribeOPCUA(b, n, "line/plc", &opcua)
	conn, err := proto.Connect(n.GRPC)
	must(b, err)
	defer conn.Close()
	conveyor, err := linesim.NewConveyor(b.Context(), conn, "line", "hermes", lineCamera(b, n, "hermes", &answers))
	must(b, err)
	defer conveyor.Close()
	plc, err := linesim.DialPLC(modbus, lineCamera(b, n, "plc", &answers))
	must(b, err)
	defer plc.Close()

	var rate float64
	for _, round := range []struct {
		prefix string
		parts  int
	}{{"warm-", lineWarmUp}, {"", *lineParts}} {
		stations, ctx := errgroup.WithContext(b.Context())
		began := time.Now()
		stations.Go(
			func() error { return feed(ctx, conveyor.Inspect, round.prefix+"hermes-", round.parts, &equipment) },
		)
		stations.Go(func() error { return feed(ctx, plc.Inspect, round.prefix+"plc-", round.parts, &equipment) })
		must(b, stations.Wait())
		rate = float64(round.parts) / time.Since(began).Seconds()
	}

	commits := commitTimes(b, conn)
	fmt.Printf(
		"\n%s, %.1f parts/s at each of two stations\n| ms after the commit began | parts | median | p99 | max |\n"+
			"|---|---|---|---|---|\n",
		b.Name(),
		rate,
	)
	medians := map[string]float64{}
	for _, row := range []struct {
		name, prefix string
		of           *arrivals
	}{
		{"camera's answer", "", &answers},
		{"Hermes", "hermes-", &equipment},
		{"PLC slot", "plc-", &equipment},
		{"OPC UA subscriber", "plc-", &opcua},
		{"MQTT", "", &mqtt},
		{"webhook", "", &webhook},
	} {
		ms := row.of.delays(b, commits, row.prefix)
		rank := func(share float64) float64 { return ms[int(math.Ceil(share*float64(len(ms))))-1] }
		fmt.Printf("| %s | %d | %.1f | %.1f | %.1f |\n", row.name, len(ms), rank(0.5), rank(0.99), rank(1))
		medians[row.name] = rank(0.5)
	}
	ratio := medians["OPC UA subscriber"] / medians["PLC slot"]
	fmt.Printf("\nOPC UA subscriber / PLC slot, medians: %.2f (at most %d)\n", ratio, opcuaBar)
	if ratio > opcuaBar {
		b.Errorf("the OPC UA subscriber takes %.2f times as long as the PLC slot", ratio)
	}
	if rate < 0.98/lineCycle.Seconds() {
		b.Errorf("the line reached only %.1f parts/s: measure on an idle machine", rate)
	}
}

// startLine starts a node, an MQTT subscriber and a webhook receiver. It returns the node and its Modbus address.
func startLine(b *testing.B, mqtt, webhook *arrivals, settings []string) (*nodeProcess, string) {
	broker, err := mosquitto.Start(b.Context(), b.TempDir())
	must(b, err)
	b.Cleanup(broker.Stop)
	unsubscribe, err := mosquitto.Subscribe(b.Context(), broker.URL(), "assay/+/+/part", mqtt.addJSON)
	must(b, err)
	b.Cleanup(unsubscribe)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		webhook.addJSON("", body)
	}))
	b.Cleanup(receiver.Close)
	recipes := b.TempDir()
	secret := filepath.Join(b.TempDir(), "secret")
	must(b, os.WriteFile(filepath.Join(recipes, "tiny.yaml"), []byte(lineRecipe), 0o600))
	must(b, os.WriteFile(secret, []byte(strings.Repeat("abcd", 8)), 0o600))
	// Find a free port first, because the setting plc.modbus.listen does not accept port 0.
	modbus, err := childnode.FreeAddrs(1)
	must(b, err)
	n, err := startNodeProcess(b.Context(), nodeConfig{
		program: *recordProgram,
		dir:     b.TempDir(),
		recipes: recipes,
		models:  "models",
		overrides: append(settings, "arming.stations=line/hermes,line/plc", "plc.allow=127.0.0.1",
			"plc.modbus.listen="+modbus[0], "plc.modbus.stations=[{unit: 1, line: line, station: plc}]",
			fmt.Sprintf("delivery.mqtt=[{name: broker, url: %q}]", broker.URL()),
			fmt.Sprintf("delivery.webhooks=[{name: mes, url: %q, secret_file: %q}]", receiver.URL, secret), lineAlarms,
			"inference.measure=0"),
	})
	must(b, err)
	b.Cleanup(n.Stop)
	return n, modbus[0]
}

// lineCamera returns a camera trigger that sends two images of a part. When the node has acknowledged both images, the
// time is added to answers.
func lineCamera(b *testing.B, n *nodeProcess, station string, answers *arrivals) linesim.Trigger {
	cfg := camera.DefaultStream()
	cfg.Addrs = []string{n.GRPC}
	cfg.Line = "line"
	cfg.Station = station
	cfg.Camera = "camera"
	cfg.Recipe = "tiny"
	s, err := camera.NewStream(cfg, nil)
	must(b, err)
	var waiting sync.WaitGroup
	b.Cleanup(func() {
		waiting.Wait()
		_ = s.Close(context.Background())
	})
	frames := paintedFrames(64, 1)
	return func(ctx context.Context, serial string) (err error) {
		var tickets [2]*camera.Ticket
		for i, view := range []string{"top", "bottom"} {
			f := frames[i]
			f.View = view
			if tickets[i], err = s.Send(ctx, f); err != nil {
				return err
			}
		}
		waiting.Go(func() { // Wait for the answers in the background, so that the trigger can return.
			for _, t := range tickets {
				if o, err := t.Settled(b.Context()); err != nil || !o.Recorded {
					return // arrivals.delays will report this part as missing.
				}
			}
			answers.add(serial, time.Now())
		})
		return nil
	}
}

// feed calls inspect for a series of parts at a steady rate. It adds random jitter, so that the stations do not all
// send at the same moment.
func feed(
	ctx context.Context,
	inspect func(context.Context, string) (linesim.Outcome, error),
	prefix string,
	parts int,
	got *arrivals,
) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute+10*time.Duration(parts)*lineCycle)
	defer cancel()
	began := time.Now()
	for i := range parts {
		time.Sleep(time.Until(began.Add(time.Duration(i)*lineCycle + rand.N(lineCycle/2))))
		serial := fmt.Sprint(prefix, i)
		o, err := inspect(ctx, serial)
		if err != nil {
			return fmt.Errorf("part %s: %w", serial, err)
		}
		if !o.Good {
			return fmt.Errorf("the good part %s was rejected", serial)
		}
		got.add(serial, o.At)
	}
	return nil
}

// commitTimes maps the serial of each measured part to the time at which the node began to commit the part's last
// frame.
func commitTimes(b *testing.B, conn *grpc.ClientConn) map[string]time.Time {
	commits := map[string]time.Time{}
	for req := (&assayv1.ListResultsRequest{PageSize: 500}); ; {
		page, err := assayv1.NewResultServiceClient(conn).ListResults(b.Context(), req)
		must(b, err)
		for _, m := range page.GetResults() {
			r := proto.ToResult(m)
			if !strings.HasPrefix(r.Frame.Serial, "warm-") && r.Recorded.After(commits[r.Frame.Serial]) {
				commits[r.Frame.Serial] = r.Recorded
			}
		}
		if req.PageToken = page.GetNextPageToken(); req.PageToken == "" {
			return commits
		}
	}
}
