package testutil

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/prototest"
)

// GRPCAddr returns the address of the node's gRPC port.
func (n *Node) GRPCAddr() string { return n.Config.Listen.GRPC }

// HTTPAddr returns the address of the node's HTTP port.
func (n *Node) HTTPAddr() string { return n.Config.Listen.HTTP }

// ClusterAddr returns the address at which other nodes join this one.
func (n *Node) ClusterAddr() string { return n.Config.Listen.Cluster }

// ControlAddr returns the address of the node's Unix socket control.sock. Any client of this socket has admin rights.
func (n *Node) ControlAddr() string { return "unix:" + n.DataPath("control.sock") }

// Addr returns a gRPC address that works without a credential. This is normally the node's TCP port. If that port
// requires authentication, Addr returns the control socket instead.
func (n *Node) Addr() string {
	if n.Config.Access.Require == "always" || strings.HasPrefix(n.GRPCAddr(), "0.0.0.0:") {
		return n.ControlAddr()
	}
	return n.GRPCAddr()
}

// DataPath returns a path in the node's data directory.
func (n *Node) DataPath(elem ...string) string {
	return filepath.Join(n.Config.Node.DataDir, filepath.Join(elem...))
}

// Conn returns a gRPC connection to n.Addr(). The connection is closed when the node stops or restarts.
func (n *Node) Conn() *grpc.ClientConn { return n.connect(n.Addr()) }

// AdminConn is like Conn, but connects to ControlAddr and so has admin rights.
func (n *Node) AdminConn() *grpc.ClientConn { return n.connect(n.ControlAddr()) }

func (n *Node) connect(addr string) *grpc.ClientConn {
	if n.conns[addr] == nil {
		conn, err := proto.Connect(addr, proto.DialOptions()...)
		NoError(n.T, err)
		n.conns[addr] = conn
	}
	return n.conns[addr]
}

func (n *Node) disconnect() {
	for _, conn := range n.conns {
		_ = conn.Close()
	}
	clear(n.conns)
}

// Context returns a context for one call to the node.
func (n *Node) Context() context.Context { return Context(n.T) }

// Response is the answer to an HTTP request.
type Response struct {
	Status int
	Header http.Header
	Body   string
}

// Request sends an HTTP request on a connection of its own. A Host header replaces the URL's host.
func Request(ctx context.Context, method, url string, header http.Header, body string) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return Response{}, err
	}
	maps.Copy(req.Header, header)
	req.Host = header.Get("Host")

	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true}}
	resp, err := client.Do(req)
	if err != nil {
		return Response{}, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return Response{
		Status: resp.StatusCode,
		Header: resp.Header,
		Body:   string(text),
	}, err
}

// Get sends a GET request to the node.
func (n *Node) Get(path string) (status int, body string) {
	n.T.Helper()
	resp := n.GetWithHeader(path, nil)
	return resp.Status, resp.Body
}

// GetWithHeader is like Get, but sends request headers and returns the whole response.
func (n *Node) GetWithHeader(path string, header http.Header) Response {
	n.T.Helper()
	resp, err := Request(n.T.Context(), http.MethodGet, "http://"+n.HTTPAddr()+path, header, "")
	NoError(n.T, err)
	return resp
}

// Call sends a request to the JSON API and returns the HTTP status. If the argument `into` is not nil, it receives the
// decoded response.
func (n *Node) Call(method, path, body string, into pb.Message) int {
	n.T.Helper()
	resp, err := Request(n.T.Context(), method, "http://"+n.HTTPAddr()+path, nil, body)
	if err == nil && into != nil {
		err = protojson.Unmarshal([]byte(resp.Body), into)
	}
	if err != nil {
		n.T.Fatalf("%s %s: %v: %d %s", method, path, err, resp.Status, resp.Body)
	}
	return resp.Status
}

// MustCall is like Call, but fails the test unless the status is 200.
func (n *Node) MustCall(method, path, body string, into pb.Message) {
	n.T.Helper()
	if code := n.Call(method, path, body, into); code != http.StatusOK {
		n.T.Fatalf("%s %s: got status %d, want 200", method, path, code)
	}
}

// Metrics returns the text of /metrics.
func (n *Node) Metrics() string {
	n.T.Helper()
	_, text := n.Get("/metrics")
	return text
}

// Metric returns the value of one of the node's Prometheus series. Write the series exactly as /metrics prints it,
// including any labels.
func (n *Node) Metric(series string) int {
	n.T.Helper()
	return Metric(n.T, n.HTTPAddr(), series)
}

// Metric returns the value of a Prometheus series from the node at the given HTTP address.
func Metric(t testing.TB, addr, series string) int {
	t.Helper()
	resp, err := Request(t.Context(), http.MethodGet, "http://"+addr+"/metrics", nil, "")
	NoError(t, err)
	_, rest, _ := strings.Cut(resp.Body, "\n"+series+" ")
	var value float64
	if _, err := fmt.Sscan(rest, &value); err != nil {
		t.Fatalf("/metrics has no %s: %v", series, err)
	}
	return int(value)
}

// MetricSum adds up all series of a metric that has labels. It returns 0 if the metric has no series yet.
func (n *Node) MetricSum(name string) int {
	n.T.Helper()
	var sum float64
	for line := range strings.Lines(n.Metrics()) {
		if strings.HasPrefix(line, name+"{") {
			var value float64
			_, err := fmt.Sscan(line[strings.LastIndex(line, " "):], &value)
			NoError(n.T, err)
			sum += value
		}
	}
	return int(sum)
}

