package testset

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Set summarises a named set of labelled images for one recipe. The recipe's own set has the recipe's name and grows
// automatically from dispositions. Other sets are named RECIPE:LABEL, which cannot collide with a recipe name.
type Set struct {
	Name    string
	Recipe  string
	Counts  map[inspection.TestKind]int // all items, including items without an image
	Missing int                         // Missing counts the items that have no stored image.
	Bytes   int64                       // the total size of the kept images
	// Dropped counts the items that were evicted because the set was full. Only automatically collected items are
	// evicted.
	Dropped map[inspection.TestKind]int
	// Digest is a hash of all items, and DefectDigest is a hash of the defective items. A hash changes when one of its
	// items is added, removed or relabelled, or gains or loses its image. It is "" if there are no items.
	Digest, DefectDigest string
}

// Own reports whether s is the recipe's main test set, which grows automatically from dispositions.
func (s Set) Own() bool { return s.Name == s.Recipe }

// Defective returns the number of defective items.
func (s Set) Defective() int {
	return s.Counts[inspection.TestEscape] + s.Counts[inspection.TestDefect]
}

// Good returns the number of good items.
func (s Set) Good() int { return s.Counts[inspection.TestFalseCall] + s.Counts[inspection.TestGood] }

// NewSet returns the summary of a test set with the given items. The order of the items does not matter.
func NewSet(name string, items []inspection.TestItem) Set {
	s := Set{Name: name, Recipe: inspection.TestSetRecipe(name), Counts: map[inspection.TestKind]int{}}
	var all, defective []string
	for _, it := range items {
		s.Counts[it.Kind]++
		kept := it.Image.State == inspection.ImageKept
		if kept {
			s.Bytes += it.Image.Size
		} else {
			s.Missing++
		}
		// Include the view in the digest, because a file may be removed and added again with a different view.
		line := fmt.Sprintf("%s %s %t %q %q", it.ID, it.Kind.Truth(), kept, it.Frame.View, it.Frame.Reference)
		// Hash the boxes too for a faulty barcode, because moving them can change a test's outcome.
		if inspection.IsCodeFault(it.Class) {
			line += fmt.Sprint(" code ", it.Boxes)
		}
		// Include which defects the operators confirmed or dismissed, because that also affects the outcome of a test.
		if !it.Decided.IsZero() {
			line += fmt.Sprintf(" decided %q", it.Decided)
		}
		all = append(all, line)
		if it.Kind.Truth() == inspection.TruthDefective {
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

// Addition is the outcome of adding results or files to a test set.
type Addition struct {
	Added int
	Known int // items that were already in the set
	// NoTruth counts the results that were skipped because nobody has individually judged the image good or bad.
	NoTruth  int
	Missing  []string // the names of added items whose image is not kept
	Rejected []string // one sentence for each file that was left out
	OtherUse []string // the names of the files that the set already has for the other use, which they keep
	Items    []string // the ID of each file's item, or "" if the file is unreadable
	Set      Set      // the set after the addition
}

// Change says who changes which test set, and why.
type Change struct {
	Set        string
	By, Reason string
	Use        inspection.ImageUse // the use of the files that Service.AddFiles adds
	Unlabelled bool                // Unlabelled makes Service.AddFiles add the files without a label.
	// KeepUses makes Service.AddFiles give no use to a file that shows the same part as a test image. That test image
	// would otherwise get the use teaching too.
	KeepUses bool

	// decisions has the IDs of the imported items that stay operators' decisions, instead of being pinned.
	decisions map[string]bool
	excluded  []inspection.TestItem // the images that the change takes out of a release rule's counts
}
