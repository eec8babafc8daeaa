package certs_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/certs"
)

func TestClientVerifiesNodeName(t *testing.T) {
	plant := newCA(t, "plant", nil)
	f := newExternalFiles(t)
	certPEM, keyPEM := plant.sign(t, 1, "assay://node/n1")
	f.write("tls.crt", certPEM)
	f.write("tls.key", keyPEM)
	f.write("ca.crt", plant.pem())
	m := openManager(t, f.config)
	for uri, want := range map[string]error{
		"assay://node/n2":       nil,
		"assay://node/n3":       inspection.ErrUnauthenticated,
		"assay://admin/n2":      inspection.ErrUnauthenticated,
		"https://printer.plant": inspection.ErrUnauthenticated,
	} {
		cert, err := tls.X509KeyPair(plant.sign(t, 2, uri))
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = handshake(t, &tls.Config{Certificates: []tls.Certificate{cert}},
			m.ClientTLSConfig("n2", "127.0.0.1"))
		if !errors.Is(err, want) {
			t.Errorf("%s called as n2: got %v, want %v", uri, err, want)
		}
	}
}

func TestSharedCA(t *testing.T) {
	ca := filepath.Join(t.TempDir(), "assay", "local-ca.pem")
	start := func() (*certs.Manager, error) {
		return certs.Open(certs.Config{Dir: t.TempDir(), Node: "n", SharedCA: ca}, slog.New(slog.DiscardHandler))
	}
	nodes := make([]*certs.Manager, 4)
	errs := make([]error, 4)
	var starts sync.WaitGroup
	for i := range nodes {
		starts.Go(func() { nodes[i], errs[i] = start() })
	}
	starts.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	for _, m := range nodes {
		_, serverErr, clientErr := handshake(t, m.ServerTLSConfig(), nodes[0].ClientTLSConfig("n", "127.0.0.1"))
		if serverErr != nil || clientErr != nil {
			t.Errorf("nodes that started together: got %v and %v", serverErr, clientErr)
		}
	}
	if err := os.Chmod(ca, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := start(); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("a CA that others can read: got %v, want ErrRefused", err)
	}
}

func TestOpenFailsIfCAIsLost(t *testing.T) {
	for _, alsoLost := range []string{"node.pem", "issued.json"} {
		cfg := certs.Config{Dir: t.TempDir(), Node: "n1"}
		issue(t, openManager(t, cfg), access.Principal{Name: "top", Role: access.Camera})
		ca := filepath.Join(cfg.Dir, "ca.pem")
		if err := errors.Join(os.Rename(ca, ca+".backup"), os.Remove(filepath.Join(cfg.Dir, alsoLost))); err != nil {
			t.Fatal(err)
		}
		if _, err := certs.Open(cfg, slog.New(slog.DiscardHandler)); !errors.Is(err, inspection.ErrRefused) {
			t.Errorf("without ca.pem and %s: got %v, want ErrRefused", alsoLost, err)
		}
		if err := os.Rename(ca+".backup", ca); err != nil {
			t.Fatal(err)
		}
		openManager(t, cfg)
	}
}

func TestTLS12IsOptIn(t *testing.T) {
	for _, allow := range []bool{false, true} {
		m := openManager(t, certs.Config{Dir: t.TempDir(), AllowTLS12: allow})
		for suite, good := range map[uint16]bool{
			tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: true,
			tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA:    false,
		} {
			client := clientConfig(t, m.TrustAnchors(), nil)
			client.MaxVersion = tls.VersionTLS12
			client.CipherSuites = []uint16{suite}
			if _, _, err := handshake(t, m.ServerTLSConfig(), client); (err == nil) != (allow && good) {
				t.Errorf("AllowTLS12 %v, %s: got %v", allow, tls.CipherSuiteName(suite), err)
			}
		}
		if got := m.Warnings(); strings.Contains(fmt.Sprint(got), "tls.min_version") != allow {
			t.Errorf("AllowTLS12 %v: got warnings %q", allow, got)
		}
	}
}
