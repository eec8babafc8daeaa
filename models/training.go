package models

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// MaxTrainingImages bounds the training images of a version.
const MaxTrainingImages = 1500

// maxTurns bounds Training.Turns, which multiplies the time and memory of the next training.
const maxTurns = 64

// Training.HeldOut is written as a YAML comment, which ParseManifest reads as the key. Release 0.1.0 refuses a manifest
// with an unknown key, so learning during a rolling upgrade would otherwise stop the older nodes' line.
const (
	heldOutKey     = "\n  held_out: {"
	heldOutComment = "\n  #+ held_out: {"
)

// Training records what a taught version was made from, and by whom. The next version starts from it.
type Training struct {
	// Who asked a node for the version.
	By string `yaml:"by,omitempty"`
	// When it was asked for. Values: RFC 3339.
	At string `yaml:"at,omitempty"`
	// Regions that the graph is blind to. A recipe must exclude them. Values: boxes, px.
	Ignore []Corners `yaml:"ignore,omitempty,flow"`
	// The frames that these regions refer to. Values: `[width, height]`.
	FrameSize []int `yaml:"frame_size,omitempty,flow"`
	// The number of angles at which each good image is learned. Values: 0 to 64. Default: only as it is.
	Turns int `yaml:"turns,omitempty"`
	// The bad samples that teaching found while they were held out.
	FoundHeldOut int `yaml:"found_held_out,omitempty"`
	// How the version judged parts in cross-validation, at the threshold that it was taught with. Teaching writes
	// this key behind `#+`, so that release 0.1.0 takes the line for a comment.
	HeldOut HeldOut `yaml:"held_out,omitempty,flow"`
	// Digest of the version that it was compared with.
	BaseDigest string `yaml:"base_digest,omitempty"`
	// Decided frames that were known and not learned. Values: result ids.
	Considered []inspection.ResultID `yaml:"considered,omitempty,flow"`
	// The training images. They are part of the version and its digest. Values: at most 1500.
	Images []TrainingImage `yaml:"images"`
}

// HeldOut counts physical parts, each scored by a model that has not seen the part.
type HeldOut struct {
	// The bad parts. A manifest counts only those that no model had selected.
	BadParts int `yaml:"bad_parts,omitempty"`
	// The bad parts that were called.
	Found int `yaml:"found,omitempty"`
	// The good parts.
	GoodParts int `yaml:"good_parts,omitempty"`
	// The good parts that were called.
	FalseCalls int `yaml:"false_calls,omitempty"`
}

// TrainingImage is one image of a Training, at the size of the model's input.
type TrainingImage struct {
	// A PNG at the size of the input. Values: path. Required.
	File string `yaml:"file"`
	// The frame that it came from. Values: result id.
	Result inspection.ResultID `yaml:"result,omitempty"`
	// The region of that frame. Default: all of it.
	Region string `yaml:"region,omitempty"`
	// Who decided on that frame.
	Operators []string `yaml:"operators,omitempty,flow"`
	// The ids of their dispositions. They tell a decision that a restore has lost from one that was withdrawn.
	Dispositions []string `yaml:"dispositions,omitempty,flow"`
	// Hashes of serial, run and image bytes. Frames that share one are never held out against this version.
	Part []string `yaml:"part,omitempty,flow"`
	// Defects in the file. Values: boxes, px.
	Defects []Corners `yaml:"defects,omitempty,flow"`
	// The part is defective. A box implies it.
	Bad bool `yaml:"bad,omitempty"`
	// The class of its defect. Default: unnamed.
	Class string `yaml:"class,omitempty"`
	// The part is defective, and this version passes it.
	Missed bool `yaml:"missed,omitempty"`
	// A bad part of the first version that no model had selected.
	Independent bool `yaml:"independent,omitempty"`
	// A good image that came after the first version.
	Added bool `yaml:"added,omitempty"`
}

// Defective reports whether the image shows a bad part.
func (t TrainingImage) Defective() bool { return t.Bad || len(t.Defects) > 0 }

// Corners is a box in a manifest: x1, y1, x2, y2.
type Corners []float64

// Boxes converts the corners of a valid manifest.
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

// Frame returns FrameSize, or zero where it is left out.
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
	return bytes.Replace(out.Bytes(), []byte(heldOutKey), []byte(heldOutComment), 1), err
}

// quotePlaceholders keeps an operator whom the MES calls UNKNOWN from making the manifest invalid.
func quotePlaceholders(n *yaml.Node) {
	if n.Value == Placeholder {
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		quotePlaceholders(child)
	}
}

func (d *manifestParser) validateTraining(t Training) {
	boxes := func(field string, all []Corners) {
		for _, c := range all {
			if len(c) != 4 || !(c[0] < c[2] && c[1] < c[3]) {
				d.errorf(field, "%v: want [x1, y1, x2, y2] with x1 < x2 and y1 < y2", c)
			}
		}
	}
	boxes("training.ignore", t.Ignore)
	if f := t.Frame(); len(t.Ignore) > 0 && min(f.Width, f.Height) < 1 {
		d.errorf("training.frame_size", "%v: want [width, height] of the frames that ignore refers to", t.FrameSize)
	}
	if t.Turns < 0 || t.Turns > maxTurns {
		d.errorf("training.turns", "%d: want 0 to %d", t.Turns, maxTurns)
	}
	if h := t.HeldOut; min(h.Found, h.FalseCalls) < 0 || h.Found > h.BadParts || h.FalseCalls > h.GoodParts {
		d.errorf("training.held_out", "want found from 0 to bad_parts, and false_calls from 0 to good_parts")
	}
	if len(t.Images) > MaxTrainingImages {
		d.errorf("training.images", "%d images: want at most %d", len(t.Images), MaxTrainingImages)
	}
	for i, im := range t.Images {
		field := fmt.Sprintf("training.images[%d]", i)
		if !ValidFile(im.File) || path.Ext(im.File) != ".png" {
			d.errorf(field+".file", "%q: want a PNG within the version's folder, such as good/0001.png", im.File)
		}
		boxes(field+".defects", im.Defects)
	}
}

// TrainingImages lists the images that the version was taught from, or none if it was not taught.
func (m *Model) TrainingImages() []TrainingImage {
	images := m.Manifest.Training.Images
	if len(images) == 0 { // older versions keep their images without listing them
		found, _ := fs.Glob(m.root.FS, path.Join(m.dir, "good", "*.png")) // the pattern is valid
		for _, name := range found {
			images = append(images, TrainingImage{File: path.Join("good", path.Base(name))})
		}
	}
	return images
}

// TrainingFile reads the file of one of TrainingImages.
func (m *Model) TrainingFile(name string) ([]byte, error) { return m.readFile(name) }

// Contents reads Manifest.Files and the training images, by path. It checks what File does.
func (m *Model) Contents() (map[string][]byte, error) {
	files, err := m.checkedFiles()
	if err != nil {
		return nil, err
	}
	out := map[string][]byte{}
	for _, f := range files {
		out[f.name] = f.data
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
