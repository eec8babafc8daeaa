package models

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// MaxTrainingImages is the maximum number of training images in one model version.
const MaxTrainingImages = 1500

// maxTurns limits Training.Turns, the number of rotations of each training image. Training time and memory grow in
// proportion to that number.
const maxTurns = 64

// ColourUse says whether a taught model compares the colours of patches. It is empty for a model that was taught from
// grey images.
type ColourUse string

// ColourCompared is the default for a new model. ColourIgnored records that the user has chosen "Ignore colour".
const (
	ColourCompared ColourUse = "compared"
	ColourIgnored  ColourUse = "ignored"
)

// Training records how Assay trained a model version: the images, the settings and the requesting user.
type Training struct {
	// The user who requested the training.
	By string `yaml:"by,omitempty"`
	// When the version was trained. Values: RFC 3339.
	At string `yaml:"at,omitempty"`
	// Areas of the frame that the model does not see. A recipe must exclude them. Values: boxes, px.
	Ignore []Corners `yaml:"ignore,omitempty,flow"`
	// The frame size to which the boxes in `ignore` refer. Values: `[width, height]`.
	FrameSize []int `yaml:"frame_size,omitempty,flow"`
	// The number of rotation angles at which each image of a good part is used for training. Values: 0 to 64. Default:
	// no rotated copies.
	Turns int `yaml:"turns,omitempty"`
	// The input size with which the model was asked to be taught. Teaching again uses the same value. Values: px.
	// Default: that of the grade, or the size of the largest region if that is smaller.
	Side int `yaml:"side,omitempty"`
	// Whether the graph compares colours. Teaching again gives the next version the same value.
	// Values: `compared`, `ignored`. Default: not compared.
	Colour ColourUse `yaml:"colour,omitempty"`
	// What the model saw around the part. A draft whose recipe shows the model another background cannot be
	// released. Values: `visible`, `masked`, `painted`. Required for a surface model that lists `images`.
	Background Background `yaml:"background,omitempty"`
	// The crops that the version has learned. A draft whose recipe gives the model a crop with another locating, or with
	// a side that differs by more than 10 %, cannot be released. Default: those of the recipe with which the version was
	// released.
	Crops []CropSpec `yaml:"crops,omitempty,flow"`
	// The number of bad parts that were detected in cross-validation, and that no model had selected.
	FoundHeldOut int `yaml:"found_held_out,omitempty"`
	// The results of cross-validation, at the score threshold that was used in training.
	HeldOut HeldOut `yaml:"held_out,omitempty,flow"`
	// The pairs of classes that a taught classifier could not tell apart in cross-validation.
	Confused [][]string `yaml:"confused,omitempty,flow"`
	// The good images that this version has learned although they are unlike the others, unless somebody accepted them
	// when the version was taught. The gate objects to such a version. Values: ids of the collection's images.
	Outliers []string `yaml:"outliers,omitempty,flow"`
	// The bad images that the active version found and this version missed in cross-validation, unless somebody
	// accepted that when the version was taught. The gate objects to such a version. Values: ids of the collection's
	// images.
	MissedHeldOut []string `yaml:"missed_held_out,omitempty,flow"`
	// A ZIP file with the marked frames and a short clip of the belt from which a detector was taught. The gate objects
	// to a draft that records fewer of the clip's parts. Values: path.
	BeltClip string `yaml:"belt_clip,omitempty"`
	// The training images. They are part of the version and its digest. Values: at most 1500.
	Images []TrainingImage `yaml:"images"`
}

// HeldOut contains the results of cross-validation, in which each part is scored by a model trained without that part.
// The counts are of physical parts, not images.
type HeldOut struct {
	// The number of bad parts tested. In a manifest, this counts only parts whose defects were discovered without a
	// model's help.
	BadParts int `yaml:"bad_parts,omitempty"`
	// The number of bad parts that the model detected.
	Found int `yaml:"found,omitempty"`
	// The number of good parts.
	GoodParts int `yaml:"good_parts,omitempty"`
	// The number of good parts in which the model wrongly reported a defect.
	FalseCalls int `yaml:"false_calls,omitempty"`
}

