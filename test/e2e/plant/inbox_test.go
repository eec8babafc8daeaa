package plant

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// inbox is the receiver of the plant's webhook. As docs/how-to/messages.md advises, it keeps the message with the
// highest revision for each part.
type inbox struct {
	setting string // setting makes a node send its messages here.

	mu    sync.Mutex
	parts map[string]*assayv1.Part
}

func newInbox(t *testing.T) *inbox {
	in := &inbox{parts: map[string]*assayv1.Part{}}
	server := httptest.NewServer(in)
	t.Cleanup(server.Close)
	secret := filepath.Join(t.TempDir(), "secret")
	testutil.WriteFile(t, secret, "c2lnbnMgdGhlIHNpbXVsYXRlZCBwbGFudCdzIHBhcnRz\n")
	in.setting = fmt.Sprintf("delivery.webhooks=[{name: mes, url: %q, secret_file: %q}]", server.URL, secret)
	return in
}

func (in *inbox) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	part := &assayv1.Part{}
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = protojson.Unmarshal(body, part)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if part.GetRevision() >= in.parts[part.GetId()].GetRevision() {
		in.parts[part.GetId()] = part
	}
}

// latest returns the newest message about a part, or nil.
func (in *inbox) latest(id string) *assayv1.Part {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.parts[id]
}
