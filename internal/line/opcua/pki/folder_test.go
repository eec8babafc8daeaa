package pki_test

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/line/opcua/pki"
	"github.com/assay-vision/assay/internal/line/opcua/ua"
)

const day = 24 * time.Hour

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestOnlyTrustedCertificatesAreGood(t *testing.T) {
	folder := pki.Folder(t.TempDir())
	if err := folder.Create(); err != nil {
		t.Fatal(err)
	}
	own := must(folder.Identity([]string{"host", "10.0.0.5"}))
	if again := must(folder.Identity([]string{"other"})); !again.Certificate.Equal(own.Certificate) {
		t.Error("the second start has another certificate")
	}
	key := must(x509.ParsePKCS1PrivateKey(own.Key))
	issue := func(name string, issuer *x509.Certificate, valid time.Duration, uris ...*url.URL) *x509.Certificate {
		c := &x509.Certificate{
			Subject:               pkix.Name{CommonName: name},
			NotAfter:              time.Now().Add(valid),
			IsCA:                  true,
			BasicConstraintsValid: true,
			URIs:                  uris,
		}
		if issuer == nil {
			issuer = c
		}
		return must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, c, issuer, &key.PublicKey, key))))
	}
	clients := &pki.Clients{Folder: folder, Log: slog.New(slog.DiscardHandler)}
	expect := func(c *x509.Certificate, want ua.Status) {
		t.Helper()
		if got := clients.Check(c.Raw); got != want {
			t.Errorf("%s: got %v, want %v", c.Subject, got, want)
		}
	}

	expiring := func(want ...string) {
		t.Helper()
		var got []string
		for _, c := range clients.Expiring() {
			got = append(got, c.Subject.CommonName)
		}
		if !slices.Equal(got, want) {
			t.Errorf("expiring: got %q, want %q", got, want)
		}
	}

	plc := issue("plc", nil, time.Hour, own.Certificate.URIs...)
	expect(plc, ua.BadCertificateUntrusted)
	must(folder.Trust(pki.Thumbprint(plc)[:8]))
	expiring("plc")
	expect(plc, ua.Good)
	expiring("plc")
	if left := must(folder.List(pki.Rejected)); len(left) > 0 {
		t.Errorf("got %d rejected certificates, want none", len(left))
	}
	expect(issue("signed by a client", plc, time.Hour), ua.BadCertificateUntrusted)
	must(folder.Distrust(pki.Thumbprint(plc)))
	expect(plc, ua.BadCertificateUntrusted)

	ca := issue("ca", nil, 31*day)
	file := filepath.Join(t.TempDir(), "ca.der")
	os.WriteFile(file, ca.Raw, 0o600)
	must(folder.Trust(file))
	expect(issue("signed by a CA", ca, 29*day), ua.Good)
	expect(issue("expired", ca, -time.Hour), ua.BadCertificateTimeInvalid)
	expiring("signed by a CA")
	expect(issue("signed by a CA", ca, 31*day), ua.Good)
	expiring()
}