// TrainingImage is one image of a Training, at the size of the model's input.
type TrainingImage struct {
	// The image file, which is a PNG with the size of the model's input. A detector keeps a smaller copy.
	// Values: path. Required.
	File string `yaml:"file"`
	// The recorded frame from which the image was taken. Values: result id.
	Result inspection.ResultID `yaml:"result,omitempty"`
	// The region of the frame that the image shows. Default: the whole frame.
	Region string `yaml:"region,omitempty"`
	// The box of the object that the image shows, if the region stands for each object. Values: box, px of the frame.
	Object Corners `yaml:"object,omitempty,flow"`
	// The operators who reviewed the frame.
	Operators []string `yaml:"operators,omitempty,flow"`
	// The ids of the dispositions on this frame. They tell a decision that was withdrawn later from one that was lost
	// in a database restore.
	Dispositions []string `yaml:"dispositions,omitempty,flow"`
	// Hashes that identify the physical part, made from its serial number, run id and image. They keep other frames of
	// the same part from counting as unseen test data.
	Part []string `yaml:"part,omitempty,flow"`
	// The marked defects in the image. Values: boxes, px.
	Defects []Corners `yaml:"defects,omitempty,flow"`
	// Whether the part is bad. Any box in `defects` implies this.
	Bad bool `yaml:"bad,omitempty"`
	// The defect's class, or the class of a classifier's example. Default: unnamed.
	Class string `yaml:"class,omitempty"`
	// A taught classifier's answer for this image in cross-validation. Values: a label.
	HeldOutClass string `yaml:"held_out_class,omitempty"`
	// Whether this version passes the image although the part is bad.
	Missed bool `yaml:"missed,omitempty"`
	// Whether this bad part is a fair test of the model. That is so if no model helped to find it.
	Independent bool `yaml:"independent,omitempty"`
	// Whether this good image is a false call or a spot check, and not an ordinary good image. Such an image never
	// raises the threshold by itself.
	Added bool `yaml:"added,omitempty"`
	// The image's score in cross-validation. Values: 0 to 1. Default: unknown.
	HeldOutScore float64 `yaml:"held_out_score,omitempty"`
	// For a detector of parts, a hash of the boxes with which the image was taught. It shows whether they have changed.
	PartLabels string `yaml:"part_labels,omitempty"`
}

// Defective reports whether the image shows a bad part.
func (t TrainingImage) Defective() bool { return t.Bad || len(t.Defects) > 0 }

// ObjectBox returns Object as a box. It is zero unless the image shows one object of its frame.
func (t TrainingImage) ObjectBox() inspection.Box {
	if len(t.Object) != 4 {
		return inspection.Box{}
	}
	return Boxes([]Corners{t.Object})[0]
}

// Corners is a box in a manifest: x1, y1, x2, y2.
type Corners []float64

// Boxes converts Corners to boxes. Each must have four values, as in a valid manifest.
func Boxes(all []Corners) (out []inspection.Box) {
	for _, c := range all {
		out = append(out, inspection.Box{X1: c[0], Y1: c[1], X2: c[2], Y2: c[3]})
	}
	return out
}

// CornersOf is the inverse of Boxes.
func CornersOf(all []inspection.Box) (out []Corners) {
	for _, b := range all {
		out = append(out, Corners{b.X1, b.Y1, b.X2, b.Y2})
	}
	return out
}

// Frame returns FrameSize as an inspection.Size, or the zero Size if FrameSize is not set.
func (t Training) Frame() inspection.Size {
	if len(t.FrameSize) != 2 {
		return inspection.Size{}
	}
	return inspection.Size{Width: t.FrameSize[0], Height: t.FrameSize[1]}
}

// WithTraining returns the text of a manifest with t in place of its training section.
func WithTraining(manifest []byte, t Training) ([]byte, error) {
	var doc yaml.Node
	if err := doc.Encode(map[string]Training{"training": t}); err != nil {
		return nil, err
	}
	quotePlaceholders(&doc)
	out := bytes.NewBuffer(append(bytes.TrimRight(WithoutSections(manifest, "training"), "\n"), "\n\n"...))
	enc := yaml.NewEncoder(out)
	enc.SetIndent(2)
	err := errors.Join(enc.Encode(&doc), enc.Close())
	return out.Bytes(), err
}

// quotePlaceholders quotes each value in n that happens to equal Placeholder ("UNKNOWN"), such as an operator's name.
// Unquoted, ParseManifest would reject it as a value still to be filled in.
func quotePlaceholders(n *yaml.Node) {
	if n.Value == Placeholder {
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		quotePlaceholders(child)
	}
}

func (d *manifestParser) validateBoxes(field string, all []Corners) {
	for _, c := range all {
		if len(c) != 4 || !(c[0] < c[2] && c[1] < c[3]) {
			d.errorf(field, "%v: want [x1, y1, x2, y2] with x1 < x2 and y1 < y2", c)
		}
	}
}

