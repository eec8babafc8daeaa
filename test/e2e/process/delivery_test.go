//go:build gocv_specific_modules

package process_test

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// TestKilledNodesAndReceiversMissNoPart kills the node and the receiver ten times each while 5000 parts are made, every
// third of which changes its verdict later. The last state of each part arrives, the states of a part come in order,
// and what comes twice has the same id.
func TestKilledNodesAndReceiversMissNoPart(t *testing.T) {
	const parts, batch, killEvery = 5000, 100, 5
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(
		secret,
		[]byte(base64.StdEncoding.EncodeToString([]byte(strings.Repeat("s", 32)))),
		0o600,
	); err != nil {
		t.Fatal(err)
	}
	receiver := &receiverProcess{t: t, addr: freeAddr(t), log: filepath.Join(dir, "received"), secret: secret}
	receiver.start()
	t.Cleanup(receiver.kill)
	s := newSite(t, "", generous)
	s.set = append(
		s.set,
		fmt.Sprintf("delivery.webhooks=[{name: mes, url: %q, secret_file: %q}]", "http://"+receiver.addr, secret),
	)
	node := s.start()
	for first := 0; first < parts; first += batch {
		if round := first / batch; round%killEvery == 2 {
			receiver.kill()
			receiver.start()
		} else if round%killEvery == 4 {
			node.kill()
			node = s.start()
		}
		s.makeParts(first, batch)
	}
	want := map[string]state{}
	client := assayv1.NewPartServiceClient(s.dial())
	for req := (&assayv1.ListPartsRequest{PageSize: 1000}); ; {
		page, err := client.ListParts(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range page.GetParts() {
			want[p.GetId()] = state{p.GetRevision(), p.GetVerdict().String()}
		}
		if req.PageToken = page.GetNextPageToken(); req.PageToken == "" {
			break
		}
	}
	if len(want) != parts {
		t.Fatalf("the node has %d parts, want %d", len(want), parts)
	}
	var got received
	s.until("the last state of every part has arrived", func() bool {
		got = receiver.read()
		return got.missing(want) == 0
	})
	for _, problem := range got.problems[:min(len(got.problems), 10)] {
		t.Error(problem)
	}
	if got.changed == 0 {
		t.Error("no part came in two states: their order was not looked at")
	}
	t.Logf(
		"%d parts over 10 kills of the node and 10 of the receiver: %d messages, %d of them repeats",
		parts,
		got.messages,
		got.repeats,
	)
}

// makeParts records drops, which become parts without a model, and what was announced of every third: its verdict
// changes.
func (s *site) makeParts(first, n int) {
	s.t.Helper()
	s.until("a batch of parts is recorded", func() bool {
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
		defer cancel()
		stream, err := assayv1.NewInspectionServiceClient(s.dial()).Inspect(ctx)
		if err != nil {
			return false
		}
		hello := &assayv1.Hello{
			Line:    "l",
			Station: "s",
			Camera:  "c",
			Session: "01JD0000000000000000000000",
			Recipe:  recipeName,
			Client:  "test",
		}
		messages := []*assayv1.InspectRequest{{Message: &assayv1.InspectRequest_Hello{Hello: hello}}}
		waits := n
		for i := first + 1; i <= first+n; i++ {
			messages = append(
				messages,
				&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Dropped{Dropped: &assayv1.Dropped{
					FirstSeq: uint64(i),
					LastSeq:  uint64(i),
					Serial:   fmt.Sprintf("SN-%d", i),
					At:       timestamppb.Now(),
				}}},
			)
		}
		for i := first + 3; i <= first+n; i += 3 {
			waits++
			messages = append(
				messages,
				&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Announced{Announced: &assayv1.Announced{
					Seq:     uint64(i),
					Verdict: assayv1.Verdict_VERDICT_FAIL,
					At:      timestamppb.New(time.Unix(int64(i), 0)),
				}}},
			)
		}
		for _, m := range messages {
			if stream.Send(m) != nil {
				return false
			}
		}
		for waits > 0 {
			m, err := stream.Recv()
			if err != nil {
				return false
			}
			waits -= len(m.GetRecorded().GetDropped()) + len(m.GetRecorded().GetAnnounced())
		}
		return true
	})
}

