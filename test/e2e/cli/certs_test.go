package cli_test

import (
	"crypto/tls"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
)

func TestCertsIssuesShowsAndRevokes(t *testing.T) {
	t.Parallel()

	dir := t.TempDir()
	n := testutil.NewChildNode(t, "listen.http=0.0.0.0:0").UseTinyModel("tiny").Start()
	certs := func(want int, args ...string) (out, errs string) {
		t.Helper()
		out, errs, status := testutil.Assay(t, append([]string{"--addr", n.ControlAddr(), "certs"}, args...)...)
		if status != want {
			t.Errorf("assay certs %q: exit status %d, want %d\n%s%s", args, status, want, out, errs)
		}
		return out, errs
	}
	out, _ := certs(0, "show")
	testutil.WantText(t, out, "trust", "Assay CA", "never", "is valid for", "localhost", "No certificates were issued")

	files := filepath.Join(dir, "top")
	issue := []string{"issue", "top", "--role", "camera", "--line", "L3", "--out", files}
	out, _ = certs(0, issue...)
	testutil.WantText(t, out, files+".crt", files+".key", files+".ca.crt")
	if _, err := tls.LoadX509KeyPair(files+".crt", files+".key"); err != nil {
		t.Errorf("what was written is no pair: %v", err)
	}
	_, errs := certs(1, issue...)
	testutil.WantText(t, errs, "already exists", "--out")
	ca := testutil.ReadFile(t, files+".ca.crt")
	if out, _ = certs(0, "export"); out != string(ca) {
		t.Errorf("export printed %q, want the CA that came with the certificate", out)
	}
	out, _ = certs(0, "show")
	testutil.WantText(t, out, "top", "camera", "L3")
	certs(0, "revoke", "top")
	out, _ = certs(0, "show")
	testutil.WantText(t, out, "revoked")
	_, errs = certs(1, "revoke", "nobody")
	testutil.WantText(t, errs, "assay certs show")
	certs(0, "replace-ca", "--overlap", "1h")
	if out, _ = certs(0, "export"); out == string(ca) {
		t.Error("the CA was not replaced")
	}

	out, errs, status := n.Assay("certs", "show")
	if status != 1 {
		t.Errorf("without the right: exit status %d, want 1\n%s", status, out)
	}
	testutil.WantText(t, errs, "control.sock")
}
