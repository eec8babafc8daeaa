package server_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/ingest"
	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// fakeVersions is a fake for managing model versions. It records its calls, and returns the field err as their error.
type fakeVersions struct {
	ingest.Models // The embedded interface is nil, because these tests do not transfer models between nodes.

	mu      sync.Mutex
	err     error
	removed []inspection.Activation
	uploads []*fakeUpload
}

type fakeUpload struct {
	bytes.Buffer
	name, version string
	files         []string
	fail          error // returned by Commit
	committed     bool
	closed        int
}

func (u *fakeUpload) File(name string, size int64, sha string) error {
	u.files = append(u.files, fmt.Sprintf("%s %d %s", name, size, sha))
	return nil
}

func (u *fakeUpload) Commit(context.Context) (inspection.ModelRef, bool, error) {
	u.committed = u.fail == nil
	return inspection.ModelRef{Name: u.name, Version: u.version, Digest: "abc"}, true, u.fail
}

func (*fakeUpload) Check() (inspection.ModelRef, error) { return inspection.ModelRef{}, nil }

func (u *fakeUpload) Close() error {
	u.closed++
	return nil
}

func (v *fakeVersions) BeginUpload(by inspection.Activation) (inspection.ModelUpload, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	u := &fakeUpload{name: by.Model, version: by.To, fail: v.err}
	v.uploads = append(v.uploads, u)
	return u, nil
}

func (v *fakeVersions) NextVersion(string) string { return "2" }

func (v *fakeVersions) RemoveModel(_ context.Context, by inspection.Activation) error {
	v.removed = append(v.removed, by)
	return v.err
}

func pushHeader(name, version string) *assayv1.PushModelRequest {
	return &assayv1.PushModelRequest{
		Message: &assayv1.PushModelRequest_Header{Header: &assayv1.PushHeader{Name: name, Version: version}},
	}
}

func pushFile(name string, size int64) *assayv1.PushModelRequest {
	return &assayv1.PushModelRequest{
		Message: &assayv1.PushModelRequest_File{File: &assayv1.PushFile{Name: name, Size: size, Sha256: "aa"}},
	}
}

func pushChunk(text string) *assayv1.PushModelRequest {
	return &assayv1.PushModelRequest{Message: &assayv1.PushModelRequest_Chunk{Chunk: []byte(text)}}
}

func TestPushModelForwardsFiles(t *testing.T) {
	for _, c := range []struct {
		name     string
		messages []*assayv1.PushModelRequest
		fail     error
		want     codes.Code
		uploads  int
	}{
		{
			"whole",
			[]*assayv1.PushModelRequest{
				pushHeader("pair", "2"),
				pushFile("model.yaml", 2),
				pushChunk("a"),
				pushChunk("b"),
				pushFile("model.onnx", 1),
				pushChunk("c"),
			},
			nil,
			codes.OK,
			1,
		},
		{"refused", []*assayv1.PushModelRequest{pushHeader("pair", "2")}, inspection.ErrExists, codes.AlreadyExists, 1},
		{"nothing", nil, nil, codes.InvalidArgument, 0},
		{"no header", []*assayv1.PushModelRequest{pushChunk("a")}, nil, codes.InvalidArgument, 0},
		{"no version", []*assayv1.PushModelRequest{pushHeader("pair", "")}, nil, codes.InvalidArgument, 0},
		{
			"two headers",
			[]*assayv1.PushModelRequest{pushHeader("pair", "2"), pushHeader("pair", "3")},
			nil,
			codes.InvalidArgument,
			1,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			ts := startServer(t, nil)
			ts.versions.err = c.fail
			stream, err := assayv1.NewModelServiceClient(ts.conn).PushModel(testContext(t))
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range c.messages {
				if err := stream.Send(m); err != nil && !errors.Is(err, io.EOF) {
					t.Fatal(err)
				}
			}
			resp, err := stream.CloseAndRecv()
			if status.Code(err) != c.want || len(ts.versions.uploads) != c.uploads {
				t.Fatalf("got %v and %d uploads, want %v and %d", err, len(ts.versions.uploads), c.want, c.uploads)
			}
			for _, u := range ts.versions.uploads {
				if u.closed != 1 || u.committed != (c.want == codes.OK) {
					t.Errorf("closed %d times, committed %v; want once, and committed only a whole one",
						u.closed, u.committed)
				}
			}
			if c.want != codes.OK {
				return
			}
			u := ts.versions.uploads[0]
			got := strings.Join(u.files, "|")
			if got != "model.yaml 2 aa|model.onnx 1 aa" || u.String() != "abc" || u.name != "pair" || u.version != "2" {
				t.Errorf("got %s@%s with files %s and bytes %q", u.name, u.version, got, u.String())
			}
			if resp.GetModel().GetDigest() != "abc" || !resp.GetExisted() {
				t.Errorf("the answer is %v, want the digest, and that it existed", resp)
			}
		})
	}
}

