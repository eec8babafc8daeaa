package teach_test

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// overdrawn returns a JPEG with rectangles of one grey value drawn on it.
func overdrawn(file []byte, grey uint8, areas ...image.Rectangle) []byte {
	source := must(jpeg.Decode(bytes.NewReader(file)))
	im := image.NewGray(source.Bounds())
	draw.Draw(im, im.Rect, source, image.Point{}, draw.Src)
	for _, r := range areas {
		draw.Draw(im, r, image.NewUniform(color.Gray{Y: grey}), image.Point{}, draw.Src)
	}
	return encodeJPEG(im)
}

func TestTeachingAgainShowsOrHidesTheBelt(t *testing.T) {
	t.Parallel()
	e := newEngineer(t, renderTablet, "silhouette")
	recipe := func() string { return e.MustAssay("recipes", "cover") }
	testutil.WantText(t, recipe(), "paint_background: true", "max_angle_deg: 180")
	e.draft = draftIn(e.MustAssay("teach", "--name", "cover", "--whole-crop"))
	e.teachAgain() // The draft remembers the choice.
	e.release()
	testutil.WantText(t, recipe(), "paint_background: false")

	good := renderTablet(0, false)
	_, j := e.shoot(good)
	// The crop's corner is the origin of these rectangles. The tablet's centre is near (130, 70).
	at := func(x1, y1, x2, y2 int) image.Rectangle {
		return image.Rect(x1, y1, x2, y2).Add(image.Pt(int(j.Facts.Pose.X), int(j.Facts.Pose.Y)))
	}
	chips := overdrawn(good, 195, at(8, 8, 16, 16), at(240, 122, 248, 130))
	wantDefectsFlagged := func() {
		t.Helper()
		for name, file := range map[string][]byte{
			"pale flash":      overdrawn(good, 100, at(205, 8, 240, 42)),
			"a thread":        overdrawn(good, 120, at(230, 4, 232, 42)),
			"a clear piece":   overdrawn(good, 110, at(205, 6, 207, 26), at(205, 6, 240, 8), at(238, 6, 240, 48)),
			"a missing piece": overdrawn(good, 65, at(115, 4, 145, 35)),
		} {
			if _, j := e.shoot(file); j.Verdict != inspection.Review {
				t.Errorf("%s: got %s (%s), want REVIEW", name, j.Verdict, j.Detail)
			}
		}
	}
	wantDefectsFlagged()
	if _, j := e.shoot(chips); j.Verdict != inspection.Review {
		t.Errorf("got %s (%s), want the whole crop to show the chips", j.Verdict, j.Detail)
	}

	testutil.WantText(t, e.teachAgain("--whole-crop=false"), "The background is hidden", "--whole-crop")
	if strings.Contains(recipe(), "paint_background: true") {
		t.Error("the recipe has changed before the release")
	}
	e.release()
	wantDefectsFlagged()
	if _, j := e.shoot(chips); j.Verdict != inspection.Pass {
		t.Errorf("got %s (%s) for chips beside a good part", j.Verdict, j.Detail)
	}
}

func TestABoxHidesTheRestOfTheImage(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	var files [][]byte
	for i := range firstImages {
		files = append(files, renderTablet(i, false))
	}
	for why, fields := range map[string][]string{
		"at least 16 px":     {"box={x1:400 y1:150 x2:80 y2:330}"},
		"outside the image":  {"box={x1:80 y1:150 x2:4000 y2:330}"},
		"cannot follow":      {"box={x1:80 y1:150 x2:400 y2:330}", "align=rigid"},
		"cannot be combined": {"box={x1:80 y1:150 x2:400 y2:330}", "ignore={x1:0 y1:0 x2:9 y2:9}"},
	} {
		_, err := l.create(files, fields...)
		wantError(t, err, why)
	}
	made := must(l.create(files, "size=128", "box={x1:80 y1:150 x2:400 y2:330}"))
	if corner := made.GetReport().GetInspected()[2]; corner.GetX() != 400 || corner.GetY() != 330 {
		t.Errorf("got the corner %v, want that of the box", corner)
	}
	hand := l.send("hand", overdrawn(files[0], 180, image.Rect(0, 0, 60, 60))).Judgement
	bad := l.send("bad", renderTablet(0, true)).Judgement
	if hand.Verdict != inspection.Pass || bad.Verdict != inspection.Review {
		t.Errorf("got %s (%s) with a hand outside the box, and %s for a stain", hand.Verdict, hand.Detail, bad.Verdict)
	}
	l.MustAssay("collection", "cover")
	if _, images := l.images(""); images["0.jpg"].GetSource() != assayv1.ScoreSource_SCORE_SOURCE_HELD_OUT {
		t.Errorf("got %v, want the held-out score of a taught image", images["0.jpg"])
	}
}

func TestAReversedPartCannotPassIfAllGoodPartsPointOneWay(t *testing.T) {
	t.Parallel()
	l := startLine(t)
	bolt := func(number, headAt int) []byte {
		belt := overdrawn(renderTablet(number, false), 65, image.Rect(60, 120, 420, 360))
		return overdrawn(
			belt,
			uint8(190+number),
			image.Rect(120, 220, 360, 260),
			image.Rect(headAt, 195, headAt+50, 285),
		)
	}
	files := [][]byte{bolt(0, 120), bolt(1, 120), bolt(2, 120), bolt(3, 120)}
	reversed := bolt(4, 310)
	anyAngle := must(l.create(files, "size=128", "dry_run=true", "any_angle=true"))
	testutil.WantText(t, anyAngle.GetYaml(), "max_angle_deg: 180")
	bothWays := must(l.create(append(files, reversed), "size=128", "dry_run=true"))
	testutil.WantText(t, bothWays.GetYaml(), "max_angle_deg: 180")
	if got := must(l.create(files, "size=128")).GetReport().GetMaxAngleDeg(); got != 45 {
		t.Errorf("got a limit of %g degrees, want 45", got)
	}
	j := l.send("reversed", reversed).Judgement
	testutil.WantText(t, j.Verdict.String()+j.Detail, "UNDETERMINED", "max_angle_deg is 45", "--any-angle")
}
