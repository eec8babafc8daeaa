package certs_test

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/certs"
)

func TestCertificateIdentifiesTheCaller(t *testing.T) {
	m := openManager(t, certs.Config{Dir: t.TempDir()})
	for _, want := range []access.Principal{
		{Name: "top", Role: access.Camera, Lines: []string{"L3"}, Station: "S1", Camera: "cam-1"},
		{Name: "anna", Role: access.Admin},
		{Name: "n2", Role: access.Node},
		{Name: "/Prüfstand 3/?line=L4&100%#x", Role: access.Viewer, Lines: []string{"L 3&line=L4", "4号线"}},
		{Name: strings.Repeat("long ", 20) + "x", Role: access.MES},
	} {
		state, serverErr, clientErr := handshake(t, m.ServerTLSConfig(),
			clientConfig(t, m.TrustAnchors(), issue(t, m, want)))
		if serverErr != nil || clientErr != nil {
			t.Errorf("%s: the handshake failed: %v, %v", want.Name, serverErr, clientErr)
			continue
		}
		got, found, err := certs.Identity(state)
		if d := cmp.Diff(want, got); err != nil || !found || d != "" {
			t.Errorf("got %v, %v, who (-want +got):\n%s", found, err, d)
		}
	}
	state, _, err := handshake(t, m.ServerTLSConfig(), clientConfig(t, m.TrustAnchors(), nil))
	if err != nil {
		t.Fatal(err)
	}
	if who, found, err := certs.Identity(state); found || err != nil {
		t.Errorf("without a certificate: got %+v, %v, %v; want nobody", who, found, err)
	}
}

func TestUntrustedCertificatesAreRefused(t *testing.T) {
	m := openManager(t, certs.Config{Dir: t.TempDir()})
	other := openManager(t, certs.Config{Dir: t.TempDir()})
	admin := access.Principal{Name: "anna", Role: access.Admin}
	_, serverErr, clientErr := handshake(t, m.ServerTLSConfig(),
		clientConfig(t, m.TrustAnchors(), issue(t, other, admin)))
	if serverErr == nil || clientErr == nil {
		t.Errorf("a certificate of another CA: got %v, %v; want both sides to fail", serverErr, clientErr)
	}
	// If the server accepts a client certificate without verifying it, no identity may be derived from that
	// certificate.
	lax := m.ServerTLSConfig()
	lax.GetConfigForClient = nil
	lax.ClientAuth = tls.RequireAnyClientCert
	state, _, err := handshake(t, lax, clientConfig(t, m.TrustAnchors(), issue(t, other, admin)))
	if err != nil {
		t.Fatal(err)
	}
	if who, found, err := certs.Identity(state); found || err != nil {
		t.Errorf("an unverified certificate: got %+v, %v, %v; want nobody", who, found, err)
	}
}

func TestNodesAuthenticateMutually(t *testing.T) {
	m := openManager(t, certs.Config{Dir: t.TempDir()})
	_, serverErr, clientErr := handshake(t, m.ServerTLSConfig(), m.ClientTLSConfig("n1", "127.0.0.1"))
	if serverErr != nil || clientErr != nil {
		t.Errorf("a node calls itself: %v, %v", serverErr, clientErr)
	}
	serve := func(own *tls.Certificate) *tls.Config { return &tls.Config{Certificates: []tls.Certificate{*own}} }
	n2 := issue(t, m, access.Principal{Name: "n2", Role: access.Node}, "127.0.0.1", "n2.plant")
	for name, want := range map[string]string{
		"127.0.0.1": "",
		"n2.plant":  "",
		"n3.plant":  "n3.plant",
		"127.0.0.2": "127.0.0.2",
		"":          "name or address",
	} {
		_, _, err := handshake(t, serve(n2), m.ClientTLSConfig("n2", name))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("node 2 called as %q: got %v, want an error with %q", name, err, want)
		}
	}
	f := newExternalFiles(t)
	certPEM, keyPEM := issueNodePEM(t, m)
	f.write("tls.crt", certPEM)
	f.write("tls.key", keyPEM)
	f.write("ca.crt", m.TrustAnchors())
	k3 := openManager(t, f.config) // k3 has a certificate from the first node's CA, but not the CA's private key.
	for _, call := range [][2]*certs.Manager{{m, k3}, {k3, m}} {
		state, serverErr, clientErr := handshake(t, call[0].ServerTLSConfig(),
			call[1].ClientTLSConfig("n1", "127.0.0.1"))
		who, found, err := certs.Identity(state)
		if serverErr != nil || clientErr != nil || err != nil || !found || who.Role != access.Node {
			t.Errorf("got %+v, %v, %v, %v; want a node that knows a node", who, serverErr, clientErr, err)
		}
	}
	camera := issue(t, m, access.Principal{Name: "top", Role: access.Camera})
	if _, _, err := handshake(t, serve(camera), m.ClientTLSConfig("n1", "127.0.0.1")); err == nil {
		t.Error("a camera's certificate passed for a node's")
	}
	other := openManager(t, certs.Config{Dir: t.TempDir()})
	if _, _, err := handshake(t, other.ServerTLSConfig(), m.ClientTLSConfig("n1", "127.0.0.1")); err == nil {
		t.Error("a node of another CA passed for one of this plant")
	}
}

