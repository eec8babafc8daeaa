package teach_test

import (
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/draw"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// teach trains a model for the product "cover" from eight good images. It raises the recipe's review_at to 0.62, which
// clearly separates good covers from the rest.
func (l line) teach() {
	check(l.apply(strings.Replace(must(l.create(goodCovers(8))).GetYaml(), "review_at: 0.5", "review_at: 0.62", 1)))
}

// apply uploads text as a new revision of the recipe, based on revision 1.
func (l line) apply(text string) error {
	stream := must(assayv1.NewRecipeServiceClient(l.Conn()).ApplyRecipe(l.Context()))
	check(
		stream.Send(
			&assayv1.ApplyRecipeRequest{Yaml: text, Templates: l.templates(), Base: 1, By: "eve", Reason: "test"},
		),
	)
	_, err := stream.CloseAndRecv()
	return err
}

// templates returns the templates of the active recipe.
func (l line) templates() []*assayv1.TemplateFile {
	recipes := assayv1.NewRecipeServiceClient(l.Conn())
	return must(recipes.GetRecipe(l.Context(), &assayv1.GetRecipeRequest{Name: "cover"})).GetTemplates()
}

func (l line) training(version string) models.Training {
	resp := must(l.Models().GetModel(l.Context(), &assayv1.GetModelRequest{Name: "cover", Version: version}))
	text := []byte(resp.GetManifest())
	return must(models.ParseManifest("", text)).Training
}

func TestDecisionsAreTaughtAndCheckedAgainAtTheRelease(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	// With fewer good parts, the threshold would flag many new covers even without a stamp.
	check(l.apply(strings.Replace(must(l.create(goodCovers(20))).GetYaml(), "review_at: 0.5", "review_at: 0.62", 1)))
	learned := l.decide(100, parts.Stamped, "judged_good")
	for number := range 3 {
		l.decide(110+number, parts.Stamped, "judged_good")
	}
	l.decide(103, parts.MissingPlate, "judged_bad")
	if summary, _ := l.images(""); summary.GetGoodDecisions() != 4 || summary.GetBadDecisions() != 1 {
		t.Errorf("got %v, want four good decisions and a bad one", summary)
	}

	// The stamped covers are unlike the others, so there is no draft until somebody accepts them.
	client := assayv1.NewCollectionServiceClient(l.Conn())
	req := &assayv1.TeachCollectionRequest{Recipe: "cover", By: "eve", Decisions: true, Job: "j"}
	second := must(client.TeachCollection(t.Context(), req))
	if second.GetDraft() != "" || !slices.Contains(second.GetOutliers(), learned) {
		t.Fatalf("got the draft %q and the outliers %q, want only outliers", second.GetDraft(), second.GetOutliers())
	}
	// Version 2 keeps the warning, so accepting it stores the same model as version 3, however often that is asked for.
	req.AcceptOutliers = true
	must(client.TeachCollection(t.Context(), req))
	second = must(client.TeachCollection(t.Context(), req))
	_, errs, _ := l.Assay("recipes", "release", "cover@2", "--reason", "the stopped version")
	testutil.WantText(t, errs, "has learned outliers as good")
	if c := second.GetComparison(); c.GetNewGood() != 4 || c.GetActive().GetFalseCalls() != 4 || c.GetNewBad() != 1 ||
		c.GetCandidate().GetFalseCalls() == 4 || c.GetCandidate().GetMissed() > 0 || len(c.GetLost()) > 0 {
		t.Errorf("got %v, want fewer false calls, and the defect found", c)
	}
	tr := l.training(second.GetModel().GetVersion())
	hasOrigin := slices.ContainsFunc(tr.Images, func(im models.TrainingImage) bool {
		return string(im.Result) == learned && slices.Equal(im.Operators, []string{"anna"})
	})
	if second.GetModel().GetVersion() != "3" || len(tr.Images) != 25 || !hasOrigin || tr.HeldOut.BadParts > 0 {
		t.Errorf("got %+v, want version 3 with five more images and their origin, but no independent defect", tr)
	}
	l.Restart()
	l.WaitReady()
	client = assayv1.NewCollectionServiceClient(l.Conn()) // The restart has closed the connection.

	// Version 3 learned that stamped covers are good. Now an operator judges one bad. Version 3 would pass that
	// confirmed defect, so releasing it must fail. Cover 7 was taught without a stamp, so nothing else can flag it.
	contrary := l.decide(7, parts.Stamped, "judged_bad")
	wantError(t, l.releaseDraft(second.GetDraft()), "would pass 1 confirmed defect (cover-007)")
	l.withdraw(contrary, "first")
	l.withdraw(learned, "first")
	wantError(t, l.releaseDraft(second.GetDraft()), "withdrawn or contradicted: result "+learned)
	l.withdraw(learned, "not first")
	l.MustAssay("collection", "label", "cover", learned, "--use", "testing")
	wantError(t, l.releaseDraft(second.GetDraft()), "reserved for testing")
	l.MustAssay("collection", "remove", "cover", learned)
	if rule := l.Recipe("cover").GetClasses()["*"]; rule.GetReviewAt() != 0.62 {
		t.Errorf("got %v, want the threshold of version 1", rule)
	}
	check(l.releaseDraft(second.GetDraft()))
	if rule := l.Recipe("cover").GetClasses()["*"]; rule.GetReviewAt() != 0.5 {
		t.Errorf("got %v, want the threshold that is built into version 3", rule)
	}
	// The gate has shown that a new stamped cover passes. A learned false call now passes on the line too.
	if a := l.send(parts.Serial(5), must(parts.JPEG(110, parts.Stamped))); a.Verdict != inspection.Pass {
		t.Fatalf("a stamped cover: got %+v, want PASS", a.Judgement)
	}

	// Teaching again keeps the learned decisions without being asked, and names the one that was withdrawn.
	l.withdraw(learned, "not not first")
	l.waitForWarning("cover@3 learned result "+learned, "It may pass such defects", "it passed: "+parts.Serial(5)+";")
	third := must(client.TeachCollection(t.Context(), &assayv1.TeachCollectionRequest{Recipe: "cover", By: "eve"}))
	if good, bad := l.decidedCrops(third); good != 3 || bad != 1 {
		t.Errorf("got %d good and %d bad decisions, want all but the withdrawn one", good, bad)
	}
	testutil.WantText(t, fmt.Sprint(third.GetNotes()), "cover@3 has learned: result "+learned)
	check(l.releaseDraft(third.GetDraft()))
	l.waitForWarning("cover@3 learned result "+learned, "It has been replaced", parts.Serial(5))
}

func TestCommandStopsForOutliersAndWarnsOfOldThresholds(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	l.teach()
	empty := l.decide(100, parts.MissingPlate, "judged_good")
	out, errs, _ := testutil.Assay(t, "teach", "--name=cover", "--decisions", "--release", "--addr", l.Addr())
	testutil.WantText(t, out, "good images flagged", "parts like them would pass:\n  "+empty)
	testutil.WantText(t, errs, "no draft is saved", "--accept-outliers")
	if got := l.product().GetModel().GetVersion(); got != "1" {
		t.Errorf("version %s is active, want 1", got)
	}

	// The stopped version stays stored, but neither releasing it nor teaching again from it gets round the warning.
	_, errs, _ = l.Assay("recipes", "release", "cover@2", "--reason", "without its thresholds")
	testutil.WantText(t, errs, "cover@2, which has learned outliers as good", empty, "--override")
	stopped := regexp.MustCompile(`release ([0-9a-f]{12})`).FindStringSubmatch(errs)[1]
	_, errs, _ = l.Assay("teach", "--name=cover", "--draft", stopped)
	testutil.WantText(t, errs, "no draft is saved")

	l.MustAssay("recipes", "release", "cover@2", "--override", "--reason", "without its thresholds")
	l.waitForWarning("the thresholds of recipe cover were set before cover@2")
}

func TestGateObjectsToHeldOutEscapesUnlessTeachingAcceptsThem(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	check(l.apply(strings.Replace(must(l.create(goodCovers(20))).GetYaml(), "review_at: 0.5", "review_at: 0.62", 1)))
	// The active model flags every stamp. The next model learns that stamps are good, so it misses the bad cover.
	for number := range 4 {
		l.decide(110+number, parts.Stamped, "judged_good")
	}
	missed := l.decide(7, parts.Stamped, "judged_bad")
	const objection = "misses held-out defects that the active model found: "
	command := []string{"teach", "--name=cover", "--decisions", "--accept-outliers", "--release"}
	_, errs, _ := l.Assay(command...)
	testutil.WantText(t, errs, objection+missed)
	_, errs, _ = l.Assay("recipes", "release", "cover@2", "--reason", "by its name")
	testutil.WantText(t, errs, objection+missed)

	out, errs, _ := l.Assay(append(command, "--accept-escapes")...)
	if !strings.Contains(out, "unless it has learned them:\n  "+missed) || strings.Contains(errs, objection) {
		t.Errorf("got %q and %q, want the warning without the objection", out, errs)
	}
}

// waitForWarning waits until one warning of the node's status has all the texts.
func (l line) waitForWarning(texts ...string) {
	l.t.Helper()
	testutil.Eventually(l.t, "the status warns", func() error {
		warnings := l.Readiness().Warnings
		for _, warning := range warnings {
			if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(warning, text) }) {
				l.t.Log(warning)
				return nil
			}
		}
		return fmt.Errorf("got %q, want %q", warnings, texts)
	})
}

