package process_test

import (
	"database/sql"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/video/videotest"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/testenv"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var fixtureFolder = flag.String("fixture", "", "write the fixtures of this build into this folder; see `make fixture`")

const (
	fixturePassword = "only-for-tests"
	tinyModel       = "benchmarks/models/tiny/1"
)

const plateRecipe = `name: plate
model: tiny
budget: 10m
fallback: REVIEW
classes: {"*": {review_at: 0.1, reject_at: 0.9}}
`

const checkedRecipe = `name: checked
budget: 10m
image: {size: [256, 256]}
regions:
  - {name: face, tool: spots, box: [0, 0, 256, 256]}
  - {name: rim, tool: light, box: [160, 160, 240, 240]}
tools:
  spots: {model: tiny@1, classes: {"*": {reject_at: 0.9}}}
  light: {brightness: {min: 20, max: 80}}
challenge: {every: 8h, parts: {MASTER-OK: {verdict: PASS}, MASTER-NG: {verdict: FAIL}}}
`

// fixtureParts lists the parts in the upgrade tests' saved database, each with the refusal code expected from the
// interlock. The code "" means that the part may pass.
var fixtureParts = []struct{ station, serial, refusal string }{
	{"aoi", "PASSED", ""},
	{"aoi", "FAILED", "VERDICT"},
	{"aoi", "TO-REVIEW", "VERDICT"},
	{"aoi", "CLEARED", ""},
	{"aoi", "CONFIRMED", "VERDICT"},
	{"aoi", "REPAIRED", ""},
	{"aoi", "RETESTED", "VERDICT"},
	{"aoi", "HELD", "VERDICT"},
	{"aoi", "LATE-FAIL", "VERDICT"},
	{"aoi", "LAST", ""},
	{"aoi", "UNKNOWN", "NOT_INSPECTED"},
	{"final", "SUSPECT", "STOPPED"},
	{"final", "MASTER-OK", "MASTER"},
	{"spare", "IN-SETUP", "SETUP"},
}

func TestMakingAFixture(t *testing.T) {
	if *fixtureFolder == "" {
		t.Skip("only `make fixture` runs it")
	}
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		f := newFixture(t)
		f.Start()
		f.tellStory(func() {})
		testutil.MustRun(t, testutil.Command(t, "assayd", "--config", f.ConfigFile(), "backup", f.path("backup")))
		f.Stop()
		f.copyData("assay.db", "database_file")
		f.recordAnswers()
		f.pack("sqlite")
	})
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		f := newFixture(t)
		server, db := pgtest.Server(t)
		link := pgtest.NewLink(t, db)
		f.UseDatabase(link.Database)
		// Use a short lease, because frames sent during the database outage wait until the lease expires.
		f.Config.Record.Lease = 5 * time.Second
		f.Start()
		f.tellStory(func() { link.Cut(true) })
		f.Kill()
		f.copyData("journal.db", "identity")

		dump, err := server.Command(t.Context(), "pg_dump", "--no-owner", "--rows-per-insert=100", "postgres").Output()
		testutil.NoError(t, err)
		// Remove non-portable lines from the dump. Only psql understands \restrict and \unrestrict, and
		// transaction_timeout needs PostgreSQL 17 or later.
		dump = regexp.MustCompile(`(?m)^(\\restrict|\\unrestrict|SET transaction_timeout) .*$`).ReplaceAll(dump, nil)
		if strings.Contains(string(dump), "'LAST'") {
			t.Error("the dump has the last part, which should be only in the journal")
		}
		testutil.WriteFile(t, f.path("dump.sql"), dump)

		f.UseDatabase(db)
		f.recordAnswers()
		f.pack("postgres")
	})
}

// newFixture returns an empty upgrade fixture with a stopped node. It saves the node's settings in assay.yaml, leaving
// out the temporary paths and ports.
func newFixture(t *testing.T) fixture {
	t.Helper()
	f := fixture{Node: testutil.NewEmptyChildNode(t), t: t, dir: t.TempDir()}
	cfg, err := config.Load("", nil, []string{
		"node.name=fixture",
		"access.require=always",
		"models.providers=[cpu]",
		"inference.measure=0s",
		"images.min_free=0",
		"images.compress=true",
		"stats.time_zone=Asia/Kolkata",
		"retention.image_days=0", // Never expire images, because tests will use this fixture for years.
		"retention.pass_image_days=0",
	})
	testutil.NoError(t, err)
	var text strings.Builder
	testutil.NoError(t, cfg.Print(&text))
	testutil.WriteFile(t, f.path("assay.yaml"), text.String())
	cfg.Listen = f.Config.Listen
	cfg.Node.DataDir = f.Config.Node.DataDir
	// Use a tiny fake backbone. The taught models are checked in as a fixture for each version of Assay, and the real
	// backbone would add 11 MB each time.
	cfg.Models.Dir = filepath.Dir(testutil.TempFile(t, train.BackboneFile, graphtest.Backbone(t)))
	f.Config = cfg
	testenv.Need(t, testenv.LacksOpenVINO())
	f.Env = append(f.Env, "ASSAY_OPENVINO_LIB="+testenv.OpenVINO())
	videotest.UseDecoder(t)
	return f
}

