package access

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestKeyFileFromWindows(t *testing.T) {
	path := filepath.Join(t.TempDir(), "admin.key")
	want := strings.Repeat("k", minFileKeyLength)
	if err := os.WriteFile(path, []byte("\ufeff"+want+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := readKeyFile(path); err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
