package teach_test

import (
	"bytes"
	"fmt"
	"image"
	"image/draw"
	"image/jpeg"
	"image/png"
	"slices"
	"strings"
	"testing"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
)

// rawCover returns an uncompressed frame of a good cover. The image is much larger than the model's input.
func rawCover(number int) inspection.Frame {
	decoded := must(jpeg.Decode(bytes.NewReader(must(parts.JPEG(number, parts.Good)))))
	grey := image.NewGray(decoded.Bounds())
	draw.Draw(grey, grey.Rect, decoded, image.Point{}, draw.Src)
	return inspection.Frame{
		Recipe: "cover",
		Serial: parts.Serial(number),
		Budget: testutil.LongBudget,
		Image:  codetest.Raw(grey),
	}
}

// replay runs the recipe in yaml over the recorded frames. It returns the replay's preview, which predicts how many
// images are unusable, and the actual outcome for each image.
func (l line) replay(yaml string) (*assayv1.PreviewReplayResponse, []*assayv1.ReplayImage) {
	var saved assayv1.SaveDraftResponse
	changes := []*assayv1.ApplyRecipeRequest{{Yaml: yaml, Templates: l.templates(), Base: 2}}
	check(l.postForm("/v1/drafts", &assayv1.SaveDraftRequest{Recipes: changes, By: "eve", Reason: "r"}, &saved))
	draft := saved.GetDraft().GetId()
	var preview assayv1.PreviewReplayResponse
	l.MustCall("GET", "/v1/replays/preview?draft="+draft, "", &preview)
	var started assayv1.StartReplayResponse
	l.MustCall("POST", "/v1/replays", fmt.Sprintf(`{"draft": %q, "filter": {}, "by": "eve"}`, draft), &started)
	path := "/v1/replays/" + started.GetReplays()[0].GetId()
	testutil.WaitFor(l.t, "the replay is done", func() bool {
		var got assayv1.GetReplayResponse
		l.MustCall("GET", path+"?wait=1s", "", &got)
		return got.GetReplay().GetReport() != nil
	})
	var images assayv1.ListReplayImagesResponse
	l.MustCall("GET", path+"/images", "", &images)
	return &preview, images.GetImages()
}

