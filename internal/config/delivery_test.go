package config

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/report/delivery/destination"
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
		var err error
		settings := Delivery{Webhooks: List[Webhook]{{
			Consumer:   Consumer{Name: "mes"},
			URL:        "https://mes",
			SecretFile: filepath.Join(dir, "secret"),
			CAFile:     filepath.Join(dir, name),
		}}}
		switch d := settings.Destinations(nil)[0].(type) {
		case destination.Webhook:
			_, err = cert.Verify(x509.VerifyOptions{Roots: d.RootCAs})
		case destination.Unavailable:
			err = d.Reason
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}

func TestConsumersAreCheckedWithoutTheirFiles(t *testing.T) {
	for set, want := range map[string]string{
		"webhooks={name: a, url: 'https://mes/', secret_file: /none, ca_file: /none}": "",
		"webhooks={name: a, url_file: /none, secret_file: /none}":                     "",
		"mqtt={name: a, url: 'mqtts://b', user: u, password_file: /none}":             "",

		"webhooks={name: a, url: 'https://u:hush@mes/', secret_file: s}":        "user name or password",
		"webhooks={name: a, url: 'https://mes/?token=hush', secret_file: s}":    "url_file",
		"webhooks={name: a, url: 'https://mes/'}":                               "no secret_file",
		"mqtt={name: a, url: 'mqtts://u:hush@b'}":                               "password_file",
		"mqtt={name: a, url: 'mqtt://b', user: u, password_file: p}":            "unencrypted",
		"files={name: a, folder: f, quiet: soon}":                               "not a duration",
		"files={name: a, folder: f, verdicts: [GOOD]}":                          "GOOD",
		"files={name: a, folder: f, alarms: true}, {name: a/alarms, folder: g}": "two consumers",
	} {
		_, err := Load("", nil, []string{"delivery." + set})
		if (err == nil) != (want == "") ||
			err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush")) {
			t.Errorf("%s: got %v, want %q and no password", set, err, want)
		}
	}
}

func TestPageURL(t *testing.T) {
	for _, good := range []string{"https://aoi.plant", "http://[::1]:8080/assay/"} {
		if _, err := Load("", nil, []string{"delivery.page_url=" + good}); err != nil {
			t.Errorf("%s: %v", good, err)
		}
	}
	for _, bad := range []string{
		"aoi.plant", "ftp://aoi", "https://", "https://u:hush@aoi", "https://aoi/?key=hush", "https://aoi/#line",
		"https://aoi/" + strings.Repeat("a", 256),
	} {
		_, err := Load("", nil, []string{"delivery.page_url=" + bad})
		if err == nil || !strings.Contains(err.Error(), "delivery.page_url") || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: got %v, want a refusal without the secret", bad, err)
		}
	}
}

func TestVersionOfAConsumerFollowsItsSettingsAndFiles(t *testing.T) {
	dir := t.TempDir()
	hook := Webhook{
		Consumer:   Consumer{Name: "mes"},
		URLFile:    filepath.Join(dir, "url"),
		SecretFile: filepath.Join(dir, "secret"),
	}
	put := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	read := func() destination.Destination { return Delivery{Webhooks: List[Webhook]{hook}}.Destinations(nil)[0] }
	put(hook.URLFile, "https://mes/?token=hush\r\n")
	lacking := read().(destination.Unavailable)
	put(hook.SecretFile, strings.Repeat("c2Vj", 11))
	first := read().(destination.Webhook)
	if again := read().(destination.Webhook); again.Version != first.Version || again.URL != "https://mes/?token=hush" {
		t.Errorf("got %+v, want the same version, and the URL of the file", again)
	}
	put(hook.SecretFile, strings.Repeat("b3Ro", 11))
	rotated := read().(destination.Webhook)
	hook.Line = "L1"
	filtered := read().(destination.Webhook)
	seen := map[string]bool{lacking.Version: true, first.Version: true, rotated.Version: true, filtered.Version: true}
	if len(seen) != 4 {
		t.Errorf("got the versions %v, want 4", seen)
	}
	hook.SecretFile = dir
	if got := read().(destination.Unavailable).Reason.Error(); !strings.Contains(got, "regular file") {
		t.Errorf("got %q for a folder, want a refusal", got)
	}
}