func TestTaughtRecipeRefusesFrozenAndBlurredImages(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	l.teach()
	var blurred bytes.Buffer
	cover := must(parts.Draw(101, parts.Good))
	small := image.NewNRGBA(image.Rectangle{Max: cover.Rect.Max.Div(8)})
	draw.BiLinear.Scale(small, small.Rect, cover, cover.Rect, draw.Src, nil)
	draw.BiLinear.Scale(cover, cover.Rect, small, small.Rect, draw.Src, nil)
	check(jpeg.Encode(&blurred, cover, &jpeg.Options{Quality: 92}))
	good := must(parts.JPEG(100, parts.Good))
	// Insert a JPEG comment with a time, which changes the bytes but not the pixels.
	stamped := slices.Concat(good[:2], []byte("\xff\xfe\x00\x0709:30"), good[2:])
	for _, c := range []struct {
		name  string
		image []byte
		want  inspection.Reason
	}{
		{"a good cover", good, inspection.ReasonNone},
		{"the same bytes", good, inspection.ReasonRepeatedImage},
		{"the same with a time stamp", stamped, inspection.ReasonRepeatedImage},
		{"out of focus", blurred.Bytes(), inspection.ReasonImageLimits},
		{"the next good cover", must(parts.JPEG(102, parts.Good)), inspection.ReasonNone},
	} {
		a := l.send(c.name, c.image)
		if a.Judgement.Reason != c.want || (a.Verdict == inspection.Pass) != (c.want == "") {
			t.Errorf("%s: got %s %s (%s), want the reason %q",
				c.name, a.Verdict, a.Judgement.Reason, a.Judgement.Detail, c.want)
		}
	}
}

