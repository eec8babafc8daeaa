package node_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestABackupRestoresAWorkingNodeOnAnEmptyMachine(t *testing.T) {
	t.Parallel()
	secret := strings.Repeat("YWJj", 11)
	adminKey := testutil.TempFile(t, "admin.key", secret)
	hookSecret := testutil.TempFile(t, "mes.secret", secret)
	testutil.NoError(t, os.Chmod(adminKey, 0o600))
	old := testutil.StartChildNode(t, "access.admin_key_file="+adminKey, "limits.frame_pixels=50000000",
		"inference.threads=1",
		fmt.Sprintf(`delivery.webhooks=[{name: mes, url: "http://127.0.0.1:9/", secret_file: %q}]`, hookSecret))
	board := old.BadBoard(inspection.FormatJPEG)
	judged := old.Judge(old.NewCamera("top"), board)
	old.WaitImageKept(judged.Answer.ID)
	results := old.MustAssay("--json", "results")
	assayd := func(dataDir string, args ...string) string {
		stdout, stderr, _ := testutil.Run(
			t,
			testutil.Command(t, "assayd", append(args, "--set", "node.data_dir="+dataDir)...),
		)
		return stdout + stderr
	}
	// The backup must omit the secret first-admin link. This node has an admin key and so writes no such link, so
	// create the file by hand.
	testutil.WriteFile(t, old.DataPath(datadir.FirstAdminFile), "a secret link")
	file := filepath.Join(t.TempDir(), "backup.tar.zst")
	testutil.WantText(t, assayd(old.DataPath(), "backup", file), "Backed up")
	testutil.WantText(t, assayd(old.DataPath(), "backup", file), "nothing is overwritten")
	old.Stop()
	for _, gone := range []string{old.DataPath(), old.Config.Recipes.Dir, adminKey, hookSecret} {
		testutil.NoError(t, os.RemoveAll(gone))
	}

	whole := testutil.ReadFile(t, file)
	flipped := slices.Clone(whole)
	flipped[len(whole)/2] ^= 1
	for _, data := range [][]byte{flipped, whole[:len(whole)-2]} {
		testutil.WantText(t, assayd(t.TempDir(), "restore", testutil.TempFile(t, "bad", data)), "damaged")
	}

	dir := testutil.ShortTempDir(t)
	testutil.WantText(t, assayd(dir, "restore", file), "Restored", "needs "+hookSecret)
	if _, err := os.Stat(filepath.Join(dir, datadir.FirstAdminFile)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("%s: got %v, want the file left out of the backup", datadir.FirstAdminFile, err)
	}
	testutil.WantText(t, assayd(dir, "config"), "frame_pixels: 50000000", "threads: 0", `admin_key_file: "`+dir)
	n := testutil.NewEmptyChildNode(t, "node.data_dir="+dir, "models.dir=").Start().WaitReady()
	// The refusal is the interlock's present answer, and not a part of the record.
	got, refusal, _ := strings.Cut(n.MustAssay("--json", "results"), `"refusal":`)
	if want, _, _ := strings.Cut(results, `"refusal":`); got != want {
		t.Errorf("got the results\n%s\nwant\n%s", got, want)
	}
	testutil.WantText(t, refusal, "PART_BEFORE_RESTORE")
	if _, image := n.Get(
		"/v1/results/" + string(judged.Answer.ID) + "/image",
	); image != string(
		testutil.ImageBytes(board),
	) {
		t.Error("the image is not the same")
	}
	again := n.Judge(n.NewCamera("side"), board).Answer.Judgement
	if was := judged.Answer.Judgement; again.Model != was.Model || !reflect.DeepEqual(again.Defects, was.Defects) {
		t.Errorf("got the judgement %+v, want %+v", again, was)
	}
}

func TestABackupNamesDamagedFilesAndSavesTheRest(t *testing.T) {
	t.Parallel()
	n := testutil.StartNode(t, testutil.WithBoardModel(t), func(c *config.Config) {
		c.Models.Dir = t.TempDir()
		c.Images.Compress = true
	})
	backbone := testutil.WriteFile(t, filepath.Join(n.Config.Models.Dir, train.BackboneFile), graphtest.Backbone(t))
	n.MustAssay("--addr", n.ControlAddr(), "models", "install", "backbone", backbone)
	camera := n.NewCamera("top")
	frame := n.BadBoard(inspection.FormatJPEG)
	n.WaitImageKept(n.Judge(camera, frame).Answer.ID)
	frame.Image = inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       640,
		Height:      640,
		Stride:      640,
		Data:        inspection.NewBuffer(nil, make([]byte, 640*640)),
	}
	n.WaitImageKept(n.Judge(camera, frame).Answer.ID)
	assayd := func(dataDir string, args ...string) *exec.Cmd {
		return testutil.Command(t, "assayd", append(args, "--set", "node.data_dir="+dataDir)...)
	}
	testutil.MustRun(t, assayd(n.DataPath(), "backup", "-"))

	find := func(pattern string) string {
		paths, _ := filepath.Glob(n.DataPath(pattern))
		if len(paths) == 0 {
			t.Fatalf("the node has no file %s", pattern)
		}
		return paths[0]
	}
	damaged := []string{
		backbone, find("models/*/" + train.BackboneFile), find("images/*/*/*/*.jpeg"), find("images/*/*/*/*.zst"),
	}
	for _, path := range damaged {
		data := testutil.ReadFile(t, path)
		data[len(data)/2] ^= 1
		testutil.WriteFile(t, path, data)
	}
	missing := find("models/*/model.yaml")
	unmounted := n.DataPath("images/1999")
	testutil.NoError(t, os.Remove(missing), os.Symlink("nowhere", unmounted))
	damaged = append(damaged, missing, unmounted)

	file := filepath.Join(t.TempDir(), "backup.tar.zst")
	_, stderr, status := testutil.Run(t, assayd(n.DataPath(), "backup", file))
	if status != 1 {
		t.Errorf("got the exit status %d, want 1", status)
	}
	testutil.WantText(t, stderr, damaged...)
	key := n.CreateKey(&assayv1.Key{Name: "root", Role: "admin"}).Key
	download := n.GetWithHeader("/v1/backup", http.Header{"Authorization": {"Bearer " + key}})
	testutil.WantText(t, strings.Join(n.Status().GetWarnings(), "\n"), damaged...)
	for _, file := range []string{file, testutil.TempFile(t, "download", download.Body)} {
		testutil.WantText(t, testutil.MustRun(t, assayd(t.TempDir(), "restore", file)), damaged...)
	}
}
