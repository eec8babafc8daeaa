package bucket_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/internal/bucket"
)

func TestRemovingAMissingObjectSucceeds(t *testing.T) {
	// The server answers a DELETE with 404, and takes the error's code from the object's name.
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodDelete {
			fmt.Fprint(w, "<LocationConstraint/>")
			return
		}
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", path.Base(r.URL.Path))
	}))
	defer server.Close()
	cfg := bucket.Config{URL: server.URL + "/images", CredentialsFile: filepath.Join(t.TempDir(), "keys")}
	if err := os.WriteFile(cfg.CredentialsFile, []byte("access\nsecret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	b, err := bucket.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Remove(t.Context(), "NoSuchKey"); err != nil {
		t.Errorf("a missing object: %v", err)
	}
	if err := b.Remove(t.Context(), "NoSuchBucket"); err == nil {
		t.Error("a missing bucket counts as a success")
	}
}
