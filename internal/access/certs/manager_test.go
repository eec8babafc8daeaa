package certs_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/access/certs"
)

// servedCertificate returns the server certificate that m currently presents to clients.
func servedCertificate(t *testing.T, m *certs.Manager) *x509.Certificate {
	t.Helper()
	pair, err := m.ServerTLSConfig().GetCertificate(nil)
	if err != nil {
		t.Fatal(err)
	}
	return pair.Leaf
}

func TestNodeCertificateCoversItsHosts(t *testing.T) {
	m := openManager(t, certs.Config{Dir: t.TempDir(), Hosts: []string{"Node1.plant.", "10.1.2.3"}})
	own, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for name, known := range map[string]bool{
		"127.0.0.1":   true,
		"::1":         true,
		"localhost":   true,
		own:           true,
		"node1.plant": true,
		"10.1.2.3":    true,
		"node2.plant": false,
		"10.1.2.4":    false,
	} {
		client := clientConfig(t, m.TrustAnchors(), nil)
		client.ServerName = name
		if _, _, err := handshake(t, m.ServerTLSConfig(), client); (err == nil) != known {
			t.Errorf("called as %s: got %v, want known: %v", name, err, known)
		}
	}
	otherCA := openManager(t, certs.Config{Dir: t.TempDir()})
	if _, _, err := handshake(t, m.ServerTLSConfig(), clientConfig(t, otherCA.TrustAnchors(), nil)); err == nil {
		t.Error("a caller who trusts another CA took the node for a trusted one")
	}
	old := clientConfig(t, m.TrustAnchors(), nil)
	old.MaxVersion = tls.VersionTLS12
	if _, _, err := handshake(t, m.ServerTLSConfig(), old); err == nil {
		t.Error("the node spoke TLS 1.2")
	}
}

