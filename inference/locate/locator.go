package locate

import (
	"errors"
	"fmt"
	"image"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// Locator finds a part in camera frames by matching them against one template image. It is safe for concurrent use. It
// uses only Go memory, so it need not be closed.
type Locator struct {
	*shape
	finder finder
	key    string
	spec   inspection.ReferenceSpec
	bounds image.Rectangle // the template's bounds
	// part is the part's bounding box in the template. Without a mask, it is the whole template.
	part inspection.Box
	// mask is the area of the template that is inspected. If it is empty, the whole template is inspected.
	mask []inspection.Area
	// window is where the part's centre may be, in frame pixels. If it is empty, the part may be anywhere.
	window   []inspection.Area
	fixtures []inspection.Area // fixtures lists the areas that show fixed machinery, in frame pixels.
	// scenery marks the objects around the part in the template, which are assumed to be fixed machinery. They are
	// ignored when they appear in a frame, provided that the frame has the template's size.
	scenery vision.Bitmap
	body    body
	gauge   *shape // gauge contains edges from the whole part, and is used to measure the part's size.
	ends    ends
	fence   fence
	// blob is set if the part is located by its silhouette. The Locator then has no edges, gauge or ends.
	blob     *blobModel
	backdrop imaging.Backdrop
	scratch  sync.Pool // scratch pools the *scratch buffers that searches use.
}

// finder is a method of finding a part's pose, by its edges or by its silhouette.
type finder interface {
	// locate returns the one part that poseGuards accepts. It also fails, with a guard's code, if the part is absent or
	// faint, or if two parts or two poses fit equally well.
	locate(s *scratch, frame vision.Raster) (*sighting, error)
	// contents lists the parts and other objects in a good image. It returns false if no whole part is visible.
	contents(s *scratch, frame vision.Raster) (contents, bool)
}

// sighting is what a finder has found in a frame, and what the guards judge.
type sighting struct {
	*Locator
	frame  vision.Pyramid
	match  match
	pose   inspection.Pose
	belt   *belt                       // belt has the frame's background, which is fitted once and serves all guards.
	onPart func(inspection.Point) bool // onPart tells which points of the frame show the part.
	slack  float64                     // slack is how far material may reach beyond the fence, in px.

	endCheck   *endCheck   // Only edgeFinder sets endCheck, and only for a part with a visible outline.
	silhouette *silhouette // Only silhouetteFinder sets silhouette.
	endsAlike  bool        // endsAlike is true if the silhouette does not show which way round the part lies.
}

// scratch contains the reusable buffers for one search.
type scratch struct {
	frame  vision.Pyramid
	ballot ballot
}

// New returns a Locator for the template with the given key. The error wraps inspection.ErrInvalid if the template is
// missing or damaged, or if an area chosen for matching has no edges.
//
// As a self-test, New locates the part in the template itself. It fails unless exactly one position and angle match.
//
// If only some regions of the template are inspected, pass them, so that a protrusion elsewhere is refused.
func New(w *imaging.Worker, ref inspection.ReferenceSpec, key string, regions ...inspection.Area) (*Locator, error) {
	t, ok := ref.Templates[key]
	if !ok {
		return nil, fmt.Errorf("%w: the recipe has no template %q", inspection.ErrInvalid, key)
	}
	decoded := imaging.NewImage()
	defer decoded.Close()
	err := w.Decode(inspection.Image{Format: t.Format, Data: inspection.NewBuffer(nil, t.Data)}, imaging.RGB, decoded)
	var l *Locator
	if err == nil {
		l, err = newLocator(rasterOf(decoded), ref, key)
	}
	if err == nil && l.blob == nil {
		l.fence = l.rigidFence(regions)
		err = l.findItself(rasterOf(decoded))
	}
	if err != nil {
		//nolint:errorlint // err may be an ErrImage, which is a frame's fault
		return nil, fmt.Errorf("%w: template %q: %v", inspection.ErrInvalid, key, err)
	}
	return l, nil
}

// newLocator builds a Locator from a decoded colour template.
func newLocator(template vision.Raster, ref inspection.ReferenceSpec, key string) (*Locator, error) {
	ref.Templates = nil
	l := &Locator{
		key:      key,
		spec:     ref,
		bounds:   image.Rect(0, 0, template.W, template.H),
		mask:     areasOf(ref.Mask, key),
		window:   areasOf(ref.Window, key),
		fixtures: areasOf(ref.Fixtures, key),
	}
	l.scratch.New = func() any { return new(scratch) }
	l.part = inspection.BoxOf(l.bounds)
	patterns := areasOf(ref.Patterns, key)
	if len(patterns) == 0 {
		patterns = []inspection.Area{inspection.BoxArea(l.part)}
	}
	onPart := func(inspection.Point, float64) bool { return true }
	if len(l.mask) > 0 {
		part := boundsOf(l.mask)
		if part.X1 < 0 || part.Y1 < 0 || part.X2 > l.part.X2 || part.Y2 > l.part.Y2 {
			return nil, fmt.Errorf("the mask reaches outside it: keep the mask within %d x %d px",
				template.W, template.H)
		}
		l.part = part
		distances := distancesFrom(l.mask, template.W, template.H)
		onPart = func(p inspection.Point, limit float64) bool { return distances.to(p) <= limit }
		l.backdrop.Keep = distances.fade(ref.MaskMarginPx)
	}
	l.backdrop.RGB = surroundings(template, l.backdrop.Keep)
	if ref.Align == inspection.AlignSilhouette {
		return l, l.learnSilhouette(template)
	}
	var err error
	l.finder = edgeFinder{l}
	levels := templatePyramid(template)
	if l.shape, err = newShape(levels, patterns, onPart); err != nil {
		return nil, err
	}
	l.round = ref.Symmetry == inspection.Round
	l.body = newBody(template, l.mask, l.shape)
	if len(l.mask) == 0 {
		onPart = l.body.near
	}
	all := []inspection.Area{inspection.BoxArea(inspection.BoxOf(l.bounds))}
	if l.gauge, err = newShape(levels, all, onPart); err != nil {
		l.gauge = new(*l.shape)
	}
	l.gauge.round = l.round
	l.gauge.stretches = stretchesOf(&l.body, l.gauge.hull.Polygon)
	l.ends = l.findEnds(levels)
	return l, nil
}

// findItself tests the locator by searching for the part in its own template. If that fails, it retries with less
// downscaling, because downscaling can erase thin, repeated lines.
func (l *Locator) findItself(template vision.Raster) error {
	s := new(scratch)
	// l.window is where to search in a camera frame, but the part may lie elsewhere in the template. Point the window
	// at l.part until this function returns.
	if window := l.window; len(window) > 0 {
		l.window = []inspection.Area{inspection.BoxArea(l.part)}
		defer func() { l.window = window }()
	}
	for {
		m, err := l.choose(l.search(s, template), l.bounds.Size())
		switch {
		case errors.Is(err, errAmbiguous):
			return fmt.Errorf("%w: add a pattern on a feature that tells them apart, narrow max_angle_deg or "+
				"max_shift_px, or state the part's symmetry", err)
		case err == nil && distance(m.at, l.pivot)+l.radius*turnBetween(m.angle, 0) < samePose*vision.ScaleOf(l.top):
			l.scenery = l.beltAround(s.frame, m).objectCells().Dilate(1)
			return nil
		case l.chooseVoters(l.top-1) != nil:
			return errors.New("its patterns do not find the part in it: put them on an outline, a hole or a print")
		}
	}
}

// areasOf returns the areas that apply to a template.
func areasOf(areas []inspection.Area, key string) []inspection.Area {
	return slices.DeleteFunc(slices.Clone(areas), func(a inspection.Area) bool {
		return a.Template != "" && a.Template != key
	})
}

func boundsOf(areas []inspection.Area) inspection.Box {
	var all inspection.Area
	for _, a := range areas {
		all.Polygon = append(all.Polygon, a.Polygon...)
	}
	return all.Bounds()
}

// Bounds returns the template's bounds in pixels.
func (l *Locator) Bounds() image.Rectangle { return l.bounds }

// Locate returns the pose of the part in a frame, which must have been decoded at full scale. The error wraps
// either inspection.ErrNotLocated, or ErrLength, which comes with a valid pose. Its text explains the cause to an
// operator, and inspection.GuardOf returns the code of the guard; guards.go lists them.
func (l *Locator) Locate(frame *imaging.Image) (inspection.Pose, error) {
	pose, _, err := l.LocateForeground(frame)
	return pose, err
}

// LocateForeground is like Locate, but also returns the argument for CutForModel. The Foreground is nil unless the pose
// is valid and the recipe has paint_background.
func (l *Locator) LocateForeground(frame *imaging.Image) (_ inspection.Pose, foreground *Foreground, _ error) {
	s, _ := l.scratch.Get().(*scratch)
	defer l.scratch.Put(s)
	// s goes back into a sync.Pool, so it must not keep a pointer to the frame's pixels.
	defer func() { s.frame[0] = vision.Raster{} }()
	part, err := l.finder.locate(s, rasterOf(frame))
	if err == nil {
		err = firstRefusal(identityGuards, part)
	}
	if err != nil {
		return inspection.Pose{}, nil, fmt.Errorf("%w: %w", inspection.ErrNotLocated, err)
	}
	if l.spec.PaintBackground && part.silhouette != nil {
		foreground = newForeground(part)
	}
	return part.pose, foreground, firstRefusal(shapeGuards, part)
}

// edgeFinder is the finder for inspection.AlignRigid.
type edgeFinder struct{ *Locator }

func (l edgeFinder) locate(s *scratch, frame vision.Raster) (*sighting, error) {
	matches, err := l.searchAtAnyContrast(s, frame)
	if err != nil {
		return nil, err
	}
	m, err := l.choose(matches, frame.Bounds().Max)
	if err != nil {
		return nil, err
	}
	m = l.polish(s.frame, m)
	part := &sighting{Locator: l.Locator, frame: s.frame, match: m, pose: l.pose(m), belt: l.beltAround(s.frame, m)}
	part.onPart = func(p inspection.Point) bool { return l.fence.zoneAt(part.pose.ToTemplate(p)) == zonePart }
	if l.ends.length > 0 {
		const swing = 2 // A soft limb swings sideways further than it stretches.
		part.endCheck = l.newEndCheck(s.frame, m)
		part.slack = swing * part.endCheck.slack * vision.ScaleOf(l.ends.level)
	}
	return part, nil
}

// Limits of a search.
const (
	// maxInRange and maxOthers bound the search time by limiting how many candidate matches are refined. maxInRange
	// applies to candidates with an allowed position and angle, and maxOthers to the rest. The limits are separate so
	// that invalid candidates cannot crowd out valid ones.
	maxInRange, maxOthers = 48, 16
	// coarseShare is the fraction of the recipe's min_score that a match needs in the coarse search. That search uses
	// downscaled images, so its matches are less precise and score lower.
	coarseShare = 0.65
	// A match is dropped if it overlaps the best match and scores more than `hopeless` below it.
	hopeless = 0.35
)

// search returns the candidate matches in a frame, best first. It includes matches with a position or angle that the
// recipe does not allow. The frame's image pyramid is left in s.frame.
func (l *Locator) search(s *scratch, frame vision.Raster) []match {
	coarsest := max(l.coarsest(), l.gauge.coarsest(), l.body.level)
	s.frame = s.frame.Build(frame, coarsest)
	if r := s.frame[coarsest]; r.W < 2 || r.H < 2 {
		return nil
	}
	floor := coarseShare * l.spec.MinScore
	size := image.Pt(frame.W, frame.H)
	var inRange, others []match
	for _, m := range s.ballot.run(l.shape, &s.frame[l.top], floor) {
		if l.excess(m, size) <= samePose*vision.ScaleOf(l.top) {
			inRange = append(inRange, m)
		} else {
			others = append(others, m)
		}
	}
	matches := append(l.distinct(inRange, l.top, maxInRange), l.distinct(others, l.top, maxOthers)...)
	for level := l.top; level >= min(l.decisive, l.top); level-- {
		matches = l.promising(matches, floor)
		for i, m := range matches {
			matches[i] = l.refine(s.frame, m, level)
		}
		matches = l.distinct(matches, level, len(matches))
	}
	for i, m := range matches {
		matches[i].score = l.score(s.frame, m)
	}
	slices.SortStableFunc(matches, byScore)
	return matches
}

// promising returns the matches that are still worth refining. It drops those that score below `floor`, and those that
// score far below the best match and lie on the same part. A weak match elsewhere is kept, because it may be a second
// part.
func (l *Locator) promising(matches []match, floor float64) []match {
	if len(matches) == 0 {
		return nil
	}
	best := slices.MinFunc(matches, byScore)
	return slices.DeleteFunc(matches, func(m match) bool {
		return m.score < floor || m.score < best.score-hopeless && l.samePart(best, m)
	})
}

// polish makes the position and angle of a match precise, by refitting it at increasing resolutions up to full size.
// The score is not changed.
func (l *Locator) polish(frame vision.Pyramid, m match) match {
	score := m.score
	for level := min(l.decisive, l.top) - 1; level >= 0; level-- {
		m = l.refine(frame, m, level)
	}
	m, _ = l.step(&frame[0], m, 0)
	m.score = score
	return m
}

// Cut copies an area of the part from frame into dst, rotated upright. The area is in template coordinates, and pose
// must come from Locate. Pixels outside the recipe's mask and its margin get the template's background colour.
//
// The result has the frame's resolution and channels. A point c in dst corresponds to pose.ToFrame(c + area.Min) in the
// frame. The error wraps inspection.ErrNotLocated if some of the inspected area lies outside the frame.
// A silhouette is known to lie within the frame, so the rest of its crop gets the background colour instead.
func (l *Locator) Cut(dst, frame *imaging.Image, pose inspection.Pose, area image.Rectangle) error {
	return l.CutForModel(dst, frame, pose, area, nil, 1)
}

// CutForModel is like Cut, but shrinks the crop by `binning`, which comes from imaging.Spec.Binning. If the foreground
// is not nil, all pixels outside it or beyond the frame get the colour of this frame's background.
func (l *Locator) CutForModel(
	dst, frame *imaging.Image, pose inspection.Pose, area image.Rectangle, foreground *Foreground, binning int,
) error {
	size := image.Pt(frame.Width(), frame.Height())
	if l.blob == nil && len(l.mask) == 0 && !inFrame(inspection.BoxArea(inspection.BoxOf(area)), pose.ToFrame, size) {
		return inspection.GuardErrorf(inspection.GuardAreaOutside,
			"%w: the area %v of template %q lies partly outside the frame: move the part or the "+
				"camera; if that is only background, give the recipe a mask", inspection.ErrNotLocated, area, l.key)
	}
	if foreground == nil {
		return dst.WarpBinned(frame, area, pose, l.backdrop, binning)
	}
	backdrop := l.backdrop
	for k, v := range foreground.ground {
		backdrop.RGB[k] = uint8(v)
	}
	if err := dst.WarpBinned(frame, area, pose, backdrop, binning); err != nil {
		return err
	}
	foreground.paint(rasterOf(dst), pose, area)
	return nil
}

// IsBesideSilhouette reports whether an area of the template contains nothing of the part's silhouette.
func (l *Locator) IsBesideSilhouette(area image.Rectangle) bool {
	return l.blob != nil && !slices.ContainsFunc(l.blob.own.cells, func(r vision.Run) bool {
		return scaled(image.Rect(r.X1, r.Y, r.X2, r.Y+1), 1<<l.blob.own.level).Overlaps(area)
	})
}

// Masked returns the template with its background blanked out, just as Cut does for a frame. Models that compare a crop
// with the template need this, so that the backgrounds match. It fails if the template cannot be decoded.
func (l *Locator) Masked(w *imaging.Worker, t inspection.Template) (inspection.Template, error) {
	if len(l.mask) == 0 {
		return t, nil
	}
	decoded := imaging.NewImage()
	defer decoded.Close()
	masked := imaging.NewImage()
	defer masked.Close()
	err := w.Decode(inspection.Image{Format: t.Format, Data: inspection.NewBuffer(nil, t.Data)}, imaging.RGB, decoded)
	if err == nil {
		err = l.Cut(masked, decoded, inspection.Pose{}, l.bounds)
	}
	if err != nil {
		return t, err
	}
	t.Format = inspection.FormatPNG
	t.Data, err = uncompressedPNG(rasterOf(masked))
	return t, err
}

// inFrame reports whether an area of the template lies within the frame at the given pose, allowing for rounding.
func inFrame(a inspection.Area, toFrame func(inspection.Point) inspection.Point, frame image.Point) bool {
	const slack = 1 // tolerance for rounding, in pixels
	return !slices.ContainsFunc(a.Polygon, func(p inspection.Point) bool {
		p = toFrame(p)
		return !(p.X >= -slack && p.Y >= -slack && p.X <= float64(frame.X)+slack && p.Y <= float64(frame.Y)+slack)
	})
}

func rasterOf(p *imaging.Image) vision.Raster {
	return vision.Raster{Pix: p.Bytes(), W: p.Width(), H: p.Height(), Channels: p.Channels(), RGB: p.IsRGB()}
}
