package inspection

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Size is an image size in pixels. In a recipe the zero value means any size.
type Size struct {
	Width  int `json:"Width"`
	Height int `json:"Height"`
}

// String formats the size with its unit.
func (s Size) String() string { return fmt.Sprintf("%d x %d px", s.Width, s.Height) }

// SizeOf returns the required image size for a view. It returns false if the recipe does not specify one.
func (r *Recipe) SizeOf(view string) (Size, bool) {
	if s, ok := r.Image.Size[view]; ok {
		return s, true
	}
	s, ok := r.Image.Size["*"]
	return s, ok
}

// PixelSettings returns the recipe keys that would become wrong if the view's image size changed. It omits
// max_shift_px, which is used only with a template, because a template already enforces the image size.
func (r *Recipe) PixelSettings(view string) []string {
	var settings []string
	add := func(is bool, key string) {
		if is {
			settings = append(settings, key)
		}
	}
	add(slices.ContainsFunc(r.Regions, func(g Region) bool {
		return g.applies(view)
	}), "regions")
	add(r.Scale(view) > 0, "px_per_mm")
	add(
		slices.ContainsFunc(slices.Collect(maps.Values(r.Classes)),
			func(c ClassRule) bool { return c.MinSizePx > 0 && (!c.Ignore || c.Expect != nil) }),
		"min_size_px",
	)
	add(r.Tiling != Tiling{}, "tiling")
	add(r.Image.MinSharpness != nil, "min_sharpness") // sharpness depends on the resolution
	return settings
}

// UnsizedViews returns the views that have settings in pixels but no stated image size. The view "" stands for frames
// without a view. A recipe with templates has no such views, because the templates fix the size.
func (r *Recipe) UnsizedViews() []string {
	if _, all := r.Image.Size["*"]; all || len(r.Reference.Templates) > 0 {
		return nil
	}
	views := slices.Clone(r.Views)
	if len(views) == 0 {
		views = append(slices.Collect(maps.Keys(r.PxPerMM)), "")
		for _, g := range r.Regions {
			views = append(views, g.View)
		}
	}
	slices.Sort(views)
	return slices.DeleteFunc(slices.Compact(views), func(view string) bool {
		_, stated := r.SizeOf(view)
		return stated || len(r.PixelSettings(view)) == 0
	})
}

var plainKey = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]*$`)

// SizeHint tells the user what to write in the recipe's YAML to state the given image sizes. The map is keyed by view.
func (r *Recipe) SizeHint(sizes map[string]Size) string {
	l := r.Image
	anyQuality := l.MinMean == nil && l.MaxMean == nil && l.MinContrast == nil && l.MinSharpness == nil &&
		l.MaxSharpness == nil && l.Profile == nil
	if l.Size == nil && anyQuality && !l.RefuseRepeated && !l.AllowRepeated {
		return "write image: {" + sizeLine(sizes) + "}"
	}
	return "write " + sizeLine(sizes) + " into its image"
}

// sizeLine formats sizes, keyed by view, as the YAML line for image.size.
func sizeLine(sizes map[string]Size) string {
	if s, ok := sizes[""]; ok { // frames without a view are listed under "*"
		sizes = maps.Clone(sizes)
		sizes["*"] = s
		delete(sizes, "")
	}
	var rows []string
	all := map[string]bool{}
	for _, view := range slices.Sorted(maps.Keys(sizes)) {
		text := "any"
		if s := sizes[view]; s != (Size{}) {
			text = fmt.Sprintf("[%d, %d]", s.Width, s.Height)
		}
		all[text] = true
		if !plainKey.MatchString(view) {
			view = strconv.Quote(view)
		}
		rows = append(rows, view+": "+text)
	}
	if len(all) == 1 {
		return "size: " + slices.Collect(maps.Keys(all))[0]
	}
	return "size: {" + strings.Join(rows, ", ") + "}"
}

// checkSize keeps a frame from passing if its image has the wrong size, or if the recipe needs a size but states none.
//
// It reports whether the caller may still count defects. With a wrong size it may not. With an unstated size it may,
// because defects can only make the verdict stricter.
func (c *evaluation) checkSize(o Observation) bool {
	if o.Facts == nil { // The image was not measured. checkImageFacts has already recorded the problem.
		return true
	}
	actual := Size{o.Facts.Width, o.Facts.Height}
	want, stated := c.recipe.SizeOf(o.View)
	settings := c.recipe.PixelSettings(o.View)
	if stated && (want == Size{} || want == actual) || !stated && (len(settings) == 0 || o.Compared) {
		return true
	}
	line := maps.Clone(c.recipe.Image.Size)
	if line == nil {
		line = map[string]Size{}
	}
	line[o.View] = actual
	if stated {
		p := Problemf(
			CauseImageSize,
			"the image is %v, the recipe is for %v: set the camera back to that size (binning, region); "+
				"or update the recipe's pixel values, and %s",
			actual,
			want,
			c.recipe.SizeHint(line),
		)
		c.refuseFor(ReasonImageLimits, p.With("size", actual).With("expected", want))
		return false
	}
	p := Problemf(
		CauseSizeNotStated,
		"the image is %v, and the recipe does not say which image size its %s are for: "+
			"if they were measured on such images, %s",
		actual,
		strings.Join(settings, ", "),
		c.recipe.SizeHint(line),
	)
	c.refuseFor(ReasonImageLimits, p.With("size", actual))
	return true
}
