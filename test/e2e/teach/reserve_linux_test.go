package teach_test

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/scratch"
	"github.com/assay-vision/assay/internal/sim/smalldisk"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	mib     = 1 << 20
	reserve = 256 * mib
	// framesPerWriter is how many frames the test sends for each writer of temporary files, to check that the node
	// still saves images.
	framesPerWriter = 4
)

// fullNode is a node whose data directory and TMPDIR are on one small disk.
type fullNode struct {
	line
	disk   *smalldisk.Disk
	camera *camera.Stream
	board  inspection.Frame
	admin  string // admin is the value of an Authorization header that grants admin rights.
	frames []inspection.ResultID
}

func startFullNode(t *testing.T) *fullNode {
	n := &fullNode{disk: testutil.MountSmallDisk(t, "512m")}
	n.line = line{testutil.NewChildNode(t, "node.data_dir="+n.disk.Dir+"/data", "images.min_free=256MiB"), t}
	n.Env = []string{"TMPDIR=" + n.disk.Dir}
	n.Start().WaitReady()
	n.camera = n.NewCamera("top")
	n.board = n.BadBoard(inspection.FormatJPEG)
	n.admin = "Bearer " + n.CreateKey(&assayv1.Key{Name: "root", Role: "admin"}).Key
	n.sendFrames()
	return n
}

func (n *fullNode) sendFrames() {
	for range framesPerWriter {
		n.frames = append(n.frames, n.Judge(n.camera, n.board).Answer.ID)
	}
	for _, id := range n.frames {
		state := func() inspection.ImageState { return n.Result(id).Image.State }
		testutil.WaitFor(n.t, "the image is settled", func() bool { return state() != inspection.ImagePending })
		if state() != inspection.ImageKept {
			n.t.Fatalf("the image of result %s is %v, want it kept", id, state())
		}
	}
}

// accounted returns sum = free space + borrowed + database size, where borrowed is the space reserved for temporary
// files. The sum falls only if something other than the database uses disk space without reserving it.
func (n *fullNode) accounted() (sum, borrowed int64) {
	database := datadir.DatabaseBytes(n.DataPath())
	disk := must(scratch.Measure(n.disk.Dir))
	return disk.Free + disk.Borrowed + max(database, datadir.DatabaseBytes(n.DataPath())), disk.Borrowed
}

// atReserve checks that the temporary files created by `write` do not make the node delete images. It first fills the
// disk up to the node's minimum free space, leaving room only for the test's frames and keepsMiB of permanent files.
//
// A short-lived file could escape the node's clean-up by luck. So atReserve also polls the disk, to check that space is
// reserved for every temporary file.
func (n *fullNode) atReserve(name string, keepsMiB int64, write func()) {
	check(n.disk.Leave(reserve + (keepsMiB+4)*mib))
	lowest := int64(math.MaxInt64)
	var mostBorrowed int64
	var watcher sync.WaitGroup
	ctx, stop := context.WithCancel(n.t.Context())
	defer watcher.Wait()
	defer stop()
	watcher.Go(func() {
		for syncutil.Sleep(ctx, 2*time.Millisecond) {
			sum, borrowed := n.accounted()
			lowest = min(lowest, sum)
			mostBorrowed = max(mostBorrowed, borrowed)
		}
	})
	write()
	stop()
	watcher.Wait()
	testutil.WaitFor(
		n.t,
		name+" ends its loans",
		func() bool { return must(scratch.Measure(n.disk.Dir)).Borrowed == 0 },
	)
	if end, _ := n.accounted(); lowest < end-mib {
		n.t.Errorf("%s had %d bytes of temporary files without a loan", name, end-lowest)
	}
	n.t.Logf("%s borrowed %d MiB, and left %d MiB free; %d images are kept",
		name, mostBorrowed/mib, must(scratch.Measure(n.disk.Dir)).Free/mib, len(n.frames))
}