func TestRevokedCertificateIsRefused(t *testing.T) {
	dir := t.TempDir()
	m := openManager(t, certs.Config{Dir: dir})
	top := access.Principal{Name: "top", Role: access.Camera}
	client := clientConfig(t, m.TrustAnchors(), issue(t, m, top))
	// Enable TLS session resumption, which must not bypass the revocation check.
	client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	state, _, err := handshake(t, m.ServerTLSConfig(), client)
	if err != nil {
		t.Fatal(err)
	}
	valid := m.WatchValidity(state)
	if m.Poll(); valid.Err() != nil {
		t.Fatalf("a valid certificate ended: %v", context.Cause(valid))
	}
	second := issue(t, m, top)
	if err := m.Revoke(strings.ToUpper(m.ListIssued()[0].Serial)); err != nil {
		t.Fatal(err)
	}
	cause := context.Cause(valid)
	if !errors.Is(cause, inspection.ErrUnauthenticated) || !strings.Contains(cause.Error(), "revoked") {
		t.Errorf("the calls of a revoked certificate end with %v, want ErrUnauthenticated that says why", cause)
	}
	if m.WatchValidity(state).Err() == nil {
		t.Error("a call that begins on an old connection is let in after its certificate was revoked")
	}
	for when, m := range map[string]*certs.Manager{
		"at once":         m,
		"after a restart": openManager(t, certs.Config{Dir: dir}),
	} {
		_, serverErr, _ := handshake(t, m.ServerTLSConfig(), client)
		if serverErr == nil || !strings.Contains(serverErr.Error(), "revoked") {
			t.Errorf("%s: got %v, want an error that says that it was revoked", when, serverErr)
		}
		_, serverErr, _ = handshake(t, m.ServerTLSConfig(), clientConfig(t, m.TrustAnchors(), second))
		if serverErr != nil {
			t.Errorf("%s, the second certificate of the same name: %v", when, serverErr)
		}
	}
	if err := m.Revoke("top"); err != nil {
		t.Fatal(err)
	}
	_, serverErr, _ := handshake(t, m.ServerTLSConfig(), clientConfig(t, m.TrustAnchors(), second))
	if serverErr == nil {
		t.Error("after all certificates of the name were revoked, one is let in")
	}
	if err := m.Revoke("nobody"); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("revoke an unknown one: got %v, want ErrNotFound", err)
	}
}

