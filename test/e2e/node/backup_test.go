package node_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/testutil"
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
	// The test writes the link, because a node with an admin key offers none.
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
	if got := n.MustAssay("--json", "results"); got != results {
		t.Errorf("got the results\n%s\nwant\n%s", got, results)
	}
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