func (n *fullNode) assayd(args ...string) *exec.Cmd {
	return testutil.Command(n.t, "assayd", append(args, "--set", "node.data_dir="+n.DataPath())...)
}

func (n *fullNode) assay(args ...string) *exec.Cmd {
	return n.AssayCommand(append([]string{"--addr", n.ControlAddr()}, args...)...)
}

// run runs a command on the small disk while frames arrive.
func (n *fullNode) run(name string, keepsMiB int64, cmd *exec.Cmd) {
	cmd.Dir = n.disk.Dir
	cmd.Env = append(cmd.Env, n.Env...)
	n.atReserve(name, keepsMiB, func() {
		process := testutil.StartProcess(n.t, cmd)
		n.sendFrames()
		if process.Wait() != 0 {
			n.t.Fatalf("%s: %v", name, process.State())
		}
	})
}

func (n *fullNode) request(method, path string, body io.Reader) *http.Request {
	req := must(http.NewRequestWithContext(n.Context(), method, "http://"+n.HTTPAddr()+path, body))
	req.Header.Set("Authorization", n.admin)
	req.Close = true
	return req
}

// download fetches a file from the node. It sends camera frames before reading the body, so that they arrive during the
// download.
func (n *fullNode) download(path string) (file []byte) {
	n.atReserve("GET "+path, 0, func() {
		resp := must(http.DefaultClient.Do(n.request(http.MethodGet, path, nil))) //nolint:bodyclose // the next line
		defer resp.Body.Close()
		n.sendFrames()
		if file = must(io.ReadAll(resp.Body)); resp.StatusCode != http.StatusOK {
			n.t.Fatalf("GET %s: %s", path, file)
		}
	})
	return file
}

// upload posts a multipart form, and sends camera frames while the upload is in progress. The files go in the form
// field `field`. Each element of `fields` adds a text field, as KEY=VALUE.
func (n *fullNode) upload(path string, keepsMiB int64, field string, files map[string][]byte, fields ...string) {
	n.atReserve("POST "+path, keepsMiB, func() {
		body, out := io.Pipe()
		defer out.Close()
		form := multipart.NewWriter(out)
		req := n.request(http.MethodPost, path, body)
		req.Header.Set("Content-Type", form.FormDataContentType())
		failure := make(chan error, 1)
		go func() { failure <- errorOf(req) }()
		for _, text := range fields {
			key, value, _ := strings.Cut(text, "=")
			_ = form.WriteField(key, value) // Ignore write errors, because the HTTP response explains any failure.
		}
		for _, name := range slices.Sorted(maps.Keys(files)) {
			if part, err := form.CreateFormFile(field, name); err == nil {
				_, _ = part.Write(files[name])
			}
		}
		n.sendFrames()
		_ = out.CloseWithError(form.Close())
		testutil.NoError(n.t, <-failure)
	})
}

func errorOf(req *http.Request) error {
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= 300 {
		return fmt.Errorf("%s: %s: %s", req.URL.Path, resp.Status, text)
	}
	return err
}

// largeCovers returns four JPEG images of good parts, each padded to 6 MiB. It also writes them to dir/good.
func largeCovers(t *testing.T, first int) (files map[string][]byte, dir string) {
	files = map[string][]byte{}
	for i := first; i < first+4; i++ {
		jpeg := must(parts.JPEG(i, parts.Good))
		file := slices.Clone(jpeg[:2])
		noise := rand.NewChaCha8([32]byte{byte(i)})
		for range 96 {
			// Pad the file with JPEG comments of the maximum size. FF FE is the comment marker, and FF FF is the
			// length, which counts its own two bytes.
			const longestComment = "\xff\xfe\xff\xff"
			file = append(append(file, longestComment...), must(io.ReadAll(io.LimitReader(noise, 0xffff-2)))...)
		}
		files[fmt.Sprintf("%d.jpg", i)] = append(file, jpeg[2:]...)
	}
	dir = t.TempDir()
	check(train.WriteFiles(filepath.Join(dir, "good"), files))
	return files, dir
}

