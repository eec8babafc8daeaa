// Package routetest checks that no API call can stall a production line. It calls every route of a node with its
// largest allowed request while a camera sends frames.
package routetest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/datadir/datadirtest"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// maxStatements is the most statements allowed in one write transaction. It must be a bucket boundary of the metric
// assay_store_transaction_statements.
const maxStatements = 4096

// cycle is the pause between two frames from the test's camera.
const cycle = 50 * time.Millisecond

// Walk calls every API route while a camera keeps sending frames. It checks that the model inspects each frame within
// the time budget, and that no transaction runs more than maxStatements SQL statements.
func Walk(t testing.TB, budget time.Duration) {
	w := newRouteWalker(t, budget)
	largest := largestCalls()
	var others []string
	for _, route := range server.Routes() {
		sameCall := func(c routeCall) bool { return server.CallOf(c.route) == server.CallOf(route) }
		switch {
		case slices.ContainsFunc(largest, sameCall):
		case onlyReads.MatchString(route) || slices.Contains(fixedSizeRoutes, server.CallOf(route)):
			others = append(others, route)
		default:
			t.Errorf("%s may write: add its largest request to largestCalls, or list it in fixedSizeRoutes", route)
		}
	}
	for _, c := range largest {
		w.besideLine(c.route, func() {
			err := w.call(c)
			if err == nil && c.then != nil {
				err = c.then(w)
			}
			if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%s: got %v, want %s", c.route, err, cmp.Or(c.refusal, "success"))
			}
		})
	}
	w.besideLine("the routes without a size", func() {
		for _, route := range others {
			if err := w.call(routeCall{route: route}); err != nil && !errors.Is(err, errRefused) {
				t.Errorf("%s: %v", route, err)
			}
		}
	})
	if got := w.ListResults(inspection.Query{Camera: "lossy", Open: true}); len(got) != 6 {
		t.Errorf("six gaps made %d queue entries, want 6", len(got))
	}
}

// routeWalker calls a node's routes as an admin while a camera sends frames.
type routeWalker struct {
	*testutil.Node
	line    *camera.Stream
	frame   inspection.Frame
	control *grpc.ClientConn
	key     string
	// made is the ID of the object that an earlier call created. It replaces the placeholder "{made}" in later calls.
	made    string
	tooLong int // tooLong counts the transactions so far that ran more than maxStatements statements.
}

func newRouteWalker(t testing.TB, budget time.Duration) *routeWalker {
	n := testutil.NewNode(t, func(c *config.Config) {
		c.Limits.FrameBytes = largestMessage
		c.Models.Serve = []string{"pcb-pair"}
		c.Arming.Stations = []string{"L1/armed"}
	})
	restoreRecords(t, n.Config.Node.DataDir)
	n.WriteRecipe("boards.yaml", testutil.BoardRecipe(testutil.Boards))
	n.Start().WaitReady()
	n.WaitHTTPOK("/v2/models/pcb-pair/ready")
	return &routeWalker{
		Node:    n,
		line:    n.NewCamera("top", func(c *camera.StreamConfig) { c.Budget = budget }),
		frame:   n.GoodBoard(inspection.FormatPNG),
		control: n.AdminConn(),
		key:     n.CreateKey(&assayv1.Key{Name: "admin", Role: "admin"}).Key,
	}
}

// restoreRecords writes seededRecords to a backup and restores the backup into dir. A restored store is needed to test
// the FreeParts route, which frees parts that are refused after a restore.
func restoreRecords(t testing.TB, dir string) {
	backup := t.TempDir()
	s, err := store.Open(t.Context(), store.Config{Dir: backup}, slog.New(slog.DiscardHandler),
		prometheus.NewRegistry())
	testutil.NoError(t, err)
	err = errors.Join(s.Commit(t.Context(), seededRecords()), s.Close(), datadirtest.Copy(t.Context(), backup, dir))
	testutil.NoError(t, err)
}

