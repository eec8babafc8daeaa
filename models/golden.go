package models

import (
	"bytes"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// Golden is a model's self-test: a set of images with expected results. A version that does not reproduce them on this
// device is not loaded.
type Golden struct {
	// Detections with a lower score are not compared. Values: score, from the default to below 1. Default:
	// `output.score_floor` plus `golden.tolerance.score`.
	ReportAt float64 `yaml:"report_at"`
	// Allowed deviation from the expected result.
	Tolerance Tolerance `yaml:"tolerance"`
	// The images. Values: 1 to 16. Required.
	Images []GoldenImage `yaml:"images"`
}

// Tolerance is the allowed difference between a result and the expected result.
type Tolerance struct {
	// How far a detection's score may be above or below the expected score. Values: above 0, below 0.5. Default: 0.02.
	Score float64 `yaml:"score"`
	// How far each side of a box may be from its expected position. Values: px of the image, above 0. Default: 2.
	BoxPx float64 `yaml:"box_px"`
	// Minimum overlap of a mask with the expected one. Values: above 0, at most 1. Default: 0.9.
	MaskIoU float64 `yaml:"mask_iou"`
	// The largest allowed mean difference between an anomaly map and the expected map. Values: score, above 0. Default:
	// 0.02.
	Heatmap float64 `yaml:"heatmap"`
}

// GoldenImage is a test image, with all detections (candidates) that the model must find in it.
type GoldenImage struct {
	// A PNG or JPEG file of at most 8 MiB, in the folder of `model.onnx` or a direct subfolder. Values: path. Required.
	Image string `yaml:"image"`
	// The path of the template, which is an image of a good part. Required if the model compares images with a
	// template.
	Reference string `yaml:"reference"`
	// All detections that score at least `report_at`. Write `[]` if there are none. Required.
	Expect []GoldenCandidate `yaml:"expect"`
	// The expected anomaly map. Default: not compared.
	Heatmap GoldenHeatmap `yaml:"heatmap"`
}

// GoldenCandidate is a detection that the model must reproduce.
type GoldenCandidate struct {
	// The expected class, which must be one of `labels`. Required.
	Class string `yaml:"class"`
	// The expected score. Values: score, from `report_at` to 1. Required.
	Score float64 `yaml:"score"`
	// The expected box in the image. Values: x1, y1, x2, y2 in px. Required.
	Box []float64 `yaml:"box"`
	// The expected mask, in COCO's compressed run-length encoding. Default: not compared.
	Mask string `yaml:"mask"`
}

// GoldenHeatmap is an expected anomaly map, stored as a greyscale image. A pixel value g stands for the score low +
// g/255*(high-low).
type GoldenHeatmap struct {
	// An 8-bit grey PNG of the map's size. Values: path. Required.
	File string `yaml:"file"`
	// The score that black represents. Values: score. Default: 0.
	Low float64 `yaml:"low"`
	// The score that white represents. Values: score, above `low`. Required.
	High float64 `yaml:"high"`
}

// These limits keep a model's self-test (its golden set) small, because the test runs every time the model is loaded.
const (
	MaxGoldenImages = 16
	// MaxGoldenFileBytes is the maximum size of one self-test image file.
	MaxGoldenFileBytes = 8 << 20
)

// Files returns the relative paths of all files of the model version, without duplicates. They are the graph and its
// variants, the manifest, the self-test images and the training images.
func (m Manifest) Files() []string {
	names := []string{GraphFile, ManifestFile}
	for _, v := range m.Variants {
		if !slices.Contains(names, v.File) {
			names = append(names, v.File)
		}
	}
	names = append(names, m.goldenFiles()...)
	for _, im := range m.Training.Images {
		if !slices.Contains(names, im.File) {
			names = append(names, im.File)
		}
	}
	if clip := m.Training.BeltClip; clip != "" && !slices.Contains(names, clip) {
		names = append(names, clip)
	}
	return names
}

// goldenFiles returns the paths of the files in the golden sets of the version and its variants, without duplicates.
func (m Manifest) goldenFiles() (names []string) {
	images := m.Golden.Images
	for _, v := range m.Variants {
		images = slices.Concat(images, v.Golden.Images)
	}
	for _, p := range images {
		for _, name := range []string{p.Image, p.Reference, p.Heatmap.File} {
			if name != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// validateGolden validates the set g, which is the version's or a variant's, and applies its defaults.
func (d *manifestParser) validateGolden(field string, m *Manifest, g *Golden) {
	if !d.isSet(field) {
		return
	}
	d.validateTolerance(field+".tolerance", &g.Tolerance)
	least := m.Output.ScoreFloor + g.Tolerance.Score
	switch {
	case !d.isSet(field + ".report_at"):
		g.ReportAt = least
	case !(g.ReportAt >= least && g.ReportAt < 1):
		d.errorf(
			field+".report_at",
			"%v: want at least %v (output.score_floor and the score's tolerance together), "+
				"so that every expected detection is decoded, and less than 1",
			g.ReportAt,
			least,
		)
	}
	if n := len(g.Images); n < 1 || n > MaxGoldenImages {
		d.errorf(field+".images", "%d images: list 1 to %d, or leave golden out", n, MaxGoldenImages)
	}
	for i := range g.Images {
		d.validateGoldenImage(fmt.Sprintf("%s.images[%d]", field, i), m, g.ReportAt, g.Images[i])
	}
}

func (d *manifestParser) validateTolerance(section string, t *Tolerance) {
	for _, v := range []struct {
		field    string
		value    *float64
		fallback float64
		ok       func(float64) bool
		want     string
	}{
		{"score", &t.Score, 0.02, func(v float64) bool {
			return v > 0 && v < 0.5
		}, "above 0 and below 0.5"},
		{"box_px", &t.BoxPx, 2, func(v float64) bool {
			return v > 0 && finite(v)
		}, "above 0"},
		{"mask_iou", &t.MaskIoU, 0.9, func(v float64) bool {
			return v > 0 && v <= 1
		}, "above 0, at most 1"},
		{"heatmap", &t.Heatmap, 0.02, func(v float64) bool {
			return v > 0 && finite(v)
		}, "above 0"},
	} {
		field := section + "." + v.field
		if !d.isSet(field) {
			*v.value = v.fallback
		}
		if !v.ok(*v.value) {
			d.errorf(field, "%v: want a number %s", *v.value, v.want)
		}
	}
}

func (d *manifestParser) validateGoldenImage(field string, m *Manifest, reportAt float64, p GoldenImage) {
	d.validateGoldenFile(field+".image", p.Image, ".png", ".jpg", ".jpeg")
	switch {
	case slices.ContainsFunc(m.Inputs, Input.NeedsReference):
		d.validateGoldenFile(field+".reference", p.Reference, ".png", ".jpg", ".jpeg")
	case d.isSet(field + ".reference"):
		d.errorf(field+".reference", "has no effect: no input of the model is filled from a reference: remove it")
	}
	if !d.isSet(field + ".expect") {
		d.errorf(field+".expect", "required: list what the model finds, or write [] where it finds nothing")
	}
	for i, c := range p.Expect {
		d.validateGoldenCandidate(fmt.Sprintf("%s.expect[%d]", field, i), m, reportAt, c)
	}
	if h := p.Heatmap; d.isSet(field + ".heatmap") {
		d.validateGoldenFile(field+".heatmap.file", h.File, ".png")
		if !(h.High > h.Low) || !finite(h.High) || !finite(h.Low) {
			d.errorf(field+".heatmap.high", "%v: want a score above low, %v", h.High, h.Low)
		}
	}
}

func (d *manifestParser) validateGoldenCandidate(field string, m *Manifest, reportAt float64, c GoldenCandidate) {
	if !slices.Contains(m.Labels, c.Class) {
		d.errorf(field+".class", "%.40q: want one of labels", c.Class)
	}
	if !(c.Score >= reportAt && c.Score <= 1) {
		d.errorf(field+".score", "%v: want a score from golden.report_at, %v, to 1", c.Score, reportAt)
	}
	notFinite := func(v float64) bool { return !finite(v) }
	if len(c.Box) != 4 || slices.ContainsFunc(c.Box, notFinite) || c.Box[0] >= c.Box[2] || c.Box[1] >= c.Box[3] {
		d.errorf(field+".box", "%v: want [x1, y1, x2, y2] with x1 < x2 and y1 < y2, px of the image", c.Box)
	}
}

// validateGoldenFile validates the path of an image in the model's self-test.
func (d *manifestParser) validateGoldenFile(field, name string, extensions ...string) {
	switch {
	case name == "":
		d.errorf(field, "required: name an image beside %s, such as golden/a%s", GraphFile, extensions[0])
	case !ValidFile(name):
		d.errorf(field, "%.80q: want a path within the version's folder, at most one folder deep, such as golden/a%s",
			name, extensions[0])
	case !slices.Contains(extensions, strings.ToLower(path.Ext(name))):
		d.errorf(field, "%.80q: want a name that ends in %s", name, strings.Join(extensions, ", "))
	}
}

// maxFileName is the maximum length in bytes of a path within a model version's folder.
const maxFileName = 200

// ValidFile reports whether name is a valid slash-separated path within a version's folder. It may be at most one
// folder deep, may contain only ASCII letters, digits, '_', '-' and '.', and no element may start with a dot.
func ValidFile(name string) bool {
	if !fs.ValidPath(name) || len(name) > maxFileName {
		return false
	}
	parts := strings.Split(name, "/")
	return len(parts) <= 2 && !slices.ContainsFunc(parts, func(part string) bool {
		return strings.HasPrefix(part, ".") || strings.ContainsFunc(part, func(r rune) bool {
			return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || strings.ContainsRune("_-.", r))
		})
	})
}

// Text returns g as YAML, for the "golden" section of a manifest.
func (g Golden) Text() string {
	var b strings.Builder
	t := g.Tolerance
	fmt.Fprintf(&b,
		"golden:\n  report_at: %v\n  tolerance: {score: %v, box_px: %v, mask_iou: %v, heatmap: %v}\n  images:\n",
		g.ReportAt, t.Score, t.BoxPx, t.MaskIoU, t.Heatmap)
	for _, p := range g.Images {
		fmt.Fprintf(&b, "    - image: %s\n", p.Image)
		if p.Reference != "" {
			fmt.Fprintf(&b, "      reference: %s\n", p.Reference)
		}
		if h := p.Heatmap; h.File != "" {
			fmt.Fprintf(&b, "      heatmap: {file: %s, low: %v, high: %v}\n", h.File, h.Low, h.High)
		}
		if len(p.Expect) == 0 {
			b.WriteString("      expect: []\n")
			continue
		}
		b.WriteString("      expect:\n")
		for _, c := range p.Expect {
			mask := ""
			if c.Mask != "" {
				mask = fmt.Sprintf(", mask: %s", quoted(c.Mask))
			}
			fmt.Fprintf(&b, "        - {class: %s, score: %v, box: [%v, %v, %v, %v]%s}\n",
				quoted(c.Class), c.Score, c.Box[0], c.Box[1], c.Box[2], c.Box[3], mask)
		}
	}
	return b.String()
}

// quoted returns s as a single-quoted YAML string.
func quoted(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// WithoutSections removes top-level sections, such as golden and variants, from a manifest's text. A section ends at
// the next line that is neither indented nor empty.
func WithoutSections(text []byte, sections ...string) []byte {
	var out []byte
	inside := false
	for line := range bytes.Lines(text) {
		if first := line[0]; first != ' ' && first != '\t' && first != '\r' && first != '\n' {
			key, _, _ := bytes.Cut(line, []byte(":"))
			inside = slices.Contains(sections, string(key))
		}
		if !inside {
			out = append(out, line...)
		}
	}
	return out
}