func TestCertificatesSurviveRestart(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data", "certs")
	m := openManager(t, certs.Config{Dir: dir})
	first := servedCertificate(t, m)
	issue(t, m, access.Principal{Name: "top", Role: access.Camera})
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("others may use %s: %s", path, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	again := openManager(t, certs.Config{Dir: dir})
	if !bytes.Equal(again.TrustAnchors(), m.TrustAnchors()) || !servedCertificate(t, again).Equal(first) ||
		len(again.ListIssued()) != 1 {
		t.Error("after a restart the node has another CA, another certificate, or forgot whom it gave one")
	}
	moved := openManager(t, certs.Config{Dir: dir, Hosts: []string{"new.plant"}})
	if !bytes.Equal(moved.TrustAnchors(), m.TrustAnchors()) ||
		servedCertificate(t, moved).VerifyHostname("new.plant") != nil {
		t.Error("with another name the node has another CA, or no certificate for the name")
	}

	if err := os.WriteFile(filepath.Join(dir, "node.pem"), []byte("torn"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, _, err = handshake(t, openManager(t, certs.Config{Dir: dir}).ServerTLSConfig(),
		clientConfig(t, m.TrustAnchors(), nil))
	if err != nil {
		t.Errorf("with a damaged certificate of the node: got %v, want a new one", err)
	}
	// If one of these files is damaged, the manager must fail instead of silently replacing the file.
	for _, file := range []string{"ca.pem", "issued.json"} {
		kept, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, file), kept[:len(kept)/2], 0o600); err != nil {
			t.Fatal(err)
		}
		_, err = certs.Open(certs.Config{Dir: dir, Node: "n1"}, slog.New(slog.DiscardHandler))
		if err == nil || !strings.Contains(err.Error(), "backup") {
			t.Errorf("with half of %s: got %v, want an error with the way out", file, err)
		}
		if err := os.WriteFile(filepath.Join(dir, file), kept, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// A node renews its certificate halfway through the certificate's lifetime. synctest's clock starts in 2000, so this
// test also covers a PC that boots with the wrong date.
func TestNodeCertificateRenewsAtHalfLifetime(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		m := openManager(t, certs.Config{Dir: dir})
		first := servedCertificate(t, m)
		if first.NotAfter.Before(time.Date(2028, 1, 1, 0, 0, 0, 0, time.UTC)) {
			t.Errorf("made in %d, it ends at %s: before the clock is set right", time.Now().Year(), first.NotAfter)
		}
		const year = 365 * 24 * time.Hour
		time.Sleep(time.Until(first.NotAfter) - year - time.Hour)
		if m.Poll(); !servedCertificate(t, m).Equal(first) {
			t.Error("the certificate was renewed before half of its life")
		}
		time.Sleep(2 * time.Hour)
		m.Poll()
		renewed := servedCertificate(t, m)
		if renewed.Equal(first) || time.Until(renewed.NotAfter) < 2*year-time.Minute {
			t.Errorf("after half of its life the certificate ends at %s, want two years from now", renewed.NotAfter)
		}
		if w := m.Warnings(); len(w) != 0 {
			t.Errorf("got warnings %q, want none of what is renewed by itself", w)
		}
	})
}

func TestReplacedCAIsTrustedDuringOverlap(t *testing.T) {
	m := openManager(t, certs.Config{Dir: t.TempDir()})
	type credential struct {
		trust []byte
		own   *tls.Certificate
	}
	var all []credential
	add := func() {
		all = append(all, credential{m.TrustAnchors(), issue(t, m, access.Principal{Name: "top", Role: access.Camera})})
	}
	check := func(when string, in ...bool) {
		t.Helper()
		for i, c := range all {
			_, serverErr, clientErr := handshake(t, m.ServerTLSConfig(), clientConfig(t, c.trust, nil))
			if (clientErr == nil) != in[i] {
				t.Errorf("%s, credential %d without a certificate: got %v, %v; want in: %v",
					when, i, serverErr, clientErr, in[i])
			}
			anyone := clientConfig(t, c.trust, c.own)
			// Skip verifying the server, to test only whether the server accepts the client's certificate.
			anyone.InsecureSkipVerify = true
			if _, serverErr, _ := handshake(t, m.ServerTLSConfig(), anyone); (serverErr == nil) != in[i] {
				t.Errorf("%s, the certificate of credential %d: got %v, want in: %v", when, i, serverErr, in[i])
			}
		}
	}
	add()
	for range 2 {
		if err := m.ReplaceCA(24 * time.Hour); err != nil {
			t.Fatal(err)
		}
		add()
	}
	check("after two new CAs", true, true, true)
	if w := strings.Join(inspection.ProblemTexts(m.Warnings()), "\n"); w != "" {
		t.Errorf("got warnings %s, want none: each has a certificate of the last CA", w)
	}
	if err := m.ReplaceCA(0); err != nil {
		t.Fatal(err)
	}
	add()
	check("after a CA that was replaced at once", false, false, false, true)
}

func TestCAOverlapExpires(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)))
		m := openManager(t, certs.Config{Dir: dir})
		issue(t, m, access.Principal{Name: "top", Role: access.Camera})
		if err := m.ReplaceCA(30 * 24 * time.Hour); err != nil {
			t.Fatal(err)
		}
		chain := func() int {
			pair, err := m.ServerTLSConfig().GetCertificate(nil)
			if err != nil {
				t.Fatal(err)
			}
			return len(pair.Certificate)
		}
		if w := m.Warnings(); len(w) != 1 || !strings.Contains(w[0].Text, "top") || chain() != 2 {
			t.Errorf("got warnings %q and %d certificates shown, want one of the camera, and the way from the old CA",
				w, chain())
		}
		time.Sleep(31 * 24 * time.Hour)
		if m.Poll(); chain() != 1 {
			t.Errorf("after the overlap the node shows %d certificates, want its own alone", chain())
		}
	})
}

func TestOpenRejectsInvalidConfig(t *testing.T) {
	for name, cfg := range map[string]certs.Config{
		"a certificate without its key": {Cert: "x"},
		"a host with a port":            {Hosts: []string{"node1:7070"}},
	} {
		cfg.Dir = t.TempDir()
		cfg.Node = "n1"
		if _, err := certs.Open(cfg, slog.New(slog.DiscardHandler)); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("%s: got %v, want ErrInvalid", name, err)
		}
	}
}
