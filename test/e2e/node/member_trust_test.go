package node_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/internal/access/certs"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// fakeMember is a gRPC server that announces itself by gossip as node x, and counts the calls that reach it.
type fakeMember struct {
	calls       atomic.Int64
	admin       *grpc.ClientConn // admin connection to the real node under test
	activations int
}

// startSeed starts a node that other nodes can join. The node has versions 1 and 2 of a tiny model that loads quickly.
func startSeed(t *testing.T, change func(*config.Config)) *testutil.Node {
	t.Helper()
	n := testutil.NewNode(t, change)
	tiny := os.DirFS(testutil.RepoPath("benchmarks", "models", "tiny", "1"))
	for _, version := range []string{"1", "2"} {
		testutil.NoError(t, os.CopyFS(filepath.Join(n.Config.Models.Dir, "tiny", version), tiny))
	}
	return joinCluster(n, "a", pgtest.Database(t)).Start()
}

func (p *fakeMember) join(t *testing.T, n *testutil.Node, creds credentials.TransportCredentials) {
	t.Helper()
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.NoError(t, err)
	srv := grpc.NewServer(grpc.Creds(creds), grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error {
		p.calls.Add(1)
		return errors.New("no answer")
	}))
	go func() { _ = srv.Serve(lis) }()
	t.Cleanup(srv.Stop)
	m, err := cluster.New(t.Context(), cluster.Config{
		Name:   "x",
		ID:     ulid.Make().String(),
		Store:  "x",
		Label:  n.Config.Cluster.Name,
		Listen: "127.0.0.1:0",
		Join:   []string{n.Config.Listen.Cluster},
	}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = m.Close(context.Background()) })
	testutil.NoError(t, m.Join(t.Context(), lis.Addr().String(), ""))
}

// reached reports whether the real node makes calls to the fake member. To provoke a call, it switches the active model
// version, which makes the node ask every member to preload that version.
func (p *fakeMember) reached(t *testing.T) bool {
	t.Helper()
	before := p.calls.Load()
	_, err := releaseModel(t.Context(), p.admin, fmt.Sprint("tiny@", 1+p.activations%2))
	p.activations++
	testutil.NoError(t, err)
	return p.calls.Load() > before
}

// A node must never call a gossip member whose identity it cannot verify. Otherwise an intruder could supply forged
// keys or verdicts.
func TestUnverifiedMemberIsNeverCalled(t *testing.T) {
	t.Parallel()
	// Create the kind of certificate that any other server in the factory might have. The node will trust it for TLS,
	// but it does not identify an Assay node.
	public, private, err := ed25519.GenerateKey(rand.Reader)
	testutil.NoError(t, err)
	template := &x509.Certificate{
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotAfter:    time.Now().Add(24 * time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	testutil.NoError(t, err)
	plantCA := filepath.Join(t.TempDir(), "plant.crt")
	testutil.WriteFile(t, plantCA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	foreign, err := certs.Open(certs.Config{Dir: t.TempDir(), Node: "x"}, slog.New(slog.DiscardHandler))
	testutil.NoError(t, err)
	for name, tc := range map[string]struct {
		change func(*config.Config)
		creds  credentials.TransportCredentials
	}{
		"plant CA": {
			func(c *config.Config) {
				c.Access.Require = "always"
				c.TLS.ClientCA = plantCA
			},
			credentials.NewServerTLSFromCert(&tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}),
		},
		"local plain":  {func(*config.Config) {}, insecure.NewCredentials()},
		"local own CA": {func(*config.Config) {}, credentials.NewTLS(foreign.ServerTLSConfig())},
		"open gossip":  {func(c *config.Config) { c.Listen.GRPC = "0.0.0.0:0" }, insecure.NewCredentials()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startSeed(t, tc.change)
			p := &fakeMember{admin: n.AdminConn()}
			p.join(t, n, tc.creds)
			testutil.Eventually(t, "status names the impostor", func() error {
				st, err := assayv1.NewNodeServiceClient(p.admin).GetStatus(t.Context(), &assayv1.GetStatusRequest{})
				testutil.NoError(t, err)
				if p.reached(t) || p.calls.Load() > 0 {
					t.Fatal("the node called the impostor")
				}
				if !testutil.AnyContains(st.GetWarnings(), `"x"`, "does not prove") {
					return fmt.Errorf("warnings are %q", st.GetWarnings())
				}
				return nil
			})
		})
	}
}

// Revoking a node's certificate also closes the connections that are open to it.
func TestRevokedMemberIsDisconnected(t *testing.T) {
	t.Parallel()
	n := startSeed(t, func(c *config.Config) { c.Access.Require = "always" })
	p := &fakeMember{admin: n.AdminConn()}
	issuer := assayv1.NewCertificateServiceClient(p.admin)
	issued, err := issuer.IssueCertificate(t.Context(), &assayv1.IssueCertificateRequest{
		Certificate: &assayv1.Certificate{Name: "x", Role: "node"},
		Hosts:       []string{"127.0.0.1"},
	})
	testutil.NoError(t, err)
	cert, err := tls.X509KeyPair([]byte(issued.GetCertificate()), []byte(issued.GetKey()))
	testutil.NoError(t, err)
	p.join(t, n, credentials.NewServerTLSFromCert(&cert))
	await := func(want bool) {
		testutil.Eventually(t, fmt.Sprint("calls reach x: ", want), func() error {
			if p.reached(t) != want {
				return errors.New("not yet")
			}
			return nil
		})
	}
	await(true)
	_, err = issuer.RevokeCertificate(t.Context(), &assayv1.RevokeCertificateRequest{Certificate: "x"})
	testutil.NoError(t, err)
	await(false)
}

func TestCamerasAreGivenVerifiedNodesOnly(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := joinCluster(testutil.NewNode(t), "a", db).Start()
	new(fakeMember).join(t, a, insecure.NewCredentials())
	b := joinCluster(testutil.NewNode(t), "b", db, a).Start()
	stream, err := assayv1.NewInspectionServiceClient(a.Conn()).Inspect(a.Context())
	testutil.NoError(t, err)
	hello := &assayv1.Hello{Line: "l", Station: "s", Camera: "c", Session: "1"}
	testutil.NoError(t, stream.Send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello}}))
	var peers []string
	for len(peers) == 0 {
		m, err := stream.Recv()
		testutil.NoError(t, err)
		peers = m.GetWelcome().GetPeers()
	}
	if !slices.Equal(peers, []string{b.GRPCAddr()}) {
		t.Errorf("got peers %q, want only b at %s", peers, b.GRPCAddr())
	}
}
