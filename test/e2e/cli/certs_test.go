package cli_test

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"testing"
)

func TestCertsAreMadeShownAndRevoked(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	dir := t.TempDir()
	n := node(t, "node.data_dir="+data, "listen.http=0.0.0.0:0")
	certs := func(want int, args ...string) (out, errs string) {
		t.Helper()
		out, errs, status := assay(
			t,
			nil,
			append([]string{"--addr", "unix:" + filepath.Join(data, "control.sock"), "certs"}, args...)...)
		if status != want {
			t.Errorf("assay certs %q: exit status %d, want %d\n%s%s", args, status, want, out, errs)
		}
		return out, errs
	}
	out, _ := certs(0, "show")
	contains(t, out, "trust", "Assay CA", "never", "is valid for", "localhost", "No certificates were issued")

	files := filepath.Join(dir, "top")
	issue := []string{"issue", "top", "--role", "camera", "--line", "L3", "--out", files}
	out, _ = certs(0, issue...)
	contains(t, out, files+".crt", files+".key", files+".ca.crt")
	if _, err := tls.LoadX509KeyPair(files+".crt", files+".key"); err != nil {
		t.Errorf("what was written is no pair: %v", err)
	}
	_, errs := certs(1, issue...)
	contains(t, errs, "already exists", "--out")
	ca, err := os.ReadFile(files + ".ca.crt")
	if err != nil {
		t.Fatal(err)
	}
	if out, _ = certs(0, "export"); out != string(ca) {
		t.Errorf("export printed %q, want the CA that came with the certificate", out)
	}
	out, _ = certs(0, "show")
	contains(t, out, "top", "camera", "L3")
	certs(0, "revoke", "top")
	out, _ = certs(0, "show")
	contains(t, out, "revoked")
	_, errs = certs(1, "revoke", "nobody")
	contains(t, errs, "assay certs show")
	certs(0, "replace-ca", "--overlap", "1h")
	if out, _ = certs(0, "export"); out == string(ca) {
		t.Error("the CA was not replaced")
	}

	out, errs, status := assay(t, nil, "--addr", n.GRPC, "certs", "show")
	if status != 1 {
		t.Errorf("without the right: exit status %d, want 1\n%s", status, out)
	}
	contains(t, errs, "control.sock")
}
