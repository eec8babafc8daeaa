package inspection

import (
	"slices"
	"strings"
	"time"
)

// TestKind says why an image is in a test set, and with that its truth.
type TestKind string

// The kinds.
const (
	TestEscape    TestKind = "escape"     // defective, and it passed on the line
	TestDefect    TestKind = "defect"     // defective: a confirmed call, or a file of defect/
	TestFalseCall TestKind = "false_call" // good, and it was called on the line
	TestGood      TestKind = "good"       // good: a PASS that somebody checked, or a file of good/
	// TestUndecided is an item that a person added, and whose decision was withdrawn since. It counts as neither.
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

// TestItem is one image of a test set. It has all that judging needs, so it outlives its result.
type TestItem struct {
	// ID is unique in its set: the result's id, or the first 32 digits of a file's SHA-256.
	ID     string
	Kind   TestKind
	Result ResultID // empty for a file
	File   string   // the name of a file as it was uploaded; empty for a result
	Frame  Frame    // as recorded, without Image.Data; of a file only Recipe, View and Reference
	// Image describes the set's own copy. ImageKept: it is stored under SHA256. ImagePending: it is not copied yet.
	// ImageLost: it was gone before it could be copied.
	Image   ImageInfo
	Missing string // why the image is not kept; empty if it is, or if nobody has tried to copy it yet
	Class   string // of the defect, if a person named exactly one; a code fault if only codes are at fault
	Boxes   []Box  // around confirmed and missed defects, px of the frame; may be empty
	Decided DecidedCalls
	Pinned  bool   // a person added it: no limit of the recipe's own set drops it
	By      string // who added it, or made the last decision on it
	At      time.Time
}

// Name returns the file's name, or the result's id.
func (it TestItem) Name() string {
	if it.File != "" {
		return it.File
	}
	return it.ID
}

// Independent reports whether the item is a defect that no model selected: a file that a person brought. Only those
// give an escape rate on a set, and only for a version that has not learned them.
//
// A model has selected each result of the line. Its calls are its easy defects, and what a spot check or a later station
// finds are its hard ones. Weights undo that only for a whole stretch of production, as in stats.LineSample.
func (it TestItem) Independent() bool { return it.Result == "" && it.Kind.Truth() == TruthDefective }

// TestSetRecipe returns the recipe that a set's name belongs to.
func TestSetRecipe(name string) string {
	recipe, _, _ := strings.Cut(name, ":")
	return recipe
}

// VisibleTo reports whether a caller who is limited to lines may see the item. No lines means all. A file belongs to no
// line, like a recipe's template.
func (it TestItem) VisibleTo(lines []string) bool {
	return len(lines) == 0 || it.Result == "" || slices.Contains(lines, it.Frame.Key.Line)
}