type state struct {
	revision uint64
	verdict  string
}

// received is what a receiver wrote down.
type received struct {
	last                       map[string]state
	messages, repeats, changed int
	problems                   []string
}

func (r received) missing(want map[string]state) (n int) {
	for id, w := range want {
		if r.last[id].verdict != w.verdict {
			n++
		}
	}
	return n
}

// receiverProcess is this test's program in another role: see receiveParts.
type receiverProcess struct {
	t                 *testing.T
	addr, log, secret string
	cmd               *exec.Cmd
}

func (r *receiverProcess) start() {
	r.t.Helper()
	r.cmd = exec.Command(os.Args[0])
	r.cmd.Env = append(
		os.Environ(),
		"ASSAY_TEST_RECEIVER="+r.addr,
		"ASSAY_TEST_LOG="+r.log,
		"ASSAY_TEST_SECRET="+r.secret,
	)
	r.cmd.Stderr = os.Stderr
	if err := r.cmd.Start(); err != nil {
		r.t.Fatal(err)
	}
}

func (r *receiverProcess) kill() {
	_ = r.cmd.Process.Kill()
	_ = r.cmd.Wait()
}

// read looks through what was received, in its order. A line that a kill cut has not been confirmed, and comes again.
func (r *receiverProcess) read() received {
	got := received{last: map[string]state{}}
	f, err := os.Open(r.log)
	if err != nil {
		return got
	}
	defer f.Close()
	bodies := map[string]string{}
	for lines := bufio.NewScanner(f); lines.Scan(); {
		fields := strings.Fields(lines.Text())
		if len(fields) != 3 {
			continue
		}
		id, number, _ := strings.Cut(fields[0], ".")
		revision, err := strconv.ParseUint(number, 10, 64)
		if err != nil || fields[1] != id {
			got.problems = append(got.problems, fmt.Sprintf("message %s is of part %s", fields[0], fields[1]))
			continue
		}
		got.messages++
		before, known := got.last[id]
		if body, again := bodies[fields[0]]; again {
			if got.repeats++; body != fields[2] {
				got.problems = append(
					got.problems,
					fmt.Sprintf("message %s says %s, then %s", fields[0], body, fields[2]),
				)
			}
			continue
		}
		if known && revision < before.revision {
			got.problems = append(
				got.problems,
				fmt.Sprintf(
					"part %s comes at revision %d, then for the first time at %d",
					id,
					before.revision,
					revision,
				),
			)
		}
		if known {
			got.changed++
		}
		bodies[fields[0]] = fields[2]
		got.last[id] = state{revision, fields[2]}
	}
	return got
}

// receiveParts stores each webhook before it acknowledges it. It never returns.
func receiveParts() {
	text, err := os.ReadFile(os.Getenv("ASSAY_TEST_SECRET"))
	if err != nil {
		panic(err)
	}
	secrets, err := proto.ParseSecrets(text)
	if err != nil {
		panic(err)
	}
	f, err := os.OpenFile(os.Getenv("ASSAY_TEST_LOG"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		panic(err)
	}
	//nolint:gosec // a test's
	panic(
		http.ListenAndServe(
			os.Getenv("ASSAY_TEST_RECEIVER"),
			http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body, err := io.ReadAll(r.Body)
				if err == nil {
					err = proto.VerifyWebhook(secrets, r.Header, time.Now(), body)
				}
				var part struct{ ID, Verdict string }
				if err == nil {
					err = json.Unmarshal(body, &part)
				}
				if err == nil {
					_, err = fmt.Fprintf(f, "\n%s %s %s\n", r.Header.Get(proto.WebhookID), part.ID, part.Verdict)
				}
				if err != nil {
					http.Error(w, err.Error(), http.StatusInternalServerError)
				}
			}),
		),
	)
}
