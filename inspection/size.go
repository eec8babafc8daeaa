package inspection

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Size is a picture's, in pixels. In a recipe the zero value stands for any size.
type Size struct{ Width, Height int }

// String writes the size as people do, with its unit.
func (s Size) String() string { return fmt.Sprintf("%d x %d px", s.Width, s.Height) }

// SizeOf returns the size that pictures of a view must have, and false where the recipe states none.
func (r *Recipe) SizeOf(view string) (Size, bool) {
	if s, ok := r.Image.Size[view]; ok {
		return s, true
	}
	s, ok := r.Image.Size["*"]
	return s, ok
}

// InPixels names the keys by which the recipe says something that holds for one size of pictures of a view alone. A
// limit on the shift is not among them: it comes with templates, which have a size.
func (r *Recipe) InPixels(view string) []string {
	var said []string
	add := func(is bool, key string) {
		if is {
			said = append(said, key)
		}
	}
	add(slices.ContainsFunc(r.Regions, func(g Region) bool { return g.applies(view) }), "regions")
	add(r.Scale(view) > 0, "px_per_mm")
	add(slices.ContainsFunc(slices.Collect(maps.Values(r.Classes)), func(c ClassRule) bool { return c.MinSizePx > 0 && !c.Ignore }), "min_size_px")
	add(r.Tiling != Tiling{}, "tiling")
	add(r.Image.MinSharpness != nil, "min_sharpness") // binning makes a blurred picture sharp
	return said
}

// Unsized returns the views for which the recipe says something in pixels and not for which size of picture; "" stands
// for frames without a view. A recipe with templates has none: its pictures have their size.
func (r *Recipe) Unsized() []string {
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
		return stated || len(r.InPixels(view)) == 0
	})
}

var plainKey = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]*$`)

// WriteSize says what to write into the recipe's YAML so that it states these sizes by view.
func (r *Recipe) WriteSize(sizes map[string]Size) string {
	l := r.Image
	if l.Size == nil && l.MinMean == nil && l.MaxMean == nil && l.MinContrast == nil && l.MinSharpness == nil && !l.RefuseRepeated {
		return "write image: {" + sizeLine(sizes) + "}"
	}
	return "write " + sizeLine(sizes) + " into its image"
}

// sizeLine returns the line of image.size for sizes by view.
func sizeLine(sizes map[string]Size) string {
	if s, ok := sizes[""]; ok { // frames without a view have no key of their own: theirs is "*"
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

// lookAtSize refuses a picture of another size than the recipe is for, and one where nobody said which size that is. It
// reports whether defects may be called in it: where the size is unknown they are, for that can fail a part and pass
// none.
func (c *court) lookAtSize(o Observation) bool {
	if o.Facts == nil { // which is refused already
		return true
	}
	has := Size{o.Facts.Width, o.Facts.Height}
	want, stated := c.recipe.SizeOf(o.View)
	said := c.recipe.InPixels(o.View)
	if stated && (want == Size{} || want == has) || !stated && (len(said) == 0 || o.Compared) {
		return true
	}
	line := maps.Clone(c.recipe.Image.Size)
	if line == nil {
		line = map[string]Size{}
	}
	line[o.View] = has
	if stated {
		c.refuse(ReasonImageLimits, "the picture is %v, the recipe is for %v: set the camera back to that size (binning, region); or measure anew what the recipe says in pixels, and %s",
			has, want, c.recipe.WriteSize(line))
		return false
	}
	c.refuse(ReasonImageLimits, "the picture is %v, and the recipe does not say for which size its %s hold: if they were measured on such pictures, %s",
		has, strings.Join(said, ", "), c.recipe.WriteSize(line))
	return true
}
