package addon

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/assay-vision/assay/models"
)

func TestDownloadAcceptsOnlyThePinnedFile(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.URL.RawQuery)
	}))
	defer server.Close()
	pin := models.Describe("", []byte("weights"))
	for served, want := range map[string]bool{"weights": true, "weighty": false, "weight": false, "weights2": false} {
		_, err := pinnedFile{url: server.URL + "?" + served, size: pin.Size, sha256: pin.SHA256}.download(t.Context())
		if (err == nil) != want {
			t.Errorf("%q: got %v, want it accepted: %v", served, err, want)
		}
	}
}