func TestTemporaryFilesCostNoImage(t *testing.T) {
	t.Parallel()
	n := startFullNode(t)
	covers, coversDir := largeCovers(t, 0)
	testCovers, _ := largeCovers(t, 4)
	_, moreCoversDir := largeCovers(t, 8)
	backbone := map[string][]byte{train.BackboneFile: graphtest.Backbone(t)}

	n.run("assay teach", 40, n.assay("teach", "--name=cover", "--size=128", "--grade=standard", "--release", coversDir))
	n.upload("/v1/testsets/cover/files", 30, "good", testCovers)
	n.run("assay collection add", 0, n.assay("collection", "add", "cover", coversDir))
	product := n.download("/v1/recipes/cover/archive?test_set=true")
	n.upload("/v1/recipes/import", 8, "file", map[string][]byte{"cover.zip": product})
	n.run("assay products import", 8, n.assay("products", "import", testutil.TempFile(t, "cover.zip", product)))
	n.download("/v1/export/results")
	n.run("assay teach", 40, n.assay("teach", "--name=lid", "--size=128", "--grade=standard", coversDir))
	taught := t.TempDir()
	check(os.CopyFS(taught, must(fs.Sub(must(zip.NewReader(bytes.NewReader(product), int64(len(product)))), "models"))))
	check(os.Rename(filepath.Join(taught, "cover"), filepath.Join(taught, "cap")))
	n.run("assay models push", 8, n.assay("models", "push", filepath.Join(taught, "cap/1")))
	yolo := onnxtest.YOLO(0).File(t)
	n.upload("/v1/models/yolo/import", 0, "file", map[string][]byte{"model.onnx": yolo, "0.jpg": covers["0.jpg"]})
	bright := filepath.Dir(testutil.TempFile(t, "a.pgm", "P5 64 64 255\n"+strings.Repeat("\xc8", 64*64)))
	n.run("assay models import", 0, n.assay("models", "import", testutil.TempFile(t, "m.onnx", yolo), "--bad", bright))
	n.upload("/v1/addons", 4, "file", backbone, "kind=backbone")

	var piped bytes.Buffer
	toPipe := n.assayd("backup", "-")
	toPipe.Stdout = &piped
	n.run("assayd backup -", 0, toPipe)
	file := filepath.Join(t.TempDir(), "backup")
	n.run("assayd backup FILE", 0, n.assayd("backup", file))
	saved := n.frames[0]
	for _, backup := range [][]byte{n.download("/v1/backup"), piped.Bytes(), testutil.ReadFile(t, file)} {
		spare := testutil.NewEmptyChildNode(t)
		testutil.MustRun(t, testutil.Command(t, "assayd",
			"restore", testutil.TempFile(t, "backup", backup), "--set", "node.data_dir="+spare.DataPath()))
		_, image := spare.Start().Get("/v1/results/" + string(saved) + "/image")
		if image != string(testutil.ImageBytes(n.board)) {
			t.Error("the restored node does not have the first image")
		}
		spare.Stop()
	}
	n.run("assay teach again", 40, n.assay("teach", "--name=cover", moreCoversDir))

	_, stderr, _ := testutil.Run(t, n.assayd("backup", n.disk.Dir+"/backup"))
	testutil.WantText(t, stderr, "would displace images", "another disk")
	for _, path := range []string{"/v1/drafts", "/v1/testsets/cover/files", "/v1/models/yolo/import"} {
		neverSent, out := io.Pipe()
		req := n.request(http.MethodPost, path, neverSent)
		req.ContentLength = 2 * reserve
		req.Header.Set("Content-Type", "multipart/form-data; boundary=b")
		req.Header.Set("Expect", "100-continue")
		wantError(t, errorOf(req), "raise the node's images.min_free")
		check(out.Close())
	}
	n.sendFrames()
}
