package testset

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// Set is a named set of images with truth, for one recipe. The recipe's own set has the recipe's name, and grows
// by itself. Any other is named RECIPE:LABEL, so no new recipe can take its name.
type Set struct {
	Name    string
	Recipe  string
	Counts  map[inspection.TestKind]int // all items, also those without image
	Missing int                         // items whose image is not kept
	Bytes   int64                       // of the kept images
	Dropped map[inspection.TestKind]int // items that the limits of the own set have dropped so far
	// Digest changes whenever an item, its truth or the presence of its image does. DefectDigest does so only for the
	// defective items. Each is empty if there is no such item.
	Digest, DefectDigest string
}

// Own reports whether this is the set that grows by itself.
func (s Set) Own() bool { return s.Name == s.Recipe }

// Defective returns the number of defective items.
func (s Set) Defective() int {
	return s.Counts[inspection.TestEscape] + s.Counts[inspection.TestDefect]
}

// Good returns the number of good items.
func (s Set) Good() int { return s.Counts[inspection.TestFalseCall] + s.Counts[inspection.TestGood] }

// NewSet sums up the items of a set. Their order does not matter.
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
		// A file may be removed, and added again with another view.
		line := fmt.Sprintf("%s %s %t %q %q", it.ID, it.Kind.Truth(), kept, it.Frame.View, it.Frame.Reference)
		if inspection.IsCodeFault(it.Class) { // it decides which calls count
			line += fmt.Sprint(" code ", it.Boxes)
		}
		if !it.Decided.IsZero() { // and so does this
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
	Added    int
	Known    int      // were in the set already
	NoTruth  int      // results that were left out because no individual decision says what their image shows
	Missing  []string // the names of added items whose image is not kept
	Rejected []string // one sentence for each file that was left out
	Set      Set      // afterwards
}

// Change says who changes which test set, and why.
type Change struct {
	Set        string
	By, Reason string
}
