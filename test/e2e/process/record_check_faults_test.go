package process_test

import (
	"database/sql"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// This test proves that the helper checkRecord can fail. The helper must accept a healthy node's data, and report each
// kind of corruption applied to a copy of that data.
func TestRecordCheckDetectsEveryFault(t *testing.T) {
	t.Parallel()
	const frames = 16
	n := testutil.NewChildNode(t)
	n.Start().WaitReady()
	stream := n.ConnectCamera("cam-1")
	src := testutil.NewPartSource(t, frames)
	outcomes := bySeq(src.Judge(stream, frames))
	testutil.CloseCamera(t, stream)
	n.Stop() // Stopping the node flushes its pending images to disk.
	healthy := cameraView{session: stream.Session(), outcomes: outcomes, image: src.Image}
	if sum := verifyRecord(n, healthy); sum.kept != frames || sum.judged != frames {
		t.Fatalf("a healthy node kept %d images and judged %d of %d frames: want all", sum.kept, sum.judged, frames)
	}

	for _, fault := range []struct {
		name, want string
		corrupt    func(t *testing.T, data string, want *cameraView)
	}{
		{
			"a frame is lost",
			"lost, there is no result",
			executeSQL(`DELETE FROM judgements WHERE result = 3`, `DELETE FROM results WHERE n = 3`),
		},
		{"a frame is recorded twice", "recorded twice", executeSQL(`DROP INDEX results_id`, copyRow)},
		{"a frame is judged twice", "2 primary judgements", executeSQL(
			`INSERT INTO judgements SELECT n + 1, result, role, verdict, source, reason, detail,
			defects, regions, codes, facts, timings, model_name,
				model_version, model_digest, recipe_name, recipe_revision, recipe_digest,
			node, device, spot_check, spot_chance, at, heatmap, heatmap_png, cause, eject_only, variant
			FROM judgements WHERE result = 3`)},
		{"a frame is not judged", "0 primary judgements", executeSQL(`DELETE FROM judgements WHERE result = 3`)},
		{"a fallback says PASS", "nothing was inferred", executeSQL(`PRAGMA ignore_check_constraints = ON`,
			`DROP TRIGGER judgements_no_update`,
			`UPDATE judgements SET verdict = 'PASS', source = 'fallback' WHERE result = 3`)},
		{"a PASS names no model", "nothing was inferred", executeSQL(`PRAGMA ignore_check_constraints = ON`,
			`DROP TRIGGER judgements_no_update`,
			`UPDATE judgements SET verdict = 'PASS', model_digest = '' WHERE result = 3`)},
		{"PASS is written over FAIL", "PASS without inference", executeSQL(
			`UPDATE results SET effective_verdict = 'PASS' WHERE effective_verdict = 'FAIL'`)},
		{"an announcement is ignored", "its evidence says FAIL", executeSQL(
			`INSERT INTO announced SELECT 1000, n, 'FAIL', 'camera', 'DEADLINE', 1
			FROM results WHERE effective_verdict = 'PASS' LIMIT 1`)},
		{
			"a result has another frame's id",
			"has id",
			executeSQL(`UPDATE results SET id = 'ffffffffffffffffffffffffffffffff' WHERE n = 3`),
		},
		{"an image has no file", "called kept, but", func(t *testing.T, data string, _ *cameraView) {
			testutil.NoError(t, os.Remove(imageFiles(t, data)[2]))
		}},
		{"an image is cut off", "the row says", func(t *testing.T, data string, _ *cameraView) {
			testutil.NoError(t, os.Truncate(imageFiles(t, data)[2], 100))
		}},
		{"an image has a flipped bit", "the file's SHA-256 is", func(t *testing.T, data string, _ *cameraView) {
			path := imageFiles(t, data)[2]
			b := testutil.ReadFile(t, path)
			b[len(b)/2] ^= 1
			testutil.WriteFile(t, path, b)
		}},
		{"an image is another frame's", "not what the camera sent", func(_ *testing.T, _ string, want *cameraView) {
			image := want.image
			want.image = func(i int) []byte { return image(i + 1) }
		}},
		{
			"an image stays pending",
			"no node is writing it",
			executeSQL(`UPDATE results SET image_state = 'pending' WHERE n = 3`),
		},
		{
			"the record is milder than what the line did",
			"is milder than",
			withOutcome(func(o *camera.Outcome) { o.Verdict = inspection.Fail }),
		},
		{
			"the camera was not told",
			"the camera was not told so",
			withOutcome(func(o *camera.Outcome) { o.Recorded = false }),
		},
		{"a result has no frame", "nobody sent", func(_ *testing.T, _ string, want *cameraView) {
			delete(want.outcomes, frames)
		}},
	} {
		t.Run(fault.name, func(t *testing.T) {
			data := filepath.Join(t.TempDir(), "data")
			testutil.NoError(t, os.CopyFS(data, os.DirFS(n.DataPath())))
			want := healthy
			want.outcomes = maps.Clone(healthy.outcomes)
			fault.corrupt(t, data, &want)
			rows, err := readRecord(data)
			testutil.NoError(t, err)
			_, problems := checkRecord(data, rows, want)
			if !slices.ContainsFunc(problems, func(p string) bool { return strings.Contains(p, fault.want) }) {
				t.Errorf("got %d problems %q, want one with %q", len(problems), problems, fault.want)
			}
		})
	}
}

// copyRow is SQL that duplicates one frame's result.
const copyRow = `INSERT INTO results (n, id, line, station, camera, session, seq,
			effective_verdict, effective_source, received, recorded, revision, open)
	SELECT 1000, id, line, station, camera, session, seq,
			effective_verdict, effective_source, received, recorded, 1000, open FROM results WHERE n = 3`

// executeSQL returns a function that corrupts a node's database by running the given statements on one connection.
func executeSQL(list ...string) func(*testing.T, string, *cameraView) {
	return func(t *testing.T, data string, _ *cameraView) {
		db, err := sql.Open("sqlite", "file:"+filepath.Join(data, "assay.db"))
		testutil.NoError(t, err)
		defer db.Close()
		db.SetMaxOpenConns(1)
		changed := int64(0)
		for _, s := range list {
			done, err := db.Exec(s)
			if err != nil {
				t.Fatalf("%s: %v", s, err)
			}
			n, err := done.RowsAffected()
			testutil.NoError(t, err)
			changed += n
		}
		if changed == 0 {
			t.Fatal("nothing was changed")
		}
	}
}

// withOutcome returns a fault that makes the camera disagree with the database, by applying `change` to the camera's
// record of one passed frame.
func withOutcome(change func(*camera.Outcome)) func(*testing.T, string, *cameraView) {
	return func(t *testing.T, _ string, want *cameraView) {
		for seq, o := range want.outcomes {
			if o.Verdict == inspection.Pass {
				change(&o)
				want.outcomes[seq] = o
				return
			}
		}
		t.Fatal("no frame passed")
	}
}

// imageFiles lists the image files of a data directory.
func imageFiles(t *testing.T, data string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(data, "images", "2*", "*", "*", "*.jpeg"))
	if err != nil || len(files) < 3 {
		t.Fatalf("%d image files, %v: want at least 3", len(files), err)
	}
	return files
}
