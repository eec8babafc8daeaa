package server_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// echoService is a fake exporter and part lister that echoes its arguments.
type echoService struct{ thresholds.Parts }

func (echoService) Export(
	_ context.Context,
	req inspection.ExportRequest,
	w io.Writer,
) (inspection.ExportSummary, error) {
	_, err := fmt.Fprintln(w, req.Query.Lines)
	if req.Table == "broken" {
		err = inspection.ErrNotReady
	}
	return inspection.ExportSummary{}, err
}

func (echoService) EachRun(
	_ context.Context,
	q trace.RunQuery,
	_ func(trace.Run, []inspection.Result) bool,
) error {
	return fmt.Errorf("%w: lines %q", inspection.ErrRefused, q.Lines)
}

// echoRecipe is a fake catalog with one recipe. It answers any edit of the thresholds with an error that contains the
// author's name, so that tests can see who the edit was attributed to.
type echoRecipe struct{ *fakeCatalog }

func (e echoRecipe) Recipe(context.Context, string, int) (inspection.RecipeStatus, string, error) {
	return e.recipes()[0], "name: pcb\nmodel: m\nbudget: 1s\nclasses:\n  open: {review_at: 0.3}\n", nil
}

func (echoRecipe) ApplyRecipe(_ context.Context, c inspection.RecipeChange) (inspection.ConfigRevision, bool, error) {
	return inspection.ConfigRevision{}, false, fmt.Errorf("%w: by %s", inspection.ErrRefused, c.By)
}

func TestExportAndThresholdsFollowTheCredential(t *testing.T) {
	secure := startSecureServer(t)
	base := "https://" + secure.HTTPAddr() + "/v1/"
	key := secure.createKey(t, access.Principal{Name: "anna", Role: access.Viewer, Lines: []string{"L3"}})
	for _, path := range []string{"export/parts", "export/labels?line=L4"} {
		if _, body := secure.request(t, "GET", base+path, key, ""); !strings.Contains(body, "L3") {
			t.Errorf("%s is not limited to L3: %s", path, body)
		}
	}
	key = secure.createKey(t, access.Principal{Name: "eve", Role: access.Engineer})
	_, body := secure.request(t, "POST", base+"recipes/r/thresholds", key,
		`{"by":"anna","reason":"why","digest":"d-pcb","class":"open","thresholds":{"reviewAt":0.4,"rejectAt":0.6}}`)
	if !strings.Contains(body, "by eve") {
		t.Errorf("got %s, want the change under the credential's name", body)
	}
	_, body = secure.request(t, "POST", base+"recipes", key, `{"yaml":"name: r","by":"anna","reason":"why"}`)
	if !strings.Contains(body, `"eve"`) {
		t.Errorf("got %s, want the revision under the credential's name", body)
	}
}

func TestTruncatedExportIsAnError(t *testing.T) {
	secure := startSecureServer(t)
	plain := startServerWith(t, nil, func(deps *server.Deps) { deps.Exporter = echoService{} })
	key := secure.createKey(t, access.Principal{Name: "anna", Role: access.Viewer})
	for table, complete := range map[string]bool{"parts": true, "broken": false} {
		// The plain server uses HTTP/1.1, and the TLS server uses HTTP/2.
		for _, base := range []string{"http://" + plain.HTTPAddr(), "https://" + secure.HTTPAddr()} {
			req, _ := http.NewRequestWithContext(testContext(t), http.MethodGet, base+"/v1/export/"+table, nil)
			if req.URL.Scheme == "https" {
				req.Header.Set("Authorization", "Bearer "+key)
			}
			resp, err := secure.client.Do(req)
			if err == nil {
				_, err = io.ReadAll(resp.Body)
				_ = resp.Body.Close()
			}
			if (err == nil) != complete {
				t.Errorf("%s: got %v", req.URL, err)
			}
		}
		stream, err := assayv1.NewExportServiceClient(secure.tlsConn).
			Export(withKey(testContext(t), key), &assayv1.ExportRequest{Table: table})
		var m *assayv1.ExportResponse
		for err == nil && m.GetSummary() == nil {
			m, err = stream.Recv()
		}
		if (err == nil) != complete {
			t.Errorf("%s by gRPC: got %v", table, err)
		}
	}
	if n := metricValue(t, plain, "assay_server_panics_total"); n != 0 {
		t.Errorf("%v panics are counted", n)
	}
}

func TestExportRefusesHTTP10(t *testing.T) {
	secure := startSecureServer(t)
	plain := startServerWith(t, nil, func(deps *server.Deps) {
		deps.Exporter = echoService{}
		deps.Access = secure.registry
	})
	conn, err := net.Dial("tcp", plain.HTTPAddr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "GET /v1/export/parts HTTP/1.0\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n\r\n",
		secure.createKey(t, access.Principal{Name: "a", Role: access.Viewer}))
	if got, _ := io.ReadAll(conn); !strings.Contains(string(got), "would look complete") {
		t.Errorf("got %s", got)
	}
}