// Nodes that share a CA exchange their records of issued and revoked certificates.
func TestMergePropagatesRevocations(t *testing.T) {
	first := t.TempDir()
	dir := t.TempDir()
	k1 := openManager(t, certs.Config{Dir: first})
	top := issue(t, k1, access.Principal{Name: "top", Role: access.Camera, Lines: []string{"L3", "L4"}})
	side := issue(t, k1, access.Principal{Name: "side", Role: access.Camera})
	ca, err := os.ReadFile(filepath.Join(first, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "ca.pem"), ca, 0o600); err != nil {
		t.Fatal(err)
	}
	k2 := openManager(t, certs.Config{Dir: dir, Node: "n2"})
	state, serverErr, _ := handshake(t, k2.ServerTLSConfig(), clientConfig(t, k1.TrustAnchors(), top))
	if serverErr != nil {
		t.Fatal(serverErr)
	}
	valid := k2.WatchValidity(state)
	old := k1.SharedRecords()
	if err := k1.Revoke("top"); err != nil {
		t.Fatal(err)
	}
	err = k2.Merge(t.Context(), append(k1.SharedRecords(), inspection.SharedRecord{Kind: "key", Name: "top", Count: 9}))
	if err != nil {
		t.Fatal(err)
	}
	if valid.Err() == nil {
		t.Error("a call goes on at another node after its certificate was revoked")
	}
	if err := k2.Merge(t.Context(), old); err != nil { // Merging outdated records must not undo the revocation.
		t.Fatal(err)
	}
	for when, m := range map[string]*certs.Manager{
		"at once":         k2,
		"after a restart": openManager(t, certs.Config{Dir: dir, Node: "n2"}),
	} {
		_, serverErr, _ := handshake(t, m.ServerTLSConfig(), clientConfig(t, k1.TrustAnchors(), top))
		if serverErr == nil {
			t.Errorf("%s: a certificate that another node revoked is let in", when)
		}
		_, serverErr, _ = handshake(t, m.ServerTLSConfig(), clientConfig(t, k1.TrustAnchors(), side))
		if serverErr != nil {
			t.Errorf("%s: another certificate is refused: %v", when, serverErr)
		}
		// Both nodes must end up with identical records, or they would never stop synchronising.
		if d := cmp.Diff(k1.SharedRecords(), m.SharedRecords()); d != "" {
			t.Errorf("%s: the nodes know different records (-first +second):\n%s", when, d)
		}
	}
}

func TestExpiringCertificateCausesWarning(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)))
		m := openManager(t, certs.Config{Dir: dir})
		top := access.Principal{Name: "top", Role: access.Camera}
		certPEM, keyPEM, err := m.Issue(top, 365*24*time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		pair, err := tls.X509KeyPair(certPEM, keyPEM)
		if err != nil {
			t.Fatal(err)
		}
		state, _, err := handshake(t, m.ServerTLSConfig(), clientConfig(t, m.TrustAnchors(), &pair))
		if err != nil {
			t.Fatal(err)
		}
		valid := m.WatchValidity(state)
		for _, tc := range []struct {
			days int // days is how far the clock advances in this step.
			warn bool
		}{{300, false}, {10, true}, {60, true}} {
			time.Sleep(time.Duration(tc.days) * 24 * time.Hour)
			if w := m.Warnings(); (len(w) == 1 && strings.Contains(w[0].Text, "top")) != tc.warn {
				t.Errorf("%s before the end: got warnings %q, want one: %v", time.Until(pair.Leaf.NotAfter), w, tc.warn)
			}
		}
		if m.Poll(); !errors.Is(context.Cause(valid), inspection.ErrUnauthenticated) {
			t.Errorf("calls by an expired certificate end with %v, want ErrUnauthenticated", context.Cause(valid))
		}
		_, serverErr, _ := handshake(t, m.ServerTLSConfig(), clientConfig(t, m.TrustAnchors(), &pair))
		if serverErr == nil {
			t.Error("an expired certificate is let in")
		}
		issue(t, m, top)
		if w := m.Warnings(); len(w) != 0 {
			t.Errorf("got warnings %q, want none when a new certificate took its place", w)
		}
	})
}

func TestIssueRejectsInvalidRequests(t *testing.T) {
	m := openManager(t, certs.Config{Dir: t.TempDir()})
	for name, tc := range map[string]struct {
		p        access.Principal
		lifetime time.Duration
		hosts    []string
	}{
		"no name":                {p: access.Principal{Role: access.Viewer}},
		"the role of loopback":   {p: access.Principal{Name: "x", Role: access.Local}},
		"a node with a line":     {p: access.Principal{Name: "x", Role: access.Node, Lines: []string{"L3"}}},
		"a life that is past":    {p: access.Principal{Name: "x", Role: access.Viewer}, lifetime: -1},
		"a camera that serves":   {p: access.Principal{Name: "x", Role: access.Camera}, hosts: []string{"x.plant"}},
		"a host that is no name": {p: access.Principal{Name: "x", Role: access.Node}, hosts: []string{"https://x"}},
	} {
		if _, _, err := m.Issue(tc.p, tc.lifetime, tc.hosts...); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("%s: got %v, want ErrInvalid", name, err)
		}
	}
	if got := m.ListIssued(); len(got) != 0 {
		t.Errorf("got %+v, want nothing issued", got)
	}
}