func TestRegionsThatHideThePartNeedAnOverride(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	covers := goodCovers(3)
	_, err := l.create(
		covers,
		"ignore={x1:0 y1:0 x2:480 y2:240}",
		"ignore={x1:0 y1:240 x2:480 y2:480}",
		"accept_hidden=true",
	)
	wantError(t, err, "cover the whole image")
	// This box hides the part, although it covers less than half of the image.
	const aroundThePart = "ignore={x1:75 y1:75 x2:405 y2:405}"
	_, err = l.create(covers, aroundThePart)
	wantError(t, err, "set accept_hidden")
	made := must(l.create(covers, aroundThePart, "accept_hidden=true"))
	if made.GetHiddenShare() <= 0.5 {
		t.Errorf("the answer says that %g is hidden, want more than half", made.GetHiddenShare())
	}
}

func TestDoubtfulImagesAreNamedBeforeTheyAreLearned(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	lit := func(number int, gain float64) []byte {
		im := must(parts.Draw(number, parts.Good))
		for i := range im.Pix {
			if i%4 != 3 {
				im.Pix[i] = uint8(float64(im.Pix[i]) * gain)
			}
		}
		var b bytes.Buffer
		check(jpeg.Encode(&b, im, &jpeg.Options{Quality: 92}))
		return b.Bytes()
	}
	files := append(goodCovers(8), must(parts.JPEG(50, parts.Absent)), lit(7, 0.99), lit(51, 0.75))
	var doubts string
	for _, im := range must(l.create(files, "dry_run=true")).GetImages() {
		doubts += fmt.Sprintln(im.GetName(), im.GetWarnings())
	}
	testutil.WantText(t, doubts, "7.jpg [IMAGE_WARNING_SAME_PART]", "8.jpg [IMAGE_WARNING_OUTLIER",
		"9.jpg [IMAGE_WARNING_SAME_PART]", "IMAGE_WARNING_OTHER_LIGHT]")
	for field, want := range map[string]string{
		"recipe=pcb-pair":                "another name",
		"recipe=X":                       "a-z",
		"ignore={x1:5 y1:5 x2:1 y2:9}":   "x1 < x2",
		"ignore={x1:0 y1:0 x2:481 y2:9}": "outside",
		"grade=fine":                     "models install backbone",
		"review_share=5":                 "at most 50 %",
		"size=64":                        "128 to 640",
	} {
		_, err := l.create(files[:3], field)
		wantError(t, err, want)
	}
	left := slices.DeleteFunc(must(l.Models().ListModels(l.Context(), &assayv1.ListModelsRequest{})).GetModels(),
		func(m *assayv1.Model) bool { return m.GetRef().GetName() != "cover" })
	if len(left) > 0 || !testutil.AnyContains(l.Status().GetReasons(), "there is no recipe") {
		t.Errorf("refused requests left %v, or a recipe", left)
	}
}

