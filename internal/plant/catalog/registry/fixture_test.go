package registry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// plant is a set of test nodes that share a database. Tests drive the nodes step by step instead of calling Run.
type plant struct {
	t      *testing.T
	db     *store.Store
	nodes  map[string]*node // the running nodes
	bucket Bucket
}

type node struct {
	*Registry
	*plant
	name, dir      string
	modelsDir      fstest.MapFS
	bundled        fstest.MapFS
	room           int64
	beforeTransfer func(file string) error // called before this node sends a file
}

func newPlant(t *testing.T) *plant {
	t.Helper()
	t.Parallel()
	db, err := store.Open(t.Context(), store.Config{Dir: t.TempDir()}, slog.New(slog.DiscardHandler),
		prometheus.NewRegistry())
	noError(t, err)
	t.Cleanup(func() { noError(t, db.Close()) })
	return &plant{t: t, db: db, nodes: map[string]*node{}}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newNode returns a node that is not started.
func (p *plant) newNode(name string) *node {
	return &node{
		plant:          p,
		name:           name,
		dir:            p.t.TempDir(),
		modelsDir:      fstest.MapFS{},
		bundled:        fstest.MapFS{},
		room:           1 << 30,
		beforeTransfer: func(string) error { return nil },
	}
}

// start starts or restarts the node.
func (n *node) start() *node {
	t := n.t
	t.Helper()
	deps := Deps{Node: n.name, Peers: n, Bucket: n.bucket, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}
	var err error
	deps.Plant, err = revisions.Open(t.Context(), n.db, filepath.Join(n.dir, "revisions"), deps.Log)
	noError(t, err)
	deps.Store, err = models.OpenStore(models.StoreConfig{
		Dir:      filepath.Join(n.dir, "models"),
		MaxBytes: 1 << 20,
		NewLoan:  func() models.Loan { return fixedRoom(n.room) },
	})
	noError(t, err)
	deps.Found, err = models.Open(models.Root{Name: "dir", FS: n.modelsDir},
		models.Root{Name: models.Shipped().Name, FS: n.bundled})
	noError(t, err)
	n.Registry, err = New(t.Context(), deps)
	noError(t, err)
	n.nodes[n.name] = n
	return n
}

func (n *node) stop() { delete(n.nodes, n.name) }

// catchUp does the work of one iteration of Run: it reads new changes, fetches missing model files and updates the
// bucket.
func (n *node) catchUp() *node {
	n.t.Helper()
	noError(n.t, n.Sync(n.t.Context()))
	n.fetchMissing(n.t.Context())
	uploaded := map[string]bool{}
	n.bucketFault = errors.Join(n.uploadAll(n.t.Context(), uploaded), n.deleteRemoved(n.t.Context(), uploaded))
	return n
}

func (n *node) Nodes() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(n.nodes)), func(name string) bool { return name == n.name })
}

func (n *node) FetchModelFile(_ context.Context, from, digest, name string, _ int64) ([]byte, error) {
	if err := n.nodes[from].beforeTransfer(name); err != nil {
		return nil, err
	}
	var data bytes.Buffer
	if err := n.nodes[from].SendFile(digest, name, &data); errors.Is(err, inspection.ErrNotFound) {
		return nil, err
	}
	return data.Bytes(), nil // send even damaged files, to test that the receiver verifies them
}

const trainingImage = "good/0001.png"

// filesOf returns the files of a model version. Different descriptions give different versions.
func filesOf(t *testing.T, description string) map[string][]byte {
	graph := onnxtest.YOLO(0).File(t)
	if strings.HasPrefix(description, "taught") {
		graph = withBackbone(t, description)
	}
	return map[string][]byte{
		models.GraphFile: graph,
		trainingImage:    []byte("picture"),
		models.ManifestFile: []byte(`task: detect
description: ` + description + `
inputs: [{name: images, layout: NCHW, width: 64, height: 64, color: rgb, resize: stretch}]
output: {decoder: yolov8, tensors: {output: output0}}
labels: [scratch]
training: {images: [{file: ` + trainingImage + `}]}
`),
	}
}