// asEve runs an assay command as the fictional admin Eve. This keeps the developer's real user and host names out of
// the recorded fixture.
func (f fixture) asEve(args ...string) string {
	f.t.Helper()
	return testutil.MustAssay(f.t, append(args, "--as", f.path("eve.assay"))...)
}

func (f fixture) setUpPlant() {
	admin, err := json.Marshal(f.CreateKey(&assayv1.Key{Name: "eve", Role: "admin"}))
	testutil.NoError(f.t, err)
	testutil.WriteFile(f.t, f.path("eve.assay"), admin)
	for name, role := range map[string]string{"camera": "camera", "mes": "mes", "revoked": "mes"} {
		f.asEve("keys", "create", name, "--role", role, "--out", f.path(name+".assay"))
	}
	f.asEve("keys", "revoke", "revoked")
	add := testutil.Command(f.t, "assay", "--as", f.path("eve.assay"), "users", "add", "anna", "--role", "reviewer")
	add.Stdin = strings.NewReader(fixturePassword + "\n")
	testutil.MustRun(f.t, add)

	f.asEve("models", "push", testutil.RepoPath(tinyModel))
	f.asEve("models", "activate", "tiny@1", "--reason", "the first model")
	apply := func(recipe string, args ...string) {
		file := testutil.TempFile(f.t, "recipe.yaml", recipe)
		f.asEve(append([]string{"recipes", "apply", file, "--reason", "ECO-1"}, args...)...)
	}
	apply(plateRecipe)
	apply(plateRecipe+"keep: {reduced: true}\n", "--base", "1")
	apply(checkedRecipe)
	f.setUpTools()
	f.setUpObjects()
	f.setUpOptimized()
	for station, recipe := range map[string]string{"aoi": "plate", "final": "checked", "spare": "plate"} {
		f.asEve("job", "--line", "line-1", "--station", station, "--recipe", recipe,
			"--lot", "LOT-1", "--expiry", "2029-01-31")
	}
	f.asEve("stations", "setup", "line-1/spare", "--reason", "a new lens")
	f.WaitReady()
}

// tellStory simulates the production history that results in fixtureParts. It calls beginOutage before inspecting the
// last two parts.
func (f fixture) tellStory(beginOutage func()) {
	f.setUpPlant()
	f.judgeToolSamples("FIRST-")
	f.judgeBottles("FIRST-")
	f.correctCapClass("FIRST-WRONG-CAP")
	f.judgeObjects("FIRST-")
	f.judgeSpots("FIRST-")
	if f.hasDetector() {
		f.setUpDetector()
		f.countTablets("FIRST-")
		f.setUpBelt()
		f.countBiscuits("belt")
	}
	spare := f.camera("spare")
	f.Judge(spare, plate("IN-SETUP", noSpot))
	testutil.CloseCamera(f.t, spare)
	final := f.camera("final")
	f.Judge(final, plate("MASTER-OK", noSpot))
	f.Judge(final, plate("MASTER-NG", brightSpot))
	f.Judge(final, plate("SUSPECT", noSpot))
	f.Judge(final, plate("MASTER-NG", noSpot))
	testutil.CloseCamera(f.t, final)

	aoi := f.camera("aoi")
	measure := func(serial string, spot uint8) inspection.ResultID {
		id := f.Judge(aoi, plate(serial, spot)).Answer.ID
		f.WaitImageKept(id)
		return id
	}
	decide := func(id inspection.ResultID, kind string) {
		body := fmt.Sprintf(`{"dispositions": [{"id": "d-%s", "kind": "DISPOSITION_KIND_%s"}]}`, id, kind)
		if e := f.ask(
			exchange{Key: "eve", Path: "/v1/results/" + string(id) + "/dispositions", Post: body},
		); e.Status != http.StatusOK {
			f.t.Fatalf("decide %s: %v", kind, e.Answer)
		}
	}
	measure("PASSED", noSpot)
	measure("FAILED", brightSpot)
	measure("TO-REVIEW", faintSpot)
	decide(measure("CLEARED", faintSpot), "JUDGED_GOOD")
	decide(measure("CONFIRMED", faintSpot), "JUDGED_BAD")
	measure("REPAIRED", brightSpot)
	f.asEve("parts", "repair", "REPAIRED", "--code", "POLISH", "--by", "Li")
	measure("REPAIRED", noSpot)
	measure("RETESTED", brightSpot)
	measure("RETESTED", noSpot)
	measure("LATE-FAIL", noSpot)

	held := plate("HELD", noSpot)
	held.Lot = "LOT-HELD"
	f.WaitImageKept(f.Judge(aoi, held).Answer.ID)
	dryRun := f.asEve("containments", "hold", "--lot", held.Lot)
	f.asEve("containments", "apply", regexp.MustCompile(`c-[0-9a-f]+`).FindString(dryRun), "--reason", "bad steel")

	head := regexp.MustCompile(`\d+:[0-9a-f]{64}`).FindString(f.MustAssay("audit", "verify"))
	testutil.WriteFile(f.t, f.path("audit-head"), head)

	beginOutage()
	for _, frame := range []inspection.Frame{plate("LATE-FAIL", brightSpot), plate("LAST", noSpot)} {
		id := f.Judge(aoi, frame).Answer.ID
		testutil.WaitFor(f.t, "the image is on disk", func() bool {
			files, _ := filepath.Glob(f.DataPath("images/*/*/*", string(id)+".*"))
			return len(files) > 0
		})
	}
	testutil.CloseCamera(f.t, aoi)
	f.trimData()
}

