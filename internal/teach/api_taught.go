package teach

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// comparedSide is the maximum width and height, in pixels, at which a part's image is compared with training images.
const comparedSide = 384

// taughtJudgement returns result `id`, and its first judgement by a model that saw the whole part rather than cropped
// regions. ok is false if there is no such judgement. An unknown id gives ErrNotFound.
func (s handlers) taughtJudgement(
	ctx context.Context,
	id inspection.ResultID,
) (res inspection.Result, j inspection.Judgement, ok bool, err error) {
	if err := api.ValidateID(id); err != nil {
		return res, j, false, err
	}
	if res, err = s.Record.Results.Get(ctx, id); err != nil {
		return res, j, false, err
	}
	for _, j := range res.Judgements {
		if len(j.Regions) == 0 && j.Model.Name != "" && j.Kind.Counts() {
			return res, j, true, nil
		}
	}
	return res, j, false, nil
}

// FindTaughtImage finds the good training image that looks most like an inspected part. It also returns the shift and
// rotation that align the two images.
func (s handlers) FindTaughtImage(
	ctx context.Context,
	r *assayv1.FindTaughtImageRequest,
) (*assayv1.TaughtImageResponse, error) {
	res, j, ok, err := s.taughtJudgement(ctx, inspection.ResultID(r.GetId()))
	if err != nil || !ok {
		return &assayv1.TaughtImageResponse{}, err
	}
	first, _, err := s.taught.Nearest(j.Model.First(), nil)
	if errors.Is(err, inspection.ErrNotFound) || j.Reason == inspection.ReasonAlignment && !j.Misshapen() {
		return &assayv1.TaughtImageResponse{}, nil
	}
	seen, err := s.seenArea(ctx, res, j)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.TaughtImageResponse{Key: first, Width: int32(seen.size.X), Height: int32(seen.size.Y)}
	if res.Image.State != inspection.ImageKept || seen.size.X*seen.size.Y == 0 {
		return resp, nil
	}
	source, err := s.Record.ImageOf(ctx, inspection.ResultID(r.GetId()))
	if err != nil {
		return nil, err
	}
	var key string
	var pose inspection.Pose
	err = s.Viewer.WithCrop(ctx, source, seen.crop, func(crop []byte) error {
		part, err := seen.upright(crop)
		if err == nil {
			key, pose, err = s.taught.Nearest(j.Model.First(), part)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	resp.Key = key
	resp.Pose = proto.FromPose(seen.toFrame(pose))
	return resp, nil
}

// seenArea is the area of a frame that was given to the model. It is either the whole frame, or a rotated rectangle
// around the located part.
type seenArea struct {
	size image.Point // size is the area's width and height, in pixels of the frame.
	pose inspection.Pose
	box  image.Rectangle // box is the area's bounding box, clipped to the frame. The crop method sets it.
}

func (s handlers) seenArea(
	ctx context.Context,
	res inspection.Result,
	j inspection.Judgement,
) (*seenArea, error) {
	if j.Facts == nil || j.Facts.Pose == nil {
		return &seenArea{size: image.Pt(res.Image.Width, res.Image.Height)}, nil
	}
	revision, err := s.Catalog.Revision(ctx, j.Recipe.Name, j.Recipe.Revision)
	if err != nil {
		return nil, err
	}
	key := res.Frame.ReferenceKey()
	if len(revision.Attachments) == 1 { // A recipe with only one template uses it for every image.
		key = revision.Attachments[0].Key
	}
	t, err := s.Catalog.Template(ctx, j.Recipe.Name, j.Recipe.Revision, key)
	if err != nil {
		return nil, fmt.Errorf("template %q of recipe %s: %w", key, j.Recipe.Name, err)
	}
	h, err := imaging.ReadHeader(api.TemplateImage(t), imaging.Limits{})
	return &seenArea{size: image.Pt(h.Width, h.Height), pose: *j.Facts.Pose}, err
}

// scale returns the factor by which the area is shrunk for comparison.
func (a *seenArea) scale() float64 { return max(1, float64(max(a.size.X, a.size.Y))/comparedSide) }

// crop returns a's bounding box within a frame of size `full`, and the smaller size at which that box is compared.
func (a *seenArea) crop(full image.Point) (image.Rectangle, image.Point, error) {
	b := a.pose.BoxToFrame(inspection.Box{X2: float64(a.size.X), Y2: float64(a.size.Y)})
	a.box = image.Rect(int(b.X1), int(b.Y1), int(math.Ceil(b.X2)), int(math.Ceil(b.Y2))).
		Intersect(image.Rectangle{Max: full})
	return a.box, api.FitWithin(a.box.Size(), max(1, int(float64(a.box.Dx())/a.scale()))), nil
}

// upright returns a grey image of area a, rotated upright. The input, crop, is a JPEG of a's bounding box in the frame.
// Where a extends beyond the frame, the edge pixels are repeated.
func (a *seenArea) upright(crop []byte) (image.Image, error) {
	from, err := jpeg.Decode(bytes.NewReader(crop))
	if err != nil {
		return nil, err
	}
	scale := a.scale()
	cells := func(px int) int { return max(1, int(math.Round(float64(px)/scale))) }
	nearest := func(at float64, start, length, n int) int {
		return min(max(int((at-float64(start))*float64(n)/float64(length)), 0), n-1)
	}
	part := image.NewGray(image.Rect(0, 0, cells(a.size.X), cells(a.size.Y)))
	for y := range part.Rect.Dy() {
		for x := range part.Rect.Dx() {
			p := a.pose.ToFrame(inspection.Point{X: (float64(x) + 0.5) * scale, Y: (float64(y) + 0.5) * scale})
			part.Set(x, y, from.At(nearest(p.X, a.box.Min.X, a.box.Dx(), from.Bounds().Dx()),
				nearest(p.Y, a.box.Min.Y, a.box.Dy(), from.Bounds().Dy())))
		}
	}
	return part, nil
}

// toFrame converts a pose from the coordinates of the shrunken upright image to frame coordinates.
func (a *seenArea) toFrame(p inspection.Pose) inspection.Pose {
	origin := a.pose.ToFrame(inspection.Point{X: p.X * a.scale(), Y: p.Y * a.scale()})
	return inspection.Pose{X: origin.X, Y: origin.Y, Angle: math.Remainder(a.pose.Angle+p.Angle, 360)}
}

func (s handlers) taughtSource(r *http.Request) (api.ImageSource, error) {
	res, j, ok, err := s.taughtJudgement(r.Context(), inspection.ResultID(r.PathValue("id")))
	if err != nil {
		return api.ImageSource{}, err
	}
	if class, isExample := strings.CutPrefix(r.PathValue("key"), "class-"); isExample {
		return s.exampleSource(res, class)
	}
	if !ok {
		return api.ImageSource{}, fmt.Errorf("%w: no taught model judged result %s", inspection.ErrNotFound, res.ID)
	}
	t, err := s.taught.Image(j.Model.First(), r.PathValue("key"))
	return api.TemplateSource(t), err
}

// exampleSource returns an example of a class, from the classifier that judged the result. The argument `class` has the
// form NUMBER-TOOL.
func (s handlers) exampleSource(res inspection.Result, class string) (api.ImageSource, error) {
	digits, tool, _ := strings.Cut(class, "-")
	number, err := strconv.Atoi(digits)
	for _, j := range res.Judgements {
		at := slices.IndexFunc(j.Regions, func(g inspection.RegionResult) bool { return g.Tool == tool })
		if at < 0 || err != nil {
			continue
		}
		// A class may be known only to the later model with which a containment has judged the frame.
		t, err := s.taught.Example(cmp.Or(j.Regions[at].Model, j.Model.First()), number)
		if !errors.Is(err, inspection.ErrNotFound) {
			return api.TemplateSource(t), err
		}
	}
	return api.ImageSource{}, fmt.Errorf("%w: no model of result %s has an example of %.80q: give NUMBER-TOOL",
		inspection.ErrNotFound, res.ID, class)
}