// lay writes the files for a version of model "m" into folder.
func (n *node) lay(folder fstest.MapFS, number, description string) *node {
	for name, data := range filesOf(n.t, description) {
		folder["m/"+number+"/"+name] = &fstest.MapFile{Data: data}
	}
	return n
}

func request(number string) inspection.Activation {
	return inspection.Activation{
		Model:  "m",
		Act:    inspection.ActivationSet,
		To:     number,
		By:     "ann",
		Reason: "a test",
	}
}

func (n *node) push(number, description string) (_ inspection.ModelRef, existed bool, _ error) {
	n.t.Helper()
	up, err := n.BeginUpload(request(number))
	noError(n.t, err)
	defer up.Close()
	for name, data := range filesOf(n.t, description) {
		f := models.Describe(name, data)
		noError(n.t, up.File(f.Name, f.Size, f.SHA256))
		_, err := up.Write(data)
		noError(n.t, err)
	}
	return up.Commit(n.t.Context())
}

func (n *node) mustPush(number, description string) inspection.ModelRef {
	n.t.Helper()
	ref, _, err := n.push(number, description)
	noError(n.t, err)
	return ref
}

func (n *node) activate(number string) {
	n.t.Helper()
	ref, err := n.Obtain(n.t.Context(), "m", number)
	noError(n.t, err)
	noError(n.t, n.tryActivate(ref))
}

func (n *node) tryActivate(ref inspection.ModelRef) error {
	defer n.Refresh()
	changes, err := n.ActivationChanges(n.Active("m"), ref, request(ref.Version))
	if err == nil {
		_, err = n.deps.Plant.Submit(n.t.Context(), changes...)
	}
	return err
}

// wantVersion checks that a version is complete on the node and has the given description. An empty number means the
// active version.
func (n *node) wantVersion(number, description string) {
	n.t.Helper()
	m, err := n.repo.Get("m", number)
	noError(n.t, err)
	contents, err := m.Contents()
	noError(n.t, err)
	if m.Manifest.Description != description || string(contents[trainingImage]) != "picture" {
		n.t.Errorf("node %s: got %q, want %q with its training image", n.name, m.Manifest.Description, description)
	}
}

// wantMissing checks that looking up a version fails with the given error and messages.
func (n *node) wantMissing(number string, want error, says ...string) {
	n.t.Helper()
	_, err := n.repo.Get("m", number)
	wantError(n.t, err, want, says...)
}

func wantError(t *testing.T, err, want error, says ...string) {
	t.Helper()
	if !errors.Is(err, want) || !containsAll(err.Error(), says) {
		t.Errorf("got %v, want %v with %q", err, want, says)
	}
}

// wantWarning checks that the node has exactly one warning, which contains all the given texts. If no texts are given,
// the node must have no warnings.
func (n *node) wantWarning(says ...string) {
	n.t.Helper()
	got := inspection.ProblemTexts(n.Warnings())
	if len(got) != min(len(says), 1) || !containsAll(strings.Join(got, ""), says) {
		n.t.Errorf("node %s warns of %q, want %q", n.name, got, says)
	}
}

func containsAll(text string, parts []string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}

// memoryBucket is an in-memory Bucket that does not verify checksums.
type memoryBucket struct {
	objects map[string][]byte
	puts    int
	err     error
}

func (b *memoryBucket) Put(_ context.Context, name string, data []byte, _ string) error {
	if b.err == nil {
		b.objects[name] = data
		b.puts++
	}
	return b.err
}

func (b *memoryBucket) Get(_ context.Context, name string, _ int64, _ string) ([]byte, error) {
	if b.err != nil || b.objects[name] == nil {
		return nil, errors.Join(b.err, errors.New("no such key"))
	}
	return b.objects[name], nil
}

func (b *memoryBucket) Remove(_ context.Context, name string) error {
	if b.err == nil {
		delete(b.objects, name)
	}
	return b.err
}

// fixedRoom is a fake models.Loan. It simulates a disk that always has this many bytes free.
type fixedRoom int64

func (fixedRoom) Grow(int64) error { return nil }
func (fixedRoom) Close()           {}

func (room fixedRoom) Check(size int64) error {
	if size > int64(room) {
		return fmt.Errorf("%w: free some space", inspection.ErrDiskFull)
	}
	return nil
}