func (d *manifestParser) validateTraining(t Training) {
	if clip := t.BeltClip; clip != "" && (!ValidFile(clip) || path.Ext(clip) != ".zip") {
		d.errorf("training.belt_clip", "%q: want a ZIP file within the version's folder", clip)
	}
	d.validateBoxes("training.ignore", t.Ignore)
	if f := t.Frame(); len(t.Ignore) > 0 && min(f.Width, f.Height) < 1 {
		d.errorf("training.frame_size", "%v: want [width, height] of the frames that ignore refers to", t.FrameSize)
	}
	if t.Turns < 0 || t.Turns > maxTurns {
		d.errorf("training.turns", "%d: want 0 to %d", t.Turns, maxTurns)
	}
	if t.Colour != "" && t.Colour != ColourCompared && t.Colour != ColourIgnored {
		d.errorf("training.colour", "%q: want %s or %s", t.Colour, ColourCompared, ColourIgnored)
	}
	if !slices.Contains([]Background{"", BackgroundVisible, BackgroundMasked, BackgroundPainted}, t.Background) {
		d.errorf("training.background", "%q: want visible, masked or painted", t.Background)
	}
	d.validateCrops(t.Crops)
	if h := t.HeldOut; min(h.Found, h.FalseCalls) < 0 || h.Found > h.BadParts || h.FalseCalls > h.GoodParts {
		d.errorf("training.held_out", "want found from 0 to bad_parts, and false_calls from 0 to good_parts")
	}
	d.validateTrainingImages(t.Images)
}

func (d *manifestParser) validateTrainingImages(images []TrainingImage) {
	if len(images) > MaxTrainingImages {
		d.errorf("training.images", "%d images: want at most %d", len(images), MaxTrainingImages)
	}
	for i, im := range images {
		field := fmt.Sprintf("training.images[%d]", i)
		if !ValidFile(im.File) || path.Ext(im.File) != ".png" {
			d.errorf(field+".file", "%q: want a PNG within the version's folder, such as good/0001.png", im.File)
		}
		d.validateBoxes(field+".defects", im.Defects)
		if !(im.HeldOutScore >= 0 && im.HeldOutScore <= 1) {
			d.errorf(field+".held_out_score", "%g: want 0 to 1", im.HeldOutScore)
		}
	}
}

// TrainingImages lists the images from which Assay trained this model version. The list is empty for a model that was
// trained elsewhere.
func (m *Model) TrainingImages() []TrainingImage {
	images := m.Manifest.Training.Images
	if len(images) == 0 { // Older manifests do not list the training images, so look for the files.
		// Glob fails only for a malformed pattern.
		found, _ := fs.Glob(m.root.FS, path.Join(m.dir, "good", "*.png"))
		for _, name := range found {
			images = append(images, TrainingImage{File: path.Join("good", path.Base(name))})
		}
	}
	return images
}

// TrainingFile reads a training image, given its path from TrainingImage.File.
func (m *Model) TrainingFile(name string) ([]byte, error) { return m.readFile(name) }

// Contents reads all of the version's files, including the training images, keyed by path. Like File, it verifies the
// digest.
func (m *Model) Contents() (map[string][]byte, error) {
	out, err := m.checkedFiles(m.Manifest.Files()...)
	if err != nil {
		return nil, err
	}
	for _, im := range m.TrainingImages() {
		if out[im.File] == nil {
			if out[im.File], err = m.readFile(im.File); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// ErrOutdated is the error for an attempt to run a model for which IsOutdated is true. It wraps inspection.ErrInvalid.
var ErrOutdated = fmt.Errorf("%w: a version of Assay before 0.5.0 has taught the model, so it no longer runs: "+
	"teach this model again", inspection.ErrInvalid)

// IsOutdated reports whether a version of Assay before 0.5.0 has taught the model. Such a model is never run, but it is
// still listed, exported and taught again. See ADR 0205.
func (m Manifest) IsOutdated() bool {
	if m.Sorts() {
		return len(m.Labels) == len(m.ClassNumbers)+1 // It has no score for each of the UnsureReasons.
	}
	return m.Task == TaskAnomaly && len(m.Training.Images) > 0 && m.Training.Background == ""
}

// IsTaughtDetector reports whether the model is a detector that Assay has taught.
func (m Manifest) IsTaughtDetector() bool { return m.Task == TaskDetect && len(m.Training.Images) > 0 }

// DetectsParts reports whether the model is a taught detector of parts, which has learned no image as good or bad.
func (m Manifest) DetectsParts() bool {
	return m.IsTaughtDetector() && m.Training.Images[0].PartLabels != ""
}
