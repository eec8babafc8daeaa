package teach_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == worker.Argument {
		if err := worker.Serve(context.Background(), os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		return
	}
	m.Run()
}

// must returns v, or panics if err is not nil. Use it for setup steps that are not under test.
func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

// line is a node that inspects the product "cover".
type line struct {
	*testutil.Node
	t *testing.T
}

func startLine(t *testing.T, changes ...func(*config.Config)) line {
	t.Helper()
	return newLine(t, changes...).start()
}

// newLine returns a node that is not started. It has no recipe, and keeps taught models in its data directory.
func newLine(t *testing.T, changes ...func(*config.Config)) line {
	t.Helper()
	n := testutil.NewNode(t)
	n.Config.Models.Dir = ""
	n.Config.Recipes.Dir = ""
	for _, change := range changes {
		change(&n.Config)
	}
	return line{n, t}
}

func (l line) start() line {
	l.Start()
	return l
}

func goodCovers(n int) (files [][]byte) {
	for i := range n {
		files = append(files, must(parts.JPEG(i, parts.Good)))
	}
	return files
}

// create trains a new product through the HTTP API. It uploads the images as 0.jpg, 1.jpg and so on. Each of the fields
// is an extra form field, written as KEY=VALUE.
func (l line) create(files [][]byte, fields ...string) (*assayv1.CreateProductResponse, error) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for _, field := range append([]string{"name=cover", "by=eve", "size=256"}, fields...) {
		key, value, _ := strings.Cut(field, "=")
		check(form.WriteField(key, value))
	}
	for i, data := range files {
		must(must(form.CreateFormFile("image", fmt.Sprintf("%d.jpg", i))).Write(data))
	}
	check(form.Close())
	// Teaching has the lowest priority, so on a busy machine it can outlast the deadline of an ordinary call.
	ctx := l.t.Context()
	req := must(http.NewRequestWithContext(ctx, http.MethodPost, "http://"+l.HTTPAddr()+"/v1/products", &body))
	req.Header.Set("Content-Type", form.FormDataContentType())
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text := must(io.ReadAll(resp.Body))
	made := &assayv1.CreateProductResponse{}
	if resp.StatusCode >= 300 {
		return nil, errors.New(string(text))
	}
	return made, protojson.Unmarshal(text, made)
}

func (l line) inspect(number int, kind parts.Defect) *inspection.Answer {
	return l.send(parts.Serial(number), must(parts.JPEG(number, kind)))
}

func (l line) send(serial string, jpegFile []byte) *inspection.Answer {
	return l.sendFrom(l.Config.Node.Name, serial, jpegFile)
}

func (l line) sendFrom(cameraName, serial string, jpegFile []byte) *inspection.Answer {
	cfg := camera.DefaultStream()
	ctx := l.Context()
	cfg.Addrs = []string{l.GRPCAddr()}
	cfg.Line = "l"
	cfg.Station = "s"
	cfg.Camera = cameraName
	cfg.Recipe = "cover"
	stream := must(camera.NewStream(cfg, nil))
	defer func() { check(stream.Close(ctx)) }()
	f := inspection.Frame{Serial: serial, Budget: testutil.LongBudget}
	f.Image = inspection.Image{Format: inspection.FormatJPEG, Data: inspection.NewBuffer(nil, jpegFile)}
	return must(must(stream.Send(ctx, f)).Settled(ctx)).Answer
}

// decide inspects a cover, records a disposition on it, and returns the result's ID. The disposition has the ID
// "first".
func (l line) decide(number int, kind parts.Defect, decision inspection.DispositionKind) string {
	id := string(l.inspect(number, kind).ID)
	l.dispose(id, &assayv1.NewDisposition{Id: "first", Kind: proto.FromDispositionKind(decision)})
	return id
}

func (l line) withdraw(id, of string) {
	l.dispose(id, &assayv1.NewDisposition{
		Id:          "not " + of,
		Kind:        assayv1.DispositionKind_DISPOSITION_KIND_WITHDRAWN,
		WithdrawnId: of,
	})
}

func (l line) dispose(id string, w *assayv1.NewDisposition) {
	// Retry, because the result may still be in the node's journal and not yet in the database.
	testutil.Eventually(l.t, "the decision is recorded", func() error {
		req := &assayv1.RecordDispositionsRequest{Id: id, Operator: "anna", Dispositions: []*assayv1.NewDisposition{w}}
		_, err := assayv1.NewResultServiceClient(l.Conn()).RecordDispositions(l.Context(), req)
		return err
	})
}

func (l line) client() assayv1.ProductServiceClient { return assayv1.NewProductServiceClient(l.Conn()) }

func (l line) product() *assayv1.Product {
	if all := must(l.client().ListProducts(l.Context(), &assayv1.ListProductsRequest{})).GetProducts(); len(all) > 0 {
		return all[0]
	}
	return nil
}

var learnCover = &assayv1.LearnRequest{Name: "cover", By: "eve"}

func (l line) learn(outcome string) *assayv1.LearningReport {
	l.t.Helper()
	resp, err := l.client().Learn(l.Context(), learnCover)
	if err != nil || proto.EnumName(resp.GetReport().GetOutcome()) != outcome {
		l.t.Fatalf("got %v, %v; want %s", resp, err, outcome)
	}
	return resp.GetReport()
}

func (l line) activate(version string) error {
	_, err := l.client().ActivateProposal(l.Context(),
		&assayv1.ActivateProposalRequest{Name: "cover", Version: version, By: "eve"})
	return err
}