// FramesReceived returns how many frames the node has received since its start.
func (n *Node) FramesReceived() int {
	n.T.Helper()
	return n.Metric("assay_server_frames_received_total")
}

// Readiness is the body of /readyz.
type Readiness struct {
	Ready    bool     `json:"ready"`
	Reasons  []string `json:"reasons"`
	Warnings []string `json:"warnings"`
}

// Readiness fetches /readyz and returns the body. It also checks that the HTTP status agrees with the body: 200 if and
// only if the node is ready.
func (n *Node) Readiness() Readiness {
	n.T.Helper()
	code, body := n.Get("/readyz")
	var r Readiness
	if err := json.Unmarshal([]byte(body), &r); err != nil {
		n.T.Fatalf("/readyz answers %q: %v", body, err)
	}
	if (code == http.StatusOK) != r.Ready {
		n.T.Errorf("/readyz has status %d and ready=%v", code, r.Ready)
	}
	return r
}

// WaitHTTPOK waits until a path answers with 200.
func (n *Node) WaitHTTPOK(path string) {
	n.T.Helper()
	Eventually(n.T, path+" answers 200", func() error {
		if code, body := n.Get(path); code != http.StatusOK {
			return fmt.Errorf("%d %s", code, body)
		}
		return nil
	})
}

// Status returns the node's status.
func (n *Node) Status() *assayv1.GetStatusResponse {
	n.T.Helper()
	resp, err := assayv1.NewNodeServiceClient(n.Conn()).GetStatus(n.Context(), &assayv1.GetStatusRequest{})
	NoError(n.T, err)
	return resp
}

// Recipe returns a recipe's state.
func (n *Node) Recipe(name string) *assayv1.Recipe {
	n.T.Helper()
	resp, err := assayv1.NewRecipeServiceClient(n.Conn()).GetRecipe(n.Context(), &assayv1.GetRecipeRequest{Name: name})
	NoError(n.T, err)
	return resp.GetRecipe()
}

// WaitRecipeReady waits until the node is ready to inspect frames with the named recipe.
func (n *Node) WaitRecipeReady(name string) {
	n.T.Helper()
	client := assayv1.NewRecipeServiceClient(n.Conn())
	Eventually(n.T, "recipe "+name+" is ready", func() error {
		resp, err := client.GetRecipe(n.Context(), &assayv1.GetRecipeRequest{Name: name})
		if err == nil && !resp.GetRecipe().GetReady() {
			return errors.New(resp.GetRecipe().GetMessage())
		}
		return err
	})
}

// CreateKey creates an API key through control.sock.
func (n *Node) CreateKey(key *assayv1.Key) *proto.Credential {
	n.T.Helper()
	client := assayv1.NewAccessServiceClient(n.AdminConn())
	resp, err := client.CreateKey(n.Context(), &assayv1.CreateKeyRequest{Key: key})
	NoError(n.T, err)
	return &proto.Credential{
		Name:      key.GetName(),
		Addresses: resp.GetAddresses(),
		Key:       resp.GetKey(),
		CA:        resp.GetCa(),
	}
}

// Results returns a client of the result service.
func (n *Node) Results() assayv1.ResultServiceClient {
	return assayv1.NewResultServiceClient(n.Conn())
}

// Models returns a client of the model service.
func (n *Node) Models() assayv1.ModelServiceClient {
	return assayv1.NewModelServiceClient(n.Conn())
}

// Result returns one result.
func (n *Node) Result(id inspection.ResultID) inspection.Result {
	n.T.Helper()
	resp, err := n.Results().GetResult(n.Context(), &assayv1.GetResultRequest{Id: string(id)})
	if err != nil {
		n.T.Fatalf("get result %s: %v", id, err)
	}
	return proto.ToResult(resp.GetResult())
}

// WaitImageKept waits until a result's image is stored.
func (n *Node) WaitImageKept(id inspection.ResultID) {
	n.T.Helper()
	Eventually(n.T, "the image of "+string(id)+" is kept", func() error {
		if state := n.Result(id).Image.State; state != inspection.ImageKept {
			return fmt.Errorf("it is %v", state)
		}
		return nil
	})
}

// ListResults returns the results from all pages of a query. It checks that they are sorted by time of receipt, and
// contain no duplicates. If several tests share the node, only this test's production line is listed.
func (n *Node) ListResults(q inspection.Query) []inspection.Result {
	n.T.Helper()
	if n.Line != defaultLine {
		q.Line = n.Line
	}
	var all []inspection.Result
	seen := map[inspection.ResultID]bool{}
	for more := true; more; more = q.Cursor != "" {
		resp, err := n.Results().ListResults(n.Context(), prototest.FromQuery(q))
		if err != nil {
			n.T.Fatalf("list %+v: %v", q, err)
		}
		if q.Limit > 0 && len(resp.GetResults()) > q.Limit {
			n.T.Errorf("a page holds %d results, want at most %d", len(resp.GetResults()), q.Limit)
		}
		for _, m := range resp.GetResults() {
			r := proto.ToResult(m)
			if seen[r.ID] {
				n.T.Errorf("list %+v: result %s came twice", q, r.ID)
			}
			seen[r.ID] = true
			all = append(all, r)
		}
		q.Cursor = resp.GetNextPageToken()
	}

	ordered := slices.IsSortedFunc(all, func(a, b inspection.Result) int {
		if q.Ascending {
			return a.Received.Compare(b.Received)
		}
		return b.Received.Compare(a.Received)
	})
	if !ordered {
		n.T.Errorf("list %+v is not in the order of receipt", q)
	}
	return all
}
