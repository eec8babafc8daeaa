package teach_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/worker"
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

// upload adds files to a product's collection for teaching, and returns their IDs. The labels say which files are bad,
// and give each file its name.
func (l line) upload(product string, labels []*assayv1.LabelledFile, files [][]byte) []string {
	stream := must(assayv1.NewTestSetServiceClient(l.Conn()).AddTestFiles(l.Context()))
	header := &assayv1.TestFilesHeader{Name: product, By: "eve", Use: assayv1.ImageUse_IMAGE_USE_TEACHING}
	check(stream.Send(&assayv1.AddTestFilesRequest{Message: &assayv1.AddTestFilesRequest_Header{Header: header}}))
	for i, data := range files {
		check(stream.Send(&assayv1.AddTestFilesRequest{Message: &assayv1.AddTestFilesRequest_File{File: labels[i]}}))
		for chunk := range slices.Chunk(data, 1<<20) {
			check(stream.Send(&assayv1.AddTestFilesRequest{Message: &assayv1.AddTestFilesRequest_Chunk{Chunk: chunk}}))
		}
	}
	return slices.DeleteFunc(
		must(stream.CloseAndRecv()).GetAddition().GetItems(),
		func(id string) bool { return id == "" },
	)
}

// uploadGood is like upload, for good parts. It names the files 0.jpg, 1.jpg and so on.
func (l line) uploadGood(product string, files [][]byte) []string {
	var labels []*assayv1.LabelledFile
	for i := range files {
		labels = append(labels, &assayv1.LabelledFile{Name: fmt.Sprintf("%d.jpg", i)})
	}
	return l.upload(product, labels, files)
}

// create teaches the new product "cover" from good parts, and releases its draft. Each option sets a field of the
// request or of its NewProduct. It is written as KEY=VALUE, with the value in the text format of protobuf.
func (l line) create(files [][]byte, options ...string) (*assayv1.TeachCollectionResponse, error) {
	req := &assayv1.TeachCollectionRequest{Recipe: "cover", By: "eve", Size: 256, NewProduct: &assayv1.NewProduct{}}
	for _, option := range options {
		key, value, _ := strings.Cut(option, "=")
		var target pb.Message = req
		if req.ProtoReflect().Descriptor().Fields().ByTextName(key) == nil {
			target = req.GetNewProduct()
		}
		field := target.ProtoReflect().Descriptor().Fields().ByTextName(key)
		if field.Kind() == protoreflect.StringKind {
			value = strconv.Quote(value)
		}
		change := target.ProtoReflect().New().Interface()
		check(prototext.Unmarshal([]byte(key+": "+value), change))
		pb.Merge(target, change)
	}
	req.Items = l.uploadGood(req.GetRecipe(), files)
	// Teaching has the lowest priority, so on a busy machine it can outlast the deadline of an ordinary call.
	made, err := assayv1.NewCollectionServiceClient(l.Conn()).TeachCollection(l.t.Context(), req)
	if made.GetDraft() != "" {
		release := &assayv1.ReleaseDraftRequest{Id: made.GetDraft(), By: "eve", Reason: "new product"}
		_, err = assayv1.NewDraftServiceClient(l.Conn()).ReleaseDraft(l.Context(), release)
	}
	return made, err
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

// learn teaches the cover again with the operators' decisions, and accepts any outliers.
func (l line) learn() *assayv1.TeachCollectionResponse {
	req := &assayv1.TeachCollectionRequest{Recipe: "cover", By: "eve", Decisions: true, AcceptOutliers: true}
	return must(assayv1.NewCollectionServiceClient(l.Conn()).TeachCollection(l.t.Context(), req))
}

func (l line) releaseDraft(id string) error {
	req := &assayv1.ReleaseDraftRequest{Id: id, By: "eve", Reason: "learned"}
	_, err := assayv1.NewDraftServiceClient(l.Conn()).ReleaseDraft(l.Context(), req)
	return err
}

// decidedCrops counts the good and the bad training images of a version that come from operators' decisions.
func (l line) decidedCrops(taught *assayv1.TeachCollectionResponse) (good, bad int) {
	for _, im := range l.training(taught.GetModel().GetVersion()).Images {
		switch {
		case len(im.Operators) == 0:
		case im.Defective():
			bad++
		default:
			good++
		}
	}
	return good, bad
}