func TestIgnoredRegionHasNoEffectOnScores(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	// Train the model to ignore the area where a cover may be stamped.
	recipe := must(l.create(goodCovers(8), "ignore={x1:208 y1:120 x2:272 y2:184}")).GetYaml()
	score := func(kind parts.Defect) float64 { return l.inspect(100, kind).Judgement.Defects[0].Score }
	if plain, stamped := score(parts.Good), score(parts.Stamped); math.Abs(plain-stamped) > 0.01 {
		t.Errorf("a cover scores %v, and %v with a stamp in the region", plain, stamped)
	}
	if a := l.inspect(101, parts.MissingBolt); a.Verdict != inspection.Review {
		t.Errorf("a defect outside the region: got %+v", a.Judgement)
	}

	_, err := l.create(goodCovers(3))
	wantError(t, err, "another name")

	wantError(t, l.apply(strings.ReplaceAll(recipe, "272", "250")), "taught to ignore")
}

func TestTeachingAgainChangesTheGradeAndTakesFilesAndDecisions(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	backbone := testutil.TempFile(t, train.BackboneFile, string(graphtest.Backbone(t)))
	l.MustAssay("--addr", l.ControlAddr(), "models", "install", "backbone", backbone)
	text := must(l.create(goodCovers(4), "size=128", "ignore={x1:0 y1:0 x2:40 y2:40}")).GetYaml()
	check(l.apply(strings.Replace(text, "review_at: 0.5", "review_at: 0.999", 1)))
	plate := &assayv1.Box{X1: 196, Y1: 309, X2: 284, Y2: 335}
	l.dispose(string(l.inspect(100, parts.MissingPlate).ID), &assayv1.NewDisposition{
		Id:    "drawn",
		Kind:  assayv1.DispositionKind_DISPOSITION_KIND_ESCAPE,
		Box:   plate,
		Class: "plate",
	})

	l.addCovers("teaching", "good", parts.Good, 50)
	l.addCovers("teaching", "defect", parts.MissingPlate, 51)
	req := &assayv1.TeachCollectionRequest{Recipe: "cover", By: "eve", Grade: "fine", Size: 128, Decisions: true}
	r := must(assayv1.NewCollectionServiceClient(l.Conn()).TeachCollection(t.Context(), req))
	if c := r.GetComparison(); c.GetNewGood() != 1 || c.GetNewBad() != 2 || l.training("2").HeldOut.BadParts != 1 ||
		!testutil.AnyContains(r.GetNotes(), "slower than the active one, because it has the grade fine") {
		t.Fatalf("got %v and %q, want grade fine with one good and two bad images, of which one is independent",
			c, r.GetNotes())
	}
	isPlate := func(im models.TrainingImage) bool { return im.Class == "plate" && len(im.Defects) == 1 }
	if !slices.ContainsFunc(l.training("2").Images, isPlate) {
		t.Errorf("got %+v, want the drawn defect with its class", l.training("2").Images)
	}
}