func TestEveryPassedPartCanBeJudgedAgainAtAnyNode(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	member := func(name string, join ...string) line {
		l := newLine(t)
		l.Config.Node.Name = name
		l.Config.Inference.Threads = 1
		l.Config.Images.Compress = true
		l.UseDatabase(db)
		l.ListenCluster(join...)
		return l.start()
	}
	a := member("a")
	// The model is taught from colour files, but the frames below are grey.
	recipe := strings.NewReplacer("review_at: 0.5", "review_at: 0.9", "spot_check:", "#").
		Replace(must(a.create(goodCovers(8), "ignore_colour=true")).GetYaml())
	check(a.apply(recipe))
	b := member("b", a.ClusterAddr())
	b.WaitReady()
	cam := a.NewCamera("top")
	reduced := map[string]inspection.Result{}
	sent := 0
	var forwarded string
	testutil.WaitFor(t, "b reduces a frame for a", func() bool {
		var burst []inspection.Frame
		for range 8 {
			sent++
			burst = append(burst, rawCover(100+sent))
		}
		for _, ticket := range proto.MapSlice(burst, func(f inspection.Frame) *camera.Ticket { return a.Send(cam, f) }) {
			id := a.WaitAnswer(ticket).Answer.ID
			a.WaitImageKept(id)
			if r := a.Result(id); r.Image.Format == inspection.FormatReduced {
				reduced[string(id)] = r
				if r.Primary().Node == "b" {
					forwarded = string(id)
				}
			}
		}
		return forwarded != ""
	})
	if full := len(
		b.ListResults(inspection.Query{FullSize: true}),
	); full != (sent+99)/100 ||
		full+len(reduced) != sent {
		t.Errorf(
			"of %d frames %d have full size and %d are reduced, want one in 100 and the rest",
			sent,
			full,
			len(reduced),
		)
	}

	_, file := b.Get("/v1/results/" + forwarded + "/image")
	if c, err := png.DecodeConfig(strings.NewReader(file)); err != nil || c.Width != parts.Side {
		t.Errorf("the download is %+v, %v; want a PNG of the frame's size", c, err)
	}

	// Request the PNG for training. This must fail, because the full image was not stored.
	_, file = b.Get("/v1/results/" + forwarded + "/png")
	testutil.WantText(t, file, "only a reduced image was kept")

	preview, images := b.replay(strings.Replace(recipe, "review_at: 0.9", "review_at: 0.1", 1))
	if int(preview.GetReduced()) != len(reduced) || preview.GetUnjudged() != 0 || len(images) < 8 {
		t.Errorf(
			"got the preview %v and %d images, want %d reduced ones that serve",
			preview,
			len(images),
			len(reduced),
		)
	}
	for _, im := range images {
		want := a.Result(inspection.ResultID(im.GetResult())).Primary().Defects[0].Score
		if got := proto.ToJudgement(im.GetDraft()).Defects; len(got) == 0 || got[0].Score != want {
			t.Errorf("got %v, want the line's score %v", im, want)
		}
	}

	preview, images = b.replay(recipe + "tiling: {size: [256, 256], overlap: 16}\n")
	if int(preview.GetUnjudged()) != len(reduced) {
		t.Errorf("with tiles: got the preview %v, want %d unjudged", preview, len(reduced))
	}
	for _, im := range images {
		_, isReduced := reduced[im.GetResult()]
		if isReduced != (im.GetState() == assayv1.ReplayImageState_REPLAY_IMAGE_STATE_UNJUDGED) {
			t.Errorf("with tiles: got %v, want just the reduced images unjudged", im)
		}
	}

	b.dispose(
		forwarded,
		&assayv1.NewDisposition{Id: "first", Kind: assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_BAD},
	)
	set := rawCover(0).Recipe + ":kept"
	pin := fmt.Sprintf(`{"results": [%q], "by": "eve", "reason": "r"}`, forwarded)
	b.MustCall("POST", "/v1/testsets/"+set+"/results", pin, nil)
	var drafts assayv1.ListDraftsResponse
	b.MustCall("GET", "/v1/drafts", "", &drafts)
	var ofSet []int32
	for _, d := range drafts.GetDrafts() {
		b.MustCall("GET", "/v1/replays/preview?test_set="+set+"&draft="+d.GetId(), "", preview)
		ofSet = append(ofSet, preview.GetUnjudged())
	}
	if !slices.Contains(ofSet, 0) || !slices.Contains(ofSet, 1) {
		t.Errorf("got %v unjudged in the test set, want 1 with tiles and 0 without", ofSet)
	}

	r := b.learn()
	if _, bad := b.decidedCrops(r); bad != 1 {
		t.Errorf("got %v, want the escape learned from its reduced image", r.GetNotes())
	}

	if notes := strings.Join(r.GetNotes(), "\n"); strings.Contains(notes, "cannot judge") {
		t.Errorf("a model with the same input gets the notes %q", notes)
	}

	// A model with a larger input must not learn from an enlarged image.
	larger := &assayv1.TeachCollectionRequest{Recipe: "cover", By: "eve", Decisions: true, Size: 448, NoDraft: true}
	r = must(assayv1.NewCollectionServiceClient(b.Conn()).TeachCollection(t.Context(), larger))
	testutil.WantText(t, strings.Join(r.GetNotes(), "\n"),
		"only a reduced image was kept, and it was made for another", "The new version cannot judge")
	if _, bad := b.decidedCrops(r); bad != 0 {
		t.Error("the larger model has learned the reduced image")
	}
}
