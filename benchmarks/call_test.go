package benchmarks

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/internal/loadgen"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	callRounds = 9
	callTurn   = 2 * time.Second
	callGuard  = 0.85 // the unary RPC's least frame rate, as a share of the streams' rate
)

// BenchmarkCall compares the frame rates of the unary RPC and of POST /v1/inspect with the frame rate of streams. Run
// it with `make bench BENCH=call`.
func BenchmarkCall(b *testing.B) {
	ctx := b.Context()
	cases := peerCases()
	steel := cases[slices.IndexFunc(cases, func(c peerCase) bool { return c.name == "steel-jpeg" })]
	work, err := newPeerWorkload(ctx, PeersConfig{Dir: b.TempDir()}, steel)
	must(b, err)
	program, err := filepath.Abs(*recordProgram)
	must(b, err)
	servers := &comparison{PeersConfig: PeersConfig{Unit: callTurn}, work: work}
	node, err := servers.startNode(ctx, ourColumn, nodeConfig{program: program})
	must(b, err)
	defer node.stop()

	names := []string{"streams", "unary RPC", "HTTP"}
	targets := []target{
		node,
		&callTarget{nodeTarget: node, recipe: work.model, call: callByGRPC(b, node.GRPC)},
		&callTarget{nodeTarget: node, recipe: work.model, call: callByHTTP(b, node.HTTP)},
	}
	var rates, ratios, costs [3][]float64
	for round := range callRounds {
		for turn := range targets {
			i := (round + turn) % len(targets) // Rotate the order, because the database grows with each turn.
			seen, err := closedLoop(ctx, targets[i], callTurn)
			must(b, err)
			rates[i] = append(rates[i], seen.rate)
			costs[i] = append(costs[i], seen.cpu.Seconds()*1000)
		}
		for i := range targets {
			ratios[i] = append(ratios[i], rates[i][round]/rates[0][round])
		}
	}
	for i, name := range names {
		fmt.Printf("%-10s %4.0f frames/s, %.2f of the streams (%.2f to %.2f), %.2f ms of the node's CPU a frame\n",
			name, spreadOf(rates[i]).Median, spreadOf(ratios[i]).Median, slices.Min(ratios[i]), slices.Max(ratios[i]),
			spreadOf(costs[i]).Median)
	}
	if got := spreadOf(ratios[1]).Median; got < callGuard || slices.Min(rates[0]) == 0 {
		b.Errorf("the unary RPC reaches %.2f of the streams' frame rate, want at least %.2f", got, callGuard)
	}
}

type inspectCall func(context.Context, *assayv1.InspectImageRequest) (*assayv1.InspectImageResponse, error)

// callTarget is a node that gets its frames in single calls.
type callTarget struct {
	*nodeTarget
	recipe string
	call   inspectCall
	sent   atomic.Int64
}

func (c *callTarget) runClosedLoop(ctx context.Context, length time.Duration) ([]loadgen.Outcome, error) {
	start := time.Now()
	outcomes := make([][]loadgen.Outcome, inFlight)
	var callers errgroup.Group
	for caller := range inFlight {
		callers.Go(func() error {
			for time.Since(start) < length {
				number := int(c.sent.Add(1))
				o := loadgen.Outcome{FrameIndex: number % len(c.options.Frames), Due: time.Since(start)}
				got, err := c.call(ctx, &assayv1.InspectImageRequest{
					Recipe:         c.recipe,
					Image:          c.options.Frames[o.FrameIndex].Image.Data.Bytes(),
					Serial:         fmt.Sprint(start.UnixMilli(), "-", number),
					IdempotencyKey: rand.Text(),
				})
				if err != nil {
					return err
				}
				judgement := &assayv1.Judgement{Verdict: got.GetVerdict(), Defects: got.GetDefects()}
				o.At = time.Since(start)
				o.Answered = true
				o.Judged = got.GetVerdict() == assayv1.Verdict_VERDICT_PASS
				o.Correct = c.options.Check(o.FrameIndex, &assayv1.Answer{Recorded: true, Judgement: judgement})
				outcomes[caller] = append(outcomes[caller], o)
			}
			return nil
		})
	}
	err := callers.Wait()
	return slices.Concat(outcomes...), err
}

func callByGRPC(b *testing.B, addr string) inspectCall {
	conn, err := proto.Connect(addr, proto.DialOptions()...)
	must(b, err)
	b.Cleanup(func() { _ = conn.Close() })
	return func(ctx context.Context, r *assayv1.InspectImageRequest) (*assayv1.InspectImageResponse, error) {
		return assayv1.NewInspectionServiceClient(conn).InspectImage(ctx, r)
	}
}

func callByHTTP(b *testing.B, addr string) inspectCall {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: inFlight}}
	b.Cleanup(client.CloseIdleConnections)
	return func(ctx context.Context, r *assayv1.InspectImageRequest) (*assayv1.InspectImageResponse, error) {
		url := fmt.Sprintf("http://%s/v1/inspect?recipe=%s&serial=%s&idempotency_key=%s",
			addr, r.GetRecipe(), r.GetSerial(), r.GetIdempotencyKey())
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(r.GetImage()))
		if err != nil {
			return nil, err
		}
		resp, err := client.Do(req)
		if err != nil {
			return nil, err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			return nil, err
		}
		if resp.StatusCode != http.StatusOK {
			return nil, fmt.Errorf("%s: %s", resp.Status, body)
		}
		answer := &assayv1.InspectImageResponse{}
		return answer, protojson.Unmarshal(body, answer)
	}
}
