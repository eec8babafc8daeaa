package teach_test

import (
	"bytes"
	"image"
	"image/draw"
	"image/jpeg"
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/assembly"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestPartsAtAnyAngleAreTaughtLocatedAndCalledInTheFrame(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	var files [][]byte
	for i := range uint64(8) {
		files = append(files, halfSize(assembly.New(i, assembly.Good)))
	}
	made := must(l.create(files, "size=192"))
	testutil.WantText(t, made.GetYaml(), "align: rigid", "mask:", "size: [480, 480]")
	judge := func(p assembly.Part) inspection.Judgement { return l.send(p.Code, halfSize(p)).Judgement }
	worst := func(j inspection.Judgement) (score float64) {
		for _, d := range j.Defects {
			score = max(score, d.Score)
		}
		return score
	}

	first := assembly.New(20, assembly.Good)
	good := judge(first)
	bad := assembly.New(21, assembly.MissingSeal)
	j := judge(bad)
	if good.Facts.Pose == nil || j.Verdict != inspection.Review || worst(j) < worst(good)+0.1 {
		t.Fatalf("got %+v for a good part and %+v without its seal", good, j)
	}
	turn := j.Facts.Pose.Angle - good.Facts.Pose.Angle
	if math.Abs(math.Remainder(turn-bad.Angle+first.Angle, 360)) > 0.3 {
		t.Errorf("the poses are %.2f degrees apart, want %.2f", turn, bad.Angle-first.Angle)
	}
	bad.Scale = 0.5
	seal := assembly.Regions()[4].Box
	want := bad.ToImage(inspection.Point{X: (seal.X1 + seal.X2) / 2, Y: (seal.Y1 + seal.Y2) / 2})
	if b := j.Defects[0].Box; !inspection.BoxArea(b).Contains(want) {
		t.Errorf("got the box %v, want it around the seal at %v", b, want)
	}

	// Inspect a rotated part, and ask for the most similar training image. The response should include the alignment
	// between the two images, so that an operator can overlay them.
	again := assembly.New(3, assembly.MissingSeal)
	again.Angle += 100
	answer := l.send(again.Code, halfSize(again))
	l.WaitImageKept(answer.ID)
	var taught assayv1.TaughtImageResponse
	_, body := l.Get("/v1/results/" + string(answer.ID) + "/taught")
	check(protojson.Unmarshal([]byte(body), &taught))
	got, located := taught.GetPose(), answer.Judgement.Facts.Pose
	if taught.GetKey() != "0004.png" || math.Hypot(got.GetX()-located.X, got.GetY()-located.Y) > 2 ||
		math.Abs(math.Remainder(got.GetAngle()-located.Angle, 360)) > 0.5 {
		t.Errorf("got %s, want the fourth image at %+v", body, located)
	}
	l.WaitHTTPOK("/v1/results/" + string(answer.ID) + "/taught/0004.png/view")

	// Teaching again must crop and straighten each part as the first training did. An uncropped frame would be reported as
	// an outlier.
	decide := func(p assembly.Part, kind assayv1.DispositionKind) {
		l.dispose(string(l.send(p.Code, halfSize(p)).ID), &assayv1.NewDisposition{Id: "first", Kind: kind})
	}
	decide(assembly.New(23, assembly.Good), assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_GOOD)
	decide(assembly.New(24, assembly.MissingSeal), assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_BAD)
	r := l.learn()
	if good, bad := l.decidedCrops(r); good != 1 || bad != 1 || len(r.GetOutliers()) > 0 ||
		r.GetComparison().GetCandidate().GetMissed() > 0 {
		t.Errorf("got %v, want both parts learned, no outlier, and the defect found", r)
	}

	outside := assembly.New(22, assembly.Good)
	outside.Angle = 0
	outside.ShiftX = 180
	if j := judge(outside); j.Reason != inspection.ReasonAlignment || !strings.Contains(j.Detail, "outside the frame") {
		t.Errorf("got %s %s (%s) for a part that is partly outside the frame", j.Verdict, j.Reason, j.Detail)
	}
}

func TestTeachingFromImagesWithNeighboursWritesAWindow(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	// row draws three parts side by side. Only the middle part gets the fault, and the right-hand part is half out of
	// view.
	row := func(number uint64, fault assembly.Fault) []byte {
		frame := image.NewGray(image.Rect(0, 0, 800, 320))
		for i, f := range []assembly.Fault{assembly.Good, fault, assembly.Good} {
			p := assembly.New(3*number+uint64(i), f)
			p.Scale = 1. / 3
			draw.Draw(frame, frame.Rect.Add(image.Pt(320*i, 0)), must(p.Draw()), image.Point{}, draw.Src)
		}
		var data bytes.Buffer
		check(jpeg.Encode(&data, frame, &jpeg.Options{Quality: 90}))
		return data.Bytes()
	}
	var files [][]byte
	for i := range uint64(8) {
		files = append(files, row(i, assembly.Good))
	}
	made := must(l.create(files, "size=192"))
	testutil.WantText(t, made.GetYaml(), "window:")
	testutil.WantText(t, strings.Join(made.GetNotes(), " "), "The images show neighbours")
	if j := l.send("A", row(20, assembly.Good)).Judgement; j.Facts == nil || j.Facts.Pose == nil {
		t.Errorf("a good part between neighbours is not located: %s", j.Detail)
	}
	j := l.send("B", row(21, assembly.Absent)).Judgement
	if j.Verdict != inspection.Undetermined || !strings.Contains(j.Detail, "in the window") {
		t.Errorf("got %s (%s) with only the neighbours in view", j.Verdict, j.Detail)
	}
}

func TestStillPartsAreCutOutByTheirSilhouetteUnlessTheUserDeclines(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	still := func(number uint64) []byte {
		p := assembly.New(number, assembly.Good)
		p.Angle = 0
		return halfSize(p)
	}
	var files [][]byte
	for i := range uint64(6) {
		files = append(files, still(i))
	}
	whole := must(l.create(files, "size=128", "align=none", "no_draft=true")).GetReport()
	made := must(l.create(files, "size=128"))
	testutil.WantText(t, made.GetYaml(), "align: silhouette", "area_px:", "length_px:")
	if crop := made.GetReport().GetInspected(); whole.GetAlign() != "none" || len(crop) != 4 {
		t.Errorf("got %s with align=none, and the crop %v without it", whole.GetAlign(), crop)
	}
	turned := assembly.New(20, assembly.Good)
	turned.Angle = 35
	if j := l.send("turned", halfSize(turned)).Judgement; j.Facts.Pose == nil || j.Misshapen() {
		t.Errorf("a turned part was not located: %s", j.Detail)
	}

	// Learning must cut out a new part as the first teaching did. A whole frame would be reported as an outlier.
	l.dispose(string(l.send("new", still(21)).ID),
		&assayv1.NewDisposition{Id: "first", Kind: assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_GOOD})
	r := l.learn()
	if good, _ := l.decidedCrops(r); good != 1 || len(r.GetOutliers()) > 0 {
		t.Errorf("got %v, want the new part learned, and no outlier", r)
	}
}
