package inspection

import (
	"slices"
	"strings"
	"time"
)

// TestKind says why an image is in a test set, which also determines whether it is labelled good or defective.
type TestKind string

// The kinds.
const (
	TestEscape TestKind = "escape" // TestEscape is a defective image that wrongly passed in production.
	// TestDefect is an image with a detected defect that an operator confirmed, or a file from the defect/ folder.
	TestDefect    TestKind = "defect"
	TestFalseCall TestKind = "false_call" // TestFalseCall is a good image that was wrongly flagged in production.
	// TestGood is a passed image that an operator confirmed as good, or a file from the good/ folder.
	TestGood TestKind = "good"
	// TestUndecided is a test image with no label. Either the image was collected and nobody has confirmed it yet, or
	// it was added by hand and an operator later withdrew the disposition that labelled it.
	TestUndecided TestKind = "undecided"
)

// TestKinds returns all kinds, the most important first.
func TestKinds() []TestKind {
	return []TestKind{TestEscape, TestDefect, TestFalseCall, TestGood, TestUndecided}
}

// Truth returns TruthDefective, TruthGood or TruthUndecided.
func (k TestKind) Truth() Truth {
	switch k {
	case TestEscape, TestDefect:
		return TruthDefective
	case TestFalseCall, TestGood:
		return TruthGood
	case TestUndecided:
	}
	return TruthUndecided
}

// ImageUse says what an image of a recipe's own test set is for (ADR 0136). The empty value means that no engineer has
// chosen: the image is tested, and it is taught only on request, if an operator has labelled it.
type ImageUse string

// The uses that an engineer can choose.
const (
	UseTeaching ImageUse = "teaching"
	UseTesting  ImageUse = "testing" // UseTesting reserves the image, so that no model learns it.
)

// Valid reports whether u is UseTeaching, UseTesting or empty.
func (u ImageUse) Valid() bool { return u == "" || u == UseTeaching || u == UseTesting }

// TestItem is one image in a test set. It contains everything needed to judge the image, so it remains usable after the
// original result is deleted.
type TestItem struct {
	// ID identifies the item within its test set. It is the result's ID, or the first 32 hex digits of an uploaded
	// file's SHA-256.
	ID     string
	Kind   TestKind
	Result ResultID // Result is the production result that the image came from. It is empty for an uploaded file.
	File   string   // File is the name of the uploaded file. It is empty if the image came from production.
	// Paths lists where an uploaded file lay on the senders' machines, if they have said so. The newest path is last.
	Paths []string
	// Frame is the recorded metadata, without Image.Data. For an uploaded file, only Recipe, View and Reference are
	// set.
	Frame Frame
	// Image describes the test set's own copy of the image. Image.State is ImagePending at first, and becomes ImageKept
	// once the copy is stored under its SHA-256. The state becomes ImageLost if the original disappears before it is
	// copied.
	Image   ImageInfo
	Missing string // why the image could not be copied; empty unless copying has failed
	// Class is the defect class, if a person chose exactly one. If only barcodes were faulty, Class names the barcode
	// fault, such as "code_unread".
	Class   string
	Boxes   []Box // the confirmed and missed defects, in frame pixels; may be empty
	Decided DecidedCalls
	Classes []ClassLabel // the classes that an engineer has given to regions, sorted by region
	// Proposed has the classes that operators have given in review. No model learns them, and no test counts them,
	// until an engineer has copied them to Classes.
	Proposed []ClassLabel
	// PartLabels has the box of every part in the image, for a detector. It is nil until a person has confirmed them.
	PartLabels *PartLabels

	Use ImageUse
	// Serial identifies the physical part, and may be empty. Unlike Frame.Serial, it may have been read from the image.
	Serial string
	// Part is the ID of one item that stands for all images of the same physical part. It is set when a set is read.
	Part string
	// Pinned is true if a person added the item. Pinned items are exempt from the size limits of a recipe's automatic
	// test set.
	Pinned bool
	By     string // who added the item or last decided on it
	At     time.Time
}

// ClassLabel is the class that an engineer has given to one region of a test image (ADR 0196).
type ClassLabel struct {
	Region string `json:"region"`
	// Crop is where the region lay, as in RegionResult. It finds the region again after the region was renamed.
	Crop   Box    `json:"crop"`
	Number int    `json:"number"` // Number identifies the class, also after the class was renamed.
	Name   string `json:"name"`   // Name is the name that the class had when the region was labelled.
	// Fails is true if the class could not pass in this region when the region was labelled.
	Fails bool `json:"fails,omitempty"`
	// Object is true if the label belongs to one of the objects for which Region stands. Crop is then the object's box,
	// in frame pixels.
	Object bool `json:"object,omitempty"`
}

// Name returns the file's name, or the result's id.
func (it TestItem) Name() string {
	if it.File != "" {
		return it.File
	}
	return it.ID
}

// Independent reports whether the item is a defective image that was uploaded, rather than taken from production. Only
// such items can fairly measure how many defects a model misses, provided that it was not trained on them.
//
// Defects from production are a biased sample: either the model found them, so they are easy, or it missed them, so
// they are hard. Correcting that bias takes data for a whole period of production; see stats.LineSample.
func (it TestItem) Independent() bool { return it.Result == "" && it.Kind.Truth() == TruthDefective }

// ShortID abbreviates the ID of a test item or a result for Recipe.FittedTo. It keeps both ends, because a result's ID
// begins with its camera's session and ends with its sequence number.
func ShortID(id string) string {
	const kept = 6
	return id[:min(kept, len(id))] + "-" + id[max(len(id)-kept, 0):]
}

// WasFittedTo reports whether the test item or result with the given ID has chosen settings or limits of the recipe.
// The recipe then does better on that image than on new parts, so a bad image is no independent defect.
func (r *Recipe) WasFittedTo(imageID string) bool {
	return r != nil && slices.Contains(r.FittedTo, ShortID(imageID))
}

// FromProduction reports whether the image shows a production part, rather than a part that a person chose and then
// uploaded or captured in setup mode.
func (it TestItem) FromProduction() bool { return it.Result != "" && !it.Frame.Simulated }

// TestSetRecipe returns the name of the recipe that a test set belongs to. That is the set's name up to the first
// colon.
func TestSetRecipe(name string) string {
	recipe, _, _ := strings.Cut(name, ":")
	return recipe
}

// VisibleTo reports whether a caller who is restricted to the given lines may see the item. An empty list means no
// restriction. Uploaded files belong to no line and are always visible.
func (it TestItem) VisibleTo(lines []string) bool {
	return len(lines) == 0 || it.Result == "" || slices.Contains(lines, it.Frame.Key.Line)
}
