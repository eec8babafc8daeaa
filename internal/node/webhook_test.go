package node

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/delivery"
)

func TestWebhookCAFile(t *testing.T) {
	srv := httptest.NewTLSServer(nil)
	srv.Close()
	dir := t.TempDir()
	cert := srv.Certificate()
	text := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw}))
	for name, content := range map[string]string{
		"secret":  strings.Repeat("c2Vj", 11),
		"pem":     text,
		"windows": "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"),
		"der":     string(cert.Raw),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]string{"pem": "", "windows": "", "der": "as PEM", "missing": "ca_file"} {
		hook, err := webhookDestination(config.Webhook{
			SecretFile: filepath.Join(dir, "secret"),
			CAFile:     filepath.Join(dir, name),
		})
		if err == nil {
			_, err = cert.Verify(x509.VerifyOptions{Roots: hook.(delivery.Webhook).RootCAs})
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}