func TestSpotChecksMeasureEscapesAndHoldNoPart(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	text := must(l.create(goodCovers(4), "size=128")).GetYaml()
	check(
		l.apply(
			strings.NewReplacer("1/20", "all", "1/100, reduced: true", "none", "review_at: 0.5", "review_at: 0.999").
				Replace(text),
		),
	)
	var ids []inspection.ResultID
	for i := range 3 {
		a := l.inspect(i, parts.Good)
		query := &assayv1.CheckInterlockRequest{Line: "l", Station: "s", Serial: parts.Serial(i)}
		answer := must(assayv1.NewPartServiceClient(l.Conn()).CheckInterlock(l.Context(), query))
		if a.Verdict != inspection.Pass || !answer.GetAllowed() {
			t.Fatalf("got %+v and %v, want PASS and an open interlock", a, answer)
		}
		l.WaitImageKept(a.ID)
		ids = append(ids, a.ID)
	}
	l.dispose(string(ids[0]),
		&assayv1.NewDisposition{Id: "a", Kind: assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_GOOD})
	l.dispose(string(ids[1]),
		&assayv1.NewDisposition{Id: "a", Kind: assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_BAD})
	if open := l.ListResults(inspection.Query{Open: true}); len(open) != 1 || open[0].ID != ids[2] {
		t.Errorf("got %+v in the queue, want the third spot check", open)
	}
	products := must(l.client().ListProducts(l.Context(), &assayv1.ListProductsRequest{RatesOf: "cover"})).GetProducts()
	got := products[0].GetLineRates()[0]
	if got.GetPassed().GetWaiting() != 1 || got.GetRates().GetEscapes().GetCount() != 1 {
		t.Errorf("got %v, want one escape, and one spot check that waits", got)
	}
	if got := l.Status().GetWarnings(); !testutil.AnyContains(got, "recipe cover is not yet tested with bad") {
		t.Errorf("got the warnings %q, want one of the unproven product", got)
	}
}

func TestPassedPartsThatACandidateCallsAreReviewedFirst(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	text := must(l.create(goodCovers(8), "size=128")).GetYaml()
	blind := strings.NewReplacer(inspection.TaughtSpotCheck, "none", "review_at: 0.5", "review_at: 0.999")
	check(l.apply(blind.Replace(text) + "review_share: 10%\n"))
	defective := map[inspection.ResultID]bool{}
	for i := range 8 {
		kind := parts.Good
		if i%2 == 0 {
			kind = parts.MissingPlate
		}
		defective[l.inspect(100+i, kind).ID] = kind != parts.Good
	}
	l.decide(108, parts.Good, "judged_good")

	r := l.learn().GetComparison()
	queue := l.ListResults(inspection.Query{Open: true})
	if len(queue) < 4 || len(queue) != int(r.GetInReview()) || r.GetNewGood() != 1 {
		t.Fatalf(
			"got %v with %d frames in the queue, want those in review, and only the decided one as good",
			r,
			len(queue),
		)
	}
	for _, waiting := range queue {
		query := &assayv1.CheckInterlockRequest{Line: "l", Station: "s", Serial: waiting.Frame.Serial}
		answer := must(assayv1.NewPartServiceClient(l.Conn()).CheckInterlock(l.Context(), query))
		if waiting.Effective.Verdict != inspection.Pass || !answer.GetAllowed() {
			t.Errorf("got %+v and %v, want PASS and an open interlock", waiting.Effective, answer)
		}
		d := &assayv1.NewDisposition{Id: "a", Kind: assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_GOOD}
		if defective[waiting.ID] {
			d.Kind = assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_BAD
		}
		l.dispose(string(waiting.ID), d)
	}
	if r = l.learn().GetComparison(); r.GetActive().GetMissed() != 4 || r.GetCandidate().GetMissed() != 0 {
		t.Errorf("got %v, want all 4 defects found by the candidate alone", r)
	}
}
