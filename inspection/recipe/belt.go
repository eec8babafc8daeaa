package recipe

import (
	"fmt"
	"image"
	"math"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// beltKeys declares the keys of "belt".
type beltKeys struct {
	// The taught or imported detector that finds the parts, as `name` or `name@version`. Required.
	Model string `yaml:"model"`
	// The detector's classes that are parts. Default: every class.
	Classes []string `yaml:"classes"`
	// The size of the camera's frames. Values: `[width, height]` in px. Required.
	FramePx []int `yaml:"frame_px"`
	// The area in which parts are followed, `[left, top, right, bottom]`. Values: px of the camera's frame. Default: the
	// whole frame.
	Box []float64 `yaml:"box"`
	// The way in which the parts move through the frame. Values: `right`, `left`, `down`, `up`. Required.
	Direction string `yaml:"direction"`
	// Where a part is judged, once its centre has passed. Values: x in px of the camera's frame, or y if the parts move
	// up or down. Default: the middle of `box`.
	LinePx float64 `yaml:"line_px"`
	// The belt's highest speed. It decides how many frames are searched for parts. Values: px per second. Required.
	MaxSpeedPx float64 `yaml:"max_speed_px"`
	// The size of a usual part's box. Values: `[width, height]` in px. Required.
	PartPx []int `yaml:"part_px"`
	// The size of the window that is cut out around each part, which is the image that the recipe's checks see. A part
	// that does not fit gets REVIEW. Values: `[width, height]` in px. Required.
	WindowPx []int `yaml:"window_px"`
	// The size to which `box` is shrunk for the detector. Values: `[width, height]` in px. Default: the size of `box`,
	// shrunk to at most 640 px.
	SmallFramePx []int `yaml:"small_frame_px"`
	// The limits of the shrunken box, which an empty belt must pass. While a frame is outside them, the belt counts as
	// unobserved. Default: no limits.
	Image beltImageKeys `yaml:"image"`
}

// beltImageKeys declares the keys of "belt.image".
type beltImageKeys struct {
	// Minimum mean brightness. Values: grey value, 0 to 255. Default: no limit.
	MinMean float64 `yaml:"min_mean"`
	// Maximum mean brightness. Values: grey value, 0 to 255. Default: no limit.
	MaxMean float64 `yaml:"max_mean"`
	// Minimum standard deviation of the grey image. Values: grey values, 0 to 255. Default: no limit.
	MinContrast float64 `yaml:"min_contrast"`
	// Minimum variance of the Laplacian of the grey image. Values: grey values squared. Default: no limit.
	MinSharpness float64 `yaml:"min_sharpness"`
	// Keeps an empty belt from being called blurred. In an image with less contrast than this, `min_sharpness` falls with
	// the square of the contrast. Values: grey values, 0 to 255. Default: `min_sharpness` holds for every image.
	MinSharpnessFromContrast float64 `yaml:"min_sharpness_from_contrast"`
	// Maximum variance of the Laplacian. It refuses an image of noise. Values: grey values squared. Default: no limit.
	MaxSharpness float64 `yaml:"max_sharpness"`
	// The factor by which the image is shrunk once more before it is measured. Values: 1 to 8. Default: the scale at
	// which the image is decoded.
	SharpnessScale int `yaml:"sharpness_scale"`
}

const (
	maxSmallSide = 640
	minBeltSide  = 8
	maxBeltSide  = 1 << 14
	maxBeltSpeed = 1e6
)

// belt parses the key "belt". The views and the image's size must have been read.
func (d *recipeParser) belt() {
	if !d.root.has("belt") {
		return
	}
	o := d.object(d.root.at("belt"), "belt", keysOf[beltKeys]()...)
	b := &inspection.Belt{
		Detector:   d.model(o),
		Classes:    Settings{d, o}.Texts("classes", "list the detector's classes that are parts, or remove the key"),
		FrameSize:  d.beltSize(o, "frame_px"),
		PartSize:   d.beltSize(o, "part_px"),
		WindowSize: d.beltSize(o, "window_px"),
	}
	d.recipe.Belt = b
	if o.require("direction", "write right, left, down or up") {
		b.Direction = inspection.BeltDirection(o.choice("direction", "right", "left", "down", "up"))
	}
	if o.require("max_speed_px", "state the belt's highest speed in px per second") {
		b.MaxSpeed = o.number("max_speed_px", 1, maxBeltSpeed, 0)
	}
	if o.has("image") {
		b.Image = d.imageNumbers(d.object(o.at("image"), o.name("image"), keysOf[beltImageKeys]()...))
	}
	if len(d.recipe.Views) > 1 {
		d.fail(d.root.at("views"), "views", "make a product for each camera, or remove belt",
			"a belt has one camera, because nothing tells which windows of several cameras show the same part")
	}
	if d.root.flag("eject_only") {
		d.fail(d.root.at("eject_only"), "eject_only", "remove it, so that a person sees the parts that fail",
			"a belt drives no ejector, because a video does not tell when a part reaches one")
	}
	if len(d.errs) == 0 {
		d.beltGeometry(o, b)
	}
}

func (d *recipeParser) beltSize(o object, key string) (s inspection.Size) {
	if o.require(key, "write [width, height] in pixels") {
		s.Width, s.Height = d.sides(o.at(key), o.name(key), 1, maxBeltSide)
	}
	return s
}

// beltGeometry reads the keys whose defaults and limits depend on the size of the frame.
func (d *recipeParser) beltGeometry(o object, b *inspection.Belt) {
	frame := image.Rect(0, 0, b.FrameSize.Width, b.FrameSize.Height)
	b.Box = frame
	if o.has("box") {
		corners := d.boxCorners(o.at("box"), o.name("box"))
		if corners == nil {
			return
		}
		b.Box = inspection.Region{Polygon: corners}.Rect()
	}
	if !b.Box.In(frame) || min(b.Box.Dx(), b.Box.Dy()) < minBeltSide {
		d.fail(o.at("box"), o.name("box"), fmt.Sprintf("draw it inside, with sides of at least %d px", minBeltSide),
			"it is tiny, or reaches beyond the frame of %s", b.FrameSize)
		return
	}
	from, to := float64(b.Box.Min.X), float64(b.Box.Max.X)
	if b.Direction.IsVertical() {
		from, to = float64(b.Box.Min.Y), float64(b.Box.Max.Y)
	}
	b.Line = o.number("line_px", from+1, to-1, (from+to)/2)
	b.SmallSize = ShrunkSize(b.Box, maxSmallSide/float64(max(b.Box.Dx(), b.Box.Dy())))
	if o.has("small_frame_px") {
		b.SmallSize = d.beltSize(o, "small_frame_px")
	}
	if b.SmallSize.Width > b.Box.Dx() || b.SmallSize.Height > b.Box.Dy() {
		d.fail(o.at("small_frame_px"), o.name("small_frame_px"), "make it smaller", "it is larger than the box")
	}
	d.checkWindow(o, b)
}

func (d *recipeParser) checkWindow(o object, b *inspection.Belt) {
	const key = "window_px"
	w := b.WindowSize
	switch {
	case w.Width > b.FrameSize.Width || w.Height > b.FrameSize.Height:
		d.fail(o.at(key), o.name(key), "make it smaller", "it is larger than the frame of %s", b.FrameSize)
	case w.Width < b.PartSize.Width || w.Height < b.PartSize.Height:
		d.fail(o.at(key), o.name(key), "make it larger", "a part of %s does not fit into it", b.PartSize)
	}
	for _, size := range d.recipe.Image.Size {
		if size != (inspection.Size{}) && size != w {
			d.fail(o.at(key), o.name(key), "give both the same size, and teach the checks again on such windows",
				"the checks see windows of %s, but image.size is %s", w, size)
		}
	}
}

// ShrunkSize returns the size of a box that is scaled by the given factor, but never enlarged.
func ShrunkSize(box image.Rectangle, factor float64) inspection.Size {
	side := func(px int) int { return max(int(math.Round(float64(px)*min(factor, 1))), 1) }
	return inspection.Size{Width: side(box.Dx()), Height: side(box.Dy())}
}

// BeltYAML formats a belt as the section "belt" of a recipe.
func BeltYAML(b *inspection.Belt) string {
	var text strings.Builder
	line := func(comment, format string, args ...any) {
		fmt.Fprintf(&text, "%-30s # %s\n", fmt.Sprintf(format, args...), comment)
	}
	size := func(key string, s inspection.Size, comment string) {
		line(comment, "  %s: [%d, %d]", key, s.Width, s.Height)
	}
	line("each part that passes the line gets one record", "belt:")
	line("finds the parts", "  model: %q", b.Detector)
	if len(b.Classes) > 0 {
		quoted := make([]string, len(b.Classes))
		for i, class := range b.Classes {
			quoted[i] = strconv.Quote(class)
		}
		line("the classes that are parts", "  classes: [%s]", strings.Join(quoted, ", "))
	}
	size("frame_px", b.FrameSize, "the camera's frames")
	line("parts are followed here", "  box: [%d, %d, %d, %d]", b.Box.Min.X, b.Box.Min.Y, b.Box.Max.X, b.Box.Max.Y)
	line("the way in which the parts move", "  direction: %s", b.Direction)
	line("a part is judged once its centre has passed", "  line_px: %g", b.Line)
	line("per second", "  max_speed_px: %g", b.MaxSpeed)
	size("part_px", b.PartSize, "a usual part")
	size("window_px", b.WindowSize, "what the checks see of each part")
	size("small_frame_px", b.SmallSize, "what the detector sees of the box")
	if limits := b.Image.Numbers(); len(limits) > 0 {
		line("outside these limits, the belt is unobserved", "  image:")
		for _, limit := range limits {
			fmt.Fprintf(&text, "    %s\n", limit)
		}
	}
	return text.String()
}

// SetBelt returns a recipe's YAML with the given section from BeltYAML, which replaces any earlier belt. The error is of
// type Errors if the result is no valid recipe.
func SetBelt(text []byte, section string) ([]byte, error) {
	body, _ := inspection.DecodeText(text)
	lines := strings.SplitAfter(strings.TrimRight(string(body), "\r\n")+"\n", "\n")
	from, to := len(lines), len(lines)
	if key, value := child((&reader{}).document(body), "belt"); key != nil {
		from, to = key.Line-1, lastLine(value)
		for to < len(lines) && strings.IndexAny(lines[to], " }") == 0 {
			to++
		}
	}
	edited := []byte(strings.Join(lines[:from], "") + section + strings.Join(lines[to:], ""))
	if errs := read("the recipe", edited).errs; len(errs) > 0 {
		return nil, errs
	}
	return edited, nil
}

// lastLine returns the line in which the last value below n begins.
func lastLine(n *yaml.Node) int {
	if len(n.Content) == 0 {
		return n.Line
	}
	return lastLine(n.Content[len(n.Content)-1])
}
