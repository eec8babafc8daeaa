package inspection

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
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

// TestSet is a named set of images with truth, for one recipe. The recipe's own set has the recipe's name, and grows
// by itself. Any other is named RECIPE:LABEL, so no new recipe can take its name.
type TestSet struct {
	Name    string
	Recipe  string
	Counts  map[TestKind]int // all items, also those without image
	Missing int              // items whose image is not kept
	Bytes   int64            // of the kept images
	Dropped map[TestKind]int // items that the limits of the own set have dropped so far
	// Digest changes whenever an item, its truth or the presence of its image does. DefectDigest does so only for the
	// defective items. Each is empty if there is no such item.
	Digest, DefectDigest string
}

// TestSetRecipe returns the recipe that a set's name belongs to.
func TestSetRecipe(name string) string {
	recipe, _, _ := strings.Cut(name, ":")
	return recipe
}

// Own reports whether this is the set that grows by itself.
func (s TestSet) Own() bool { return s.Name == s.Recipe }

// Defective returns the number of defective items.
func (s TestSet) Defective() int { return s.Counts[TestEscape] + s.Counts[TestDefect] }

// Good returns the number of good items.
func (s TestSet) Good() int { return s.Counts[TestFalseCall] + s.Counts[TestGood] }

// NewTestSet sums up the items of a set. Their order does not matter.
func NewTestSet(name string, items []TestItem) TestSet {
	s := TestSet{Name: name, Recipe: TestSetRecipe(name), Counts: map[TestKind]int{}}
	var all, defective []string
	for _, it := range items {
		s.Counts[it.Kind]++
		kept := it.Image.State == ImageKept
		if kept {
			s.Bytes += it.Image.Size
		} else {
			s.Missing++
		}
		// A file may be removed, and added again with another view.
		line := fmt.Sprintf("%s %s %t %q %q", it.ID, it.Kind.Truth(), kept, it.Frame.View, it.Frame.Reference)
		if IsCodeFault(it.Class) { // it decides which calls count
			line += fmt.Sprint(" code ", it.Boxes)
		}
		all = append(all, line)
		if it.Kind.Truth() == TruthDefective {
			defective = append(defective, line)
		}
	}
	s.Digest = digestOfLines(all)
	s.DefectDigest = digestOfLines(defective)
	return s
}

func digestOfLines(lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:])
}

// TestSetAddition is the outcome of adding results or files to a test set.
type TestSetAddition struct {
	Added    int
	Known    int      // were in the set already
	NoTruth  int      // results that were left out because no individual decision says what their image shows
	Missing  []string // the names of added items whose image is not kept
	Rejected []string // one sentence for each file that was left out
	Set      TestSet  // afterwards
}

// TestSetChange says who changes which test set, and why.
type TestSetChange struct {
	Set        string
	By, Reason string
}

// VisibleTo reports whether a caller who is limited to lines may see the item. No lines means all. A file belongs to no
// line, like a recipe's template.
func (it TestItem) VisibleTo(lines []string) bool {
	return len(lines) == 0 || it.Result == "" || slices.Contains(lines, it.Frame.Key.Line)
}