// An upload whose client goes away is closed and not committed.
func TestInterruptedUploadIsClosed(t *testing.T) {
	ts := startServer(t, nil)
	ctx, cancel := context.WithCancel(testContext(t))
	stream, err := assayv1.NewModelServiceClient(ts.conn).PushModel(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range []*assayv1.PushModelRequest{pushHeader("pair", "2"), pushFile("model.yaml", 2)} {
		if err := stream.Send(m); err != nil {
			t.Fatal(err)
		}
	}
	poll.UntilTrue(t, "the upload has begun", func() bool {
		ts.versions.mu.Lock()
		defer ts.versions.mu.Unlock()
		return len(ts.versions.uploads) == 1
	})
	cancel()
	closeCtx := testContext(t)
	if err := ts.Close(closeCtx); err != nil { // Close waits for the running handlers to return.
		t.Fatal(err)
	}
	if u := ts.versions.uploads[0]; u.closed != 1 || u.committed {
		t.Errorf("closed %d times, committed %v; want once, and not committed", u.closed, u.committed)
	}
}

func TestRemovalCarriesAuthorAndReason(t *testing.T) {
	ts := startServer(t, nil)
	client := assayv1.NewModelServiceClient(ts.conn)
	for name, req := range map[string]*assayv1.RemoveModelRequest{
		"all versions":              {Name: "pair"},
		"a reason that is too long": {Name: "pair", Version: "1", By: "ann", Reason: strings.Repeat("x", 1001)},
	} {
		if _, err := client.RemoveModel(testContext(t), req); status.Code(err) != codes.InvalidArgument {
			t.Errorf("%s: got %v, want INVALID_ARGUMENT", name, err)
		}
	}
	req := &assayv1.RemoveModelRequest{Name: "pair", Version: "2", By: "ann", Reason: "worse"}
	if _, err := client.RemoveModel(testContext(t), req); err != nil || len(ts.versions.removed) != 1 {
		t.Fatalf("got %v and the removals %v, want only the valid one", err, ts.versions.removed)
	}
	if got := ts.versions.removed[0]; got.Model != "pair" || got.To != "2" || got.By != "ann" ||
		got.Reason != "worse" {
		t.Errorf("got %+v, want %v", got, req)
	}
}

// do sends an HTTP request with a JSON body, and returns the response's status and body.
func (ts *testServer) do(t *testing.T, method, path, body string, headers ...string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(testContext(t), method, "http://"+ts.HTTPAddr()+path,
		strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i+1 < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

func TestVersionsOverHTTP(t *testing.T) {
	ts := startServer(t, nil)
	const remove = "/v1/models/pair/versions/1/remove"
	code, text := ts.do(t, "POST", remove, "{}")
	if code != 200 || ts.versions.removed[0].Model != "pair" || ts.versions.removed[0].To != "1" {
		t.Errorf("remove: got %d %s", code, text)
	}
	if code, text := ts.do(t, "GET", "/v1/models", ""); code != 200 || !strings.Contains(text, `"models":[`) {
		t.Errorf("models: got %d %s", code, text)
	}
	for _, c := range []struct {
		what, path, body string
		headers          []string
		want             int
	}{
		{"no JSON", remove, "by=ann", nil, 400},
		{"a field that there is not", remove, `{"by":"ann","force":true}`, nil, 400},
		{"a page of somebody else", remove, `{"by":"ann"}`, []string{"Sec-Fetch-Site", "cross-site"}, 403},
	} {
		if code, text := ts.do(t, "POST", c.path, c.body, c.headers...); code != c.want {
			t.Errorf("%s: got %d %s, want %d", c.what, code, text, c.want)
		}
	}
	ts.versions.err = fmt.Errorf("%w: golden/a.png: open score 0.9, want 0.97 +- 0.02", inspection.ErrGolden)
	code, text = ts.do(t, "POST", remove, "{}")
	if code != 409 || !strings.Contains(text, "want 0.97 +- 0.02") {
		t.Errorf("a failing golden set: got %d %s, want 409 that says by how much", code, text)
	}
}