// trimData deletes files that the node recreates. These are 13 MB of built-in models, the cache of teaching, and a
// certificate that contains this machine's name.
func (f fixture) trimData() {
	manifests, err := filepath.Glob(f.DataPath("models/*/model.yaml"))
	testutil.NoError(f.t, err, os.RemoveAll(f.DataPath("certs/node.pem")), os.RemoveAll(f.DataPath("teaching-cache")))
	files, err := filepath.Glob(testutil.RepoPath("models/*/*/model.yaml"))
	testutil.NoError(f.t, err)
	bundled := map[string]bool{}
	for _, file := range files {
		bundled[string(testutil.ReadFile(f.t, file))] = true
	}
	for _, manifest := range manifests {
		if bundled[string(testutil.ReadFile(f.t, manifest))] {
			testutil.NoError(f.t, os.RemoveAll(filepath.Dir(manifest)))
		}
	}
}

// copyData copies the data directory, and clears the file ID stored in the copy's database. Otherwise the node would
// notice the copying, and behave as after a restore instead of an upgrade.
func (f fixture) copyData(database, table string) {
	for _, name := range []string{"control.sock", "RESERVE"} {
		testutil.NoError(f.t, os.RemoveAll(f.DataPath(name)))
	}
	testutil.MustRun(f.t, exec.Command("cp", "-a", f.DataPath(), f.path("data")))
	db, err := sql.Open("sqlite", filepath.Join(f.path("data"), database))
	testutil.NoError(f.t, err)
	_, err = db.ExecContext(f.t.Context(), "UPDATE "+table+" SET file_id = ''")
	testutil.NoError(f.t, err, db.Close())
}

// recordAnswers saves the node's HTTP responses, which later versions of Assay must reproduce. It uses the original
// data directory rather than a copy, so that a faulty copy cannot affect the expected responses.
func (f fixture) recordAnswers() {
	f.Start().WaitReady()
	f.waitShipped()
	var answers []exchange
	record := func(status int, e exchange) {
		f.t.Helper()
		if e = f.ask(e); status != 0 && e.Status != status {
			f.t.Errorf("%s: got %d %v, want %d", e.Path, e.Status, e.Answer, status)
		}
		answers = append(answers, e)
	}
	for _, p := range fixtureParts {
		f.wantRefusal(p.station, p.serial, p.refusal)
		record(0, interlockRequest(p.station, p.serial))
	}
	// The period is absolute, because a later version asks the same question on another day.
	now := time.Now().UTC()
	period := "from=" + now.Add(-time.Hour).Format(time.RFC3339) + "&to=" + now.Format(time.RFC3339)
	paths := []string{
		"/v1/results?page_size=1000",
		"/v1/results?field=mould%3DM7",
		"/v1/job?line=line-1&station=spot",
		"/v1/job?line=line-1&station=aoi",
		"/v1/recipes/revisions",
		"/v1/containments",
		"/v1/testsets",
		"/v1/testsets/cover",
		"/v1/recipes/cover/releases",
		"/v1/stats?by=reason&" + period,
		"/v1/stats?by=part_class&" + period,
	}
	formats := map[inspection.ImageFormat]bool{}
	for _, r := range f.ListResults(inspection.Query{}) {
		if r.Image.State == inspection.ImageKept {
			formats[r.Image.Format] = true
			paths = append(paths, "/v1/results/"+string(r.ID)+"/image")
		}
	}
	if !formats[inspection.FormatRaw] || !formats[inspection.FormatReduced] {
		f.t.Errorf("got images in the formats %v, want full and reduced ones", formats)
	}
	for _, path := range paths {
		record(http.StatusOK, exchange{Key: "eve", Path: path})
	}
	record(http.StatusUnauthorized, exchange{Key: "revoked", Path: "/v1/results"})
	record(http.StatusForbidden, exchange{Key: "camera", Path: "/v1/results"})
	record(http.StatusOK, exchange{Path: "/v1/login", Post: `{"name": "anna", "password": "` + fixturePassword + `"}`})

	text, err := json.MarshalIndent(answers, "", " ")
	testutil.NoError(f.t, err)
	testutil.WriteFile(f.t, f.path("answers.json"), text)
	f.Stop()
}

func (f fixture) pack(database string) {
	if f.t.Failed() {
		return
	}
	archive := filepath.Join(*fixtureFolder, database+".tar.gz")
	testutil.MustRun(
		f.t,
		exec.Command("tar", "--owner=0", "--group=0", "--sort=name", "-czf", archive, "-C", f.dir, "."),
	)
}
