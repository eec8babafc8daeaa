package teach_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// addCovers adds a folder with a cover for each number to the collection, and returns what the command has printed.
func (l line) addCovers(use, folder string, kind parts.Defect, numbers ...int) string {
	dir := l.t.TempDir()
	check(os.Mkdir(filepath.Join(dir, folder), 0o700))
	for _, n := range numbers {
		check(os.WriteFile(filepath.Join(dir, folder, fmt.Sprint(n, ".jpg")), must(parts.JPEG(n, kind)), 0o600))
	}
	return l.MustAssay("collection", "add", "cover", dir, "--use", use)
}

// images returns the collection's summary, and its images by file name or serial.
func (l line) images(draftID string) (*assayv1.CollectionSummary, map[string]*assayv1.CollectionImage) {
	var resp assayv1.GetCollectionResponse
	l.MustCall("GET", "/v1/collections/cover?draft="+draftID, "", &resp)
	byName := map[string]*assayv1.CollectionImage{}
	for _, im := range resp.GetImages() {
		byName[cmp.Or(im.GetItem().GetFile(), im.GetItem().GetSerial())] = im
	}
	return resp.GetSummary(), byName
}

func (l line) wantReleases(want string) {
	l.t.Helper()
	var resp assayv1.ListReleasesResponse
	l.MustCall("GET", "/v1/recipes/cover/releases", "", &resp)
	got := proto.MapSlice(resp.GetReleases(), func(r *assayv1.Release) string {
		return fmt.Sprintf("r%d@%s", r.GetRevision(), r.GetModels()[0].GetVersion())
	})
	if strings.Join(got, " ") != want {
		l.t.Errorf("got the releases %q, want %s", got, want)
	}
}

func draftIn(out string) string {
	return regexp.MustCompile(`Draft ([0-9a-f]{12})`).FindStringSubmatch(out)[1]
}

