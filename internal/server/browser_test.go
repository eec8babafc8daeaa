package server_test

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestBrowser is web/e2e/access.test.ts: people log in, in Chromium, and a foreign page cannot act for them. It runs
// where it is asked for by name; the page's own stage of `make test` runs the same.
func TestBrowser(t *testing.T) {
	if !strings.Contains(flag.Lookup("test.run").Value.String(), "Browser") {
		t.Skip("run it by name: go test ./internal/server -run TestBrowser")
	}
	cmd := exec.CommandContext(t.Context(), "../../scripts/web.sh", "e2e", "access")
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		t.Error(err)
	}
}
