package server_test

import (
	"context"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	healthgrpc "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const evictions = "assay_server_anonymous_evictions_total"

// connect opens another connection, without a certificate.
func (g *guarded) connect(t *testing.T) *grpc.ClientConn {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(g.keeper.Trust())
	creds := grpc.WithTransportCredentials(credentials.NewClientTLSFromCert(roots, ""))
	conn, err := proto.Connect(g.GRPCAddr(), append(proto.DialOptions(), creds)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// keyedCamera opens a stream with a key, on a connection of its own.
func (g *guarded) keyedCamera(t *testing.T, name string) *camera {
	t.Helper()
	key := g.key(t, access.Principal{Name: name, Role: access.Camera})
	stream, err := assayv1.NewInspectionServiceClient(g.connect(t)).Inspect(withKey(testContext(t), key))
	if err != nil {
		t.Fatal(err)
	}
	c := &camera{t: t, BidiStreamingClient: stream}
	c.send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello(name)}})
	c.recv()
	return c
}

// request sends an HTTP request, with a key unless that is empty.
func (g *guarded) request(t *testing.T, method, url, key, body string) (reply, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(testContext(t), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if key != "" {
		req.Header.Set("Authorization", "Bearer "+key)
	}
	resp, err := g.client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return reply{resp.StatusCode, resp.Header}, string(text)
}

func TestAnonymousBytesAreBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for real time-outs")
	}
	t.Parallel() // it waits for the grace period
	g := openGuarded(t)
	health := healthgrpc.NewHealthClient(g.secure)
	ctx := testContext(t)
	padding := strings.Repeat("x", server.AnonymousBytes/8)
	for range 32 { // a probe may send any amount over time
		if _, err := health.Check(
			metadata.AppendToOutgoingContext(ctx, "padding", padding),
			&healthgrpc.HealthCheckRequest{},
		); err != nil {
			t.Fatal(err)
		}
		g.request(t, "GET", "https://"+g.HTTPAddr()+"/healthz?"+padding, "", "")
	}
	large := strings.Repeat(" ", 4*server.AnonymousBytes)
	key := g.key(t, access.Principal{Name: "anna", Role: access.Reviewer})
	g.request(t, "POST", "https://"+g.HTTPAddr()+"/v1/results/"+nobody+"/dispositions", key, large+"{}")
	if n := metric(t, g.testServer, evictions); n != 0 {
		t.Fatalf("%v connections of probes and key holders were closed", n)
	}
	if _, err := health.Check(
		ctx,
		&healthgrpc.HealthCheckRequest{Service: large},
	); status.Code(
		err,
	) != codes.Unavailable {
		t.Errorf("a large message without a key: got %v, want the connection closed", err)
	}
}

func TestIdleConnectionsKeepNoCameraOut(t *testing.T) {
	g := openGuarded(t)
	before := g.keyedCamera(t, "before")
	probe, err := healthgrpc.NewHealthClient(g.secure).Watch(testContext(t), &healthgrpc.HealthCheckRequest{})
	if err == nil {
		_, err = probe.Recv()
	}
	if err != nil {
		t.Fatal(err)
	}
	elsewhere := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	for i := range server.AnonymousSlots * 3 / 2 { // too many only if both ports share one budget
		conn, err := elsewhere.Dial("tcp", []string{g.GRPCAddr(), g.HTTPAddr()}[i%2])
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
	}
	poll(t, "idle connections are closed", func() bool { return metric(t, g.testServer, evictions) > 0 })
	for _, c := range []*camera{before, g.keyedCamera(t, "after")} {
		c.frame(1, make([]byte, 4*server.AnonymousBytes))
		c.answer()
	}
	if g.secure.GetState().String() != "READY" {
		t.Error("the probe of another address lost its connection")
	}
}

func TestAnonymousCallsAreBounded(t *testing.T) {
	g := openGuarded(t)
	for range server.AnonymousSlots {
		watch, err := healthgrpc.NewHealthClient(g.secure).Watch(testContext(t), &healthgrpc.HealthCheckRequest{})
		if err == nil {
			_, _ = watch.Recv()
		}
	}
	if n := metric(t, g.testServer, evictions); n != 1 {
		t.Errorf("%v connections were closed, want the one with too many calls", n)
	}
}

type countedStatus struct{ calls atomic.Int64 }

func (s *countedStatus) Status(context.Context) inspection.NodeStatus {
	s.calls.Add(1)
	return inspection.NodeStatus{Ready: true}
}

func TestProbesShareOneStatus(t *testing.T) {
	counted := &countedStatus{}
	d := openWith(t, func(c *server.Config) { c.PollInterval = time.Hour }, func(d *server.Deps) { d.Status = counted })
	for range 5 {
		watch, err := healthgrpc.NewHealthClient(d.conn).Watch(testContext(t), &healthgrpc.HealthCheckRequest{})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := watch.Recv(); got.GetStatus() != healthgrpc.HealthCheckResponse_SERVING {
			t.Fatalf("got %v, %v; want SERVING", got, err)
		}
		if resp, _ := d.get(t, "/readyz", "Authorization", "Bearer unknown"); resp.StatusCode != 200 {
			t.Fatalf("/readyz: got %d", resp.StatusCode)
		}
	}
	if n := counted.calls.Load(); n != 1 {
		t.Errorf("the status was computed %d times, want once", n)
	}
}