func TestCollectionIsTestedTaughtAgainAndReleased(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	l.teach()
	l.addCovers("testing", "good", parts.Stamped, 100)
	l.addCovers("testing", "defect", parts.MissingPlate, 101)
	if summary, _ := l.images(""); summary.GetPending() != 10 {
		t.Errorf("got %v, want all images pending, also those with a held-out score", summary)
	}
	testutil.WantText(t, l.MustAssay("collection", "cover"), "flagged", "good/100.jpg", "More good parts may help: 8 ")
	testutil.WantText(t, l.addCovers("teaching", "good", parts.Stamped, 100),
		"good/100.jpg is in the set already for the other use")
	var falseCalls []string
	for number := 102; number <= 105; number++ {
		falseCalls = append(falseCalls, l.decide(number, parts.Stamped, "judged_good"))
	}
	l.decide(106, parts.Stamped, "judged_good")
	l.MustAssay(append([]string{"collection", "label", "cover", "--use", "teaching"}, falseCalls...)...)

	first := draftIn(l.MustAssay("teach", "--name", "cover"))
	learned := l.training("2").Images
	for _, im := range learned {
		if len(learned) != 12 || im.Added != slices.Contains(falseCalls, string(im.Result)) || im.HeldOutScore == 0 {
			t.Errorf("got %+v among %d images, want 12, of which only the false calls cannot raise the threshold",
				im, len(learned))
		}
	}
	out := l.MustAssay("collection", "threshold", "cover", "--draft", first, "--review-at", "0.6", "--reason", "calm")
	// The share is measured on the 12 taught images and the good test image, but not on the false call that nobody chose.
	testutil.WantText(t, out, " 13 good parts")
	summary, predicted := l.images(draftIn(out))
	if summary.GetPending() != 0 || predicted["0.jpg"].GetScore() < 0.3 {
		t.Errorf("got %v and %v, want the kept scores and a held-out score", summary, predicted["0.jpg"])
	}
	var tried assayv1.TryImageResponse
	bad := predicted["defect/101.jpg"]
	l.MustCall(
		"GET",
		"/v1/collections/cover/images/"+bad.GetItem().GetId()+"/judgement?draft="+draftIn(out),
		"",
		&tried,
	)
	if j := tried.GetJudgement(); j.GetHeatmap() == nil || j.GetModel().GetVersion() != "2" {
		t.Errorf("got %v, want the draft's heatmap", j)
	}
	l.MustAssay("recipes", "release", draftIn(out), "--reason", "stamps are fine")
	testutil.WantText(t, l.MustAssay("recipes", "cover"), "review_at: 0.6}", "review_share: ")

	// The test images come again as recorded parts. They get the predicted verdicts, count once, and are not learned.
	for name, id := range map[string]string{
		"good/100.jpg":   l.decide(100, parts.Stamped, "judged_good"),
		"defect/101.jpg": l.decide(101, parts.MissingPlate, "judged_bad"),
	} {
		got := l.Result(inspection.ResultID(id)).Primary().Verdict
		if im := predicted[name]; assayv1.Verdict(got) != im.GetVerdict() ||
			proto.EnumName(im.GetOutcome()) != "correct" {
			t.Errorf("%s: got %s, and the prediction was %v", name, got, im)
		}
	}
	l.inspect(107, parts.Good)
	l.MustAssay("collection", "cover")
	var chart assayv1.GetScoresResponse
	l.MustCall("GET", "/v1/collections/cover/scores", "", &chart)
	bySource := map[string]int{}
	for _, p := range chart.GetClasses()[0].GetParts() {
		bySource[proto.EnumName(p.GetSource())]++
	}
	if want := map[string]int{"held_out": 12, "chosen": 2, "recorded": 1, "line": 1}; !maps.Equal(bySource, want) {
		t.Errorf("the chart has the parts %v, want %v", bySource, want)
	}
	l.MustAssay("collection", "label", "cover", predicted[parts.Serial(106)].GetItem().GetId(), "--use", "testing")
	testutil.WantText(t, fmt.Sprint(l.learn().GetNotes()), "reserved for testing: ",
		parts.Serial(100), parts.Serial(101), parts.Serial(106))

	l.wantReleases("r3@2 r2@1 r1@1")
	l.MustAssay("recipes", "restore", "cover", "--to", "2", "--reason", "back")
	l.MustAssay("recipes", "release", "cover@2", "--accept", "thresholds", "--reason", "again")
	l.MustAssay("recipes", "restore", "cover", "--to", "1", "--reason", "further back")
	l.wantReleases("r5@1 r4@2 r4@1 r3@2 r2@1 r1@1")
	// Release 3 passes stamped covers, so the gate blocks the way back once such a cover is known to be bad.
	l.addCovers("teaching", "defect", parts.Stamped, 108)
	restore := &assayv1.RestoreReleaseRequest{Name: "cover", To: 3, Base: 6, By: "eve", Reason: "again"}
	_, err := assayv1.NewDraftServiceClient(l.Conn()).RestoreRelease(l.Context(), restore)
	wantError(t, err, "would pass 1 confirmed defect")

	file := filepath.Join(t.TempDir(), "cover.zip")
	l.MustAssay("products", "export", "cover", "--test-set", "--out", file)
	l.MustAssay("products", "import", file, "--name", "copy", "--reason", "second line")
	var copied assayv1.GetTestSetResponse
	l.MustCall("GET", "/v1/testsets/copy", "", &copied)
	for _, it := range copied.GetItems() {
		if it.GetUse() == assayv1.ImageUse_IMAGE_USE_UNSPECIFIED {
			t.Errorf("%v has lost its use in the product file", it)
		}
	}
}

func TestCollectionTravelsInABackup(t *testing.T) {
	t.Parallel()
	old := startLine(t)
	must(old.create(goodCovers(4)))
	old.addCovers("testing", "defect", parts.MissingPlate, 101)
	_, images := old.images("")
	old.MustAssay("collection", "label", "cover", images["defect/101.jpg"].GetItem().GetId(), "--box", "10,20,90,80")
	old.MustAssay("collection", "cover")
	_, want := old.Get("/v1/collections/cover")
	testutil.WantText(t, want, "IMAGE_USE_TEACHING", "IMAGE_USE_TESTING", "SCORE_SOURCE_HELD_OUT", `"x2"`)

	file := filepath.Join(t.TempDir(), "backup.tar.zst")
	assayd := func(l line, command string) string {
		cmd := testutil.Command(t, "assayd", command, file, "--set", "node.data_dir="+l.DataPath())
		stdout, stderr, _ := testutil.Run(t, cmd)
		return stdout + stderr
	}
	testutil.WantText(t, assayd(old, "backup"), "Backed up")
	old.Stop()
	check(os.RemoveAll(old.DataPath()))
	restored := newLine(t)
	testutil.WantText(t, assayd(restored, "restore"), "Restored")
	restored.Start().WaitReady()
	if _, got := restored.Get("/v1/collections/cover"); got != want {
		t.Errorf("got the collection\n%s\nwant\n%s", got, want)
	}
	// Teaching again and testing the draft read the pixels of every image.
	testutil.WantText(t, restored.MustAssay("teach", "--name", "cover"), "5 images: 0 could not be judged")
}

