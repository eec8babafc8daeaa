package locate

import (
	"context"
	"errors"
	"fmt"
	"image"
	"slices"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// TemplateKey is the name of the template image that Sample.Propose creates.
const TemplateKey = "part"

// proposedScore is the min_score setting that Sample.Propose suggests. It is low so that a part with a large piece
// missing is still located. The model can then report the defect, which is more useful than the verdict UNDETERMINED.
const proposedScore = 0.5

// ErrStill is returned by Propose if the part has the same pose in all images, and so needs no locating.
var ErrStill = errors.New("the parts have the same position in all images")

// MaxClutter is the highest Proposal.Clutter at which the inspected area can be trusted to cover the whole part.
const MaxClutter = 0.1

// Proposal contains suggested settings for locating a product.
type Proposal struct {
	// Reference contains a single PNG template, which shows a typical part, upright and cropped.
	Reference inspection.ReferenceSpec
	// Clutter is the fraction (0..1) of strong edges that lie outside the proposed inspection area and its margin. A
	// high value means that the background is busy, or that the area does not cover the whole part.
	Clutter float64
	// Scattered is true if the part's position varies so much that a search window covering all its positions would
	// also contain a neighbouring part.
	Scattered bool
	// Refused is the number of the sample's images that could not pass with these settings.
	Refused int
}

// roundTurns is the number of different angles at which each image of a round part is used for training.
const roundTurns = 8

// Turns returns the number of angles at which a model should learn each training image. For example, a square part may
// be located at any of four angles, so the result is 4. The result is a divisor of search.Symmetry, and at most 64.
func Turns(search inspection.Search) int {
	const most = 64 // the maximum that a model's manifest allows
	if search.Symmetry == inspection.Round {
		return roundTurns
	}
	turns := min(max(search.Symmetry, 1), most)
	for search.Symmetry%turns != 0 {
		turns--
	}
	return turns
}

// Propose suggests settings that locate the part in nearly all of the sample's images. The settings are a template
// image, patterns (the areas to match) and a mask (the area to inspect). A search window is added only if the images
// show neighbouring parts.
//
// The first pattern covers the whole part. If it matches at several angles, further patterns are placed on features
// that tell the angles apart. If there are no such features, the part is declared symmetric; see Turns.
//
// The argument `always` matters in two cases:
//   - If the part does not move, Propose returns ErrStill unless `always` is true.
//   - If the part fills the images, Propose fails unless `always` is true. The template is then the area visible in all
//     images, and has no mask.
//
// Other errors come from ctx, or explain why the part cannot be located.
func (s *Sample) Propose(ctx context.Context, always bool) (Proposal, error) {
	if len(s.frames) < 2 {
		return Proposal{}, fmt.Errorf("%d images can be read: give 20 or more", len(s.frames))
	}
	s.makeThumbnails()
	seed, err := s.seed()
	free := err == nil
	frame := inspection.BoxOf(image.Rect(0, 0, s.frames[seed].Width(), s.frames[seed].Height()))
	part := grown(frame, -min(frame.W(), frame.H())/5)
	switch {
	case free:
		t := &s.thumbnails[seed]
		part = inspection.BoxOf(scaled(t.foreground.BoundsOf(t.part).Inset(-2), s.cell))
	case !always:
		return Proposal{}, err
	}
	sv, err := newSurvey(ctx, s, seed, part)
	if err != nil {
		return Proposal{}, err
	}
	still := func() bool { return !always && !sv.moves() }
	// A symmetric part can match at a different angle in each image, and so seem to move when it does not. Resolve the
	// angle with distinguishing features (keys), or failing that find the symmetry, before deciding.
	if !still() && !sv.findKeys() {
		sv.findSymmetry()
	}
	if still() {
		return Proposal{}, ErrStill
	}
	var lay layout
	if free {
		lay, err = sv.aroundMask()
	} else {
		lay, err = sv.commonArea()
	}
	if err != nil {
		return Proposal{}, err
	}
	return sv.proposal(ctx, lay)
}

// proposal builds a template and search settings for locating the part, based on lay. It verifies them on the sample
// images.
func (s *survey) proposal(ctx context.Context, lay layout) (Proposal, error) {
	template, err := s.median(lay)
	if err != nil {
		return Proposal{}, err
	}
	data, err := compressedPNG(template)
	if err != nil {
		return Proposal{}, err
	}
	ref := inspection.ReferenceSpec{
		Templates: proposedTemplates(data),
		Align:     inspection.AlignRigid,
		Search: inspection.Search{
			MaxAngleDeg:  180,
			MinScore:     proposedScore,
			Symmetry:     s.equal,
			Patterns:     []inspection.Area{inspection.BoxArea(inspection.BoxOf(lay.bounds))},
			Mask:         lay.mask,
			MaskMarginPx: lay.margin,
		},
	}
	for _, key := range s.keys {
		// Each key is a square around a feature that reveals the part's orientation. To keep the square axis-aligned in
		// the template, map only its centre, and rebuild the square there.
		box := boxAround(lay.toSeed.ToTemplate(centreOf(key)), key.W()/2, key.W()/2)
		ref.Patterns = append(ref.Patterns,
			inspection.BoxArea(inspection.BoxOf(wholePixels(box).Intersect(lay.bounds))))
	}
	p := Proposal{Reference: ref, Clutter: lay.clutter}
	if err := s.sample.explainObjects(ctx, s.seed.Bounds(), &p); err != nil {
		return Proposal{}, err
	}
	const room = 0.15 // Good parts must score this far above min_score.
	worst, err := s.sample.try(ctx, &p, mostOf)
	if err == nil && worst < ref.MinScore+room {
		err = fmt.Errorf("the parts differ too much in shape or size: good ones score as low as %.2f", worst)
	}
	if err != nil {
		if p.Scattered {
			err = fmt.Errorf("the parts' positions vary so much that a window would contain two parts: %w", err)
		}
		return Proposal{}, err
	}
	return p, nil
}

func proposedTemplates(file []byte) map[string]inspection.Template {
	return map[string]inspection.Template{
		TemplateKey: {Key: TemplateKey, Path: TemplateKey + ".png", Format: inspection.FormatPNG, Data: file},
	}
}

// try tests a proposal on the sample's images, and sets p.Refused. The function `enough` decides whether enough parts
// were located. The result is the lowest score, apart from a few outliers.
func (s *Sample) try(ctx context.Context, p *Proposal, enough func(int, int, string) error) (float64, error) {
	l, err := New(s.worker, p.Reference, TemplateKey)
	if err != nil {
		return 0, err
	}
	var scores []float64
	var refusal error
	find := func(_ int, frame *imaging.Image) (inspection.Pose, error) { return l.Locate(frame) }
	for pose, err := range parallel.MapSeq(slices.All(s.frames), find) {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		if err != nil {
			refusal = err
		} else {
			scores = append(scores, pose.Score)
		}
	}
	p.Refused = len(s.frames) - len(scores)
	if err := enough(len(scores), len(s.frames), fmt.Sprint(refusal)); err != nil {
		return 0, err
	}
	return vision.Quantile(scores, worstShare), nil
}

// median builds the template as the per-pixel median of several aligned images. This removes details that vary between
// good parts, such as serial numbers or the belt. The result is grey if all the images are grey.
func (s *survey) median(lay layout) (vision.Raster, error) {
	const maxImages = 11
	var layers []vision.Raster
	for i, sight := range s.sights[:min(len(s.sights), maxImages)] {
		upright := imaging.NewImage()
		defer upright.Close() //nolint:revive // all are needed to the end
		backdrop := imaging.Backdrop{RGB: surroundings(s.sample.thumbnails[sight.image].colour, nil)}
		err := upright.Warp(s.sample.frames[sight.image], lay.bounds, then(lay.toSeed, s.poseOf(sight, i)), backdrop)
		if err != nil {
			return vision.Raster{}, err
		}
		layers = append(layers, rasterOf(upright))
	}
	out := vision.Raster{Pix: make([]byte, len(layers[0].Pix)), W: layers[0].W, H: layers[0].H, Channels: 3, RGB: true}
	isGrey := !slices.ContainsFunc(layers, hasColour)
	if isGrey {
		out.Channels = 1
		out.Pix = out.Pix[:out.W*out.H]
	}
	sorted := make([]vision.Colour, len(layers))
	for pixel := range out.W * out.H {
		x, y := pixel%out.W, pixel/out.W
		for k := range layers {
			// This insertion sort has no branches, which a camera's noise would make unpredictable.
			c := vision.Pyramid(layers[k:]).Colour(0, x, y)
			red, green, blue := c[0], c[1], c[2]
			for i := range sorted[:k] {
				at := &sorted[i]
				at[0], red = min(at[0], red), max(at[0], red)
				at[1], green = min(at[1], green), max(at[1], green)
				at[2], blue = min(at[2], blue), max(at[2], blue)
			}
			sorted[k] = vision.Colour{red, green, blue}
		}
		for channel, v := range sorted[len(sorted)/2][:out.Channels] {
			out.Pix[pixel*out.Channels+channel] = uint8(v)
		}
	}
	return out, nil
}

func hasColour(r vision.Raster) bool {
	for p := r.Pix; len(p) >= 3; p = p[3:] {
		if p[0] != p[1] || p[1] != p[2] {
			return true
		}
	}
	return false
}