// besideLine runs the given function while a camera sends images of a good board. It checks that every image gets PASS.
func (w *routeWalker) besideLine(what string, calls func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		calls()
	}()
	defer func() { <-done }()
	began := time.Now()
	var slowest time.Duration
	for running := true; running; {
		o := w.Judge(w.line, testutil.WithImage(w.frame, testutil.ImageBytes(w.frame)))
		if o.Verdict != inspection.Pass {
			w.T.Errorf("beside %s a good board got %s, reason %s: %+v", what, o.Verdict, o.Reason, o.Answer)
		}
		slowest = max(slowest, o.Latency)
		select {
		case <-done:
			running = false
		case <-time.After(cycle):
		}
	}
	w.T.Logf("%-50s took %5d ms, the slowest frame %4d ms",
		what, time.Since(began).Milliseconds(), slowest.Milliseconds())
	if now := w.longTransactions(); now != w.tooLong {
		w.T.Errorf("%s ran more than %d statements in one transaction", what, maxStatements)
		w.tooLong = now
	}
}

func (w *routeWalker) longTransactions() int {
	metrics := w.Metrics() // Scrape only once, so that the two bucket counts are consistent.
	upTo := func(limit any) (count int) {
		bucket := fmt.Sprintf(`assay_store_transaction_statements_bucket{le="%v"}`, limit)
		_, rest, _ := strings.Cut(metrics, bucket)
		if _, err := fmt.Sscan(rest, &count); err != nil {
			w.T.Fatalf("read the statements of transactions: %v", err)
		}
		return count
	}
	return upTo("+Inf") - upTo(maxStatements)
}

// errRefused marks a response that refuses the request, as opposed to a server error.
var errRefused = errors.New("refused")

func (w *routeWalker) call(c routeCall) error {
	c.id = strings.ReplaceAll(c.id, "{made}", w.made)
	c.body = strings.ReplaceAll(c.body, "{made}", w.made)
	if strings.HasPrefix(c.route, "/") {
		return w.callGRPC(c)
	}
	method, path, _ := strings.Cut(c.route, " ")
	path = strings.NewReplacer("{id}", cmp.Or(c.id, seededID(1)), "{name}", cmp.Or(c.id, testutil.Boards), "{recipe}",
		testutil.Boards, "{table}", c.id, "{revision}", "1", "{version}", "1", "{key}", "k", "{level}", "0", "{place}",
		"0_0").Replace(path)
	url := "http://" + w.HTTPAddr() + path + c.query
	req, err := http.NewRequestWithContext(w.Context(), method, url, strings.NewReader(c.body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+w.key)
	if c.contentType != "" {
		req.Header.Set("Content-Type", c.contentType)
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusBadRequest {
		text, _ := io.ReadAll(resp.Body)
		if resp.StatusCode >= http.StatusInternalServerError {
			return fmt.Errorf("%s: %s", resp.Status, text)
		}
		return fmt.Errorf("%w: %s", errRefused, text)
	}
	// An event stream never ends, so read only its first MiB.
	if resp.Header.Get("Content-Type") == "text/event-stream" {
		_, err = io.CopyN(io.Discard, resp.Body, 1<<20)
		return err
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}

// endless matches the streaming gRPC methods that stay open until the client cancels them.
var endless = regexp.MustCompile(`/(Watch\w*|Arm)$`)

func (w *routeWalker) callGRPC(c routeCall) error {
	name := protoreflect.FullName(strings.ReplaceAll(c.route[1:], "/", "."))
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(name)
	if err != nil {
		return err
	}
	method := found.(protoreflect.MethodDescriptor)
	ctx, cancel := context.WithCancel(w.Context())
	defer cancel()
	stream, err := w.control.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, c.route)
	if err != nil {
		return err
	}
	for text := range strings.Lines(cmp.Or(c.body, anyRequest)) {
		m := dynamicpb.NewMessage(method.Input())
		if err := (protojson.UnmarshalOptions{DiscardUnknown: c.body == ""}).Unmarshal([]byte(text), m); err != nil {
			return err
		}
		_ = stream.SendMsg(m) // RecvMsg below reports any error
	}
	for err = stream.CloseSend(); err == nil; {
		if err = stream.RecvMsg(dynamicpb.NewMessage(method.Output())); err == nil && endless.MatchString(c.route) {
			return nil
		}
	}
	switch code := status.Code(err); {
	case errors.Is(err, io.EOF):
		return nil
	case code == codes.Internal, code == codes.Unavailable, code == codes.ResourceExhausted:
		return err
	}
	return fmt.Errorf("%w: %w", errRefused, err)
}