func TestClusterCollectsExactlyTheNextFramesWhole(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	member := func(name string, join ...string) line {
		l := newLine(t, func(c *config.Config) { c.Node.Name = name })
		l.UseDatabase(db)
		l.ListenCluster(join...)
		return l.start()
	}
	a := member("a")
	check(a.apply(strings.NewReplacer("review_at: 0.5", "review_at: 0.9", "spot_check:", "#").
		Replace(must(a.create(goodCovers(4), "ignore_colour=true")).GetYaml()))) // The frames are grey.
	a.MustAssay("collection", "collect", "cover", "--next", "5")
	b := member("b", a.ClusterAddr())
	b.WaitReady()
	number := 100
	sender := func(l line) func() inspection.ImageFormat {
		cam := l.NewCamera(l.Config.Node.Name)
		return func() inspection.ImageFormat {
			number++
			id := l.WaitAnswer(l.Send(cam, rawCover(number))).Answer.ID
			l.WaitImageKept(id)
			return l.Result(id).Image.Format
		}
	}
	sendToA := sender(a)
	sendToB := sender(b)
	sendToA()
	sendToA()
	testutil.WaitFor(t, "b collects the rest", func() bool {
		sendToB()
		summary, _ := a.images("")
		return summary.GetToCollect() == 0
	})
	testutil.WaitFor(t, "a reduces frames again", func() bool { return sendToA() == inspection.FormatReduced })
	testutil.WantText(t, b.MustAssay("collection", "cover"), "9 images: 0 could not be judged, and 5 have no label")
	a.MustAssay("collection", "label", "cover", "--unlabelled", "--label", "good", "--use", "teaching")
	a.Stop()
	var again assayv1.TeachCollectionResponse
	b.MustCall("POST", "/v1/collections/cover/teach", `{"by": "eve"}`, &again)
	if got := again.GetImages(); len(got) != 9 {
		t.Errorf("got %v, want the four files and the five collected frames", got)
	}
	b.wantReleases("r2@1 r1@1")
}

func TestAutomaticTestOfAnImportedModelSatisfiesNoReleaseRule(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	text := strings.Replace(
		testutil.BoardRecipe(testutil.Boards),
		"report_at",
		"release: {max_escapes: 0}\nreport_at",
		1,
	)
	n.WriteRecipe("boards.yaml", text)
	n.Start().WaitReady()
	n.Judge(n.NewCamera("cam"), n.BadBoard(inspection.FormatPNG))
	id := string(n.ListResults(inspection.Query{})[0].ID)
	n.MustAssay("collection", "collect", "boards", id)
	n.MustAssay("collection", "label", "boards", id, "--label", "bad")
	assay := func(args ...string) string {
		_, errs, _ := testutil.Assay(t, append(args, "--addr", n.Addr(), "--reason", "stricter")...)
		return errs
	}
	refusal := assay("collection", "threshold", "boards", "--review-at", "0.25")
	blocked := regexp.MustCompile(`assay replay ([0-9a-f]{12})`).FindStringSubmatch(refusal)[1]
	testutil.WantText(t, n.MustAssay("collection", "boards", "--draft", blocked, "--all"), "correct")
	testutil.WantText(t, assay("recipes", "release", blocked), "has no report")
	var chart assayv1.GetScoresResponse
	n.MustCall("GET", "/v1/collections/boards/scores", "", &chart)
	if got := chart.GetClasses()[0].GetParts(); len(got) != 1 || got[0].GetDefectScore() < 0.3 {
		t.Errorf("got %v, want the bad board once, with its score", got)
	}
}
