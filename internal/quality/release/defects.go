package release

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
)

// maxNamed is the maximum number of images that one message lists by name.
const maxNamed = 5

// losses lists the defective images that an edited recipe handles worse than the active recipe. It also lists images
// that could not be tested.
type losses struct {
	passed []string // passed lists the defective images that pass only with the edited recipe.
	// dropped lists the images on which the edited recipe misses a confirmed defect, but still reports some other
	// defect.
	dropped []string
	// refused lists the images on which the active recipe finds a defect, but the edited recipe gives UNDETERMINED.
	refused  []string
	unjudged []string
	missing  []string // missing lists the images that are no longer stored.

	passedItems, droppedItems []string // the test items' IDs for the names in passed and dropped
}

// add classifies a defective image, given the boxes of its confirmed defects.
func (l *losses) add(im replay.ReplayImage, confirmed []inspection.Box) {
	name := cmp.Or(im.Serial, im.Name())
	dropped := func(b inspection.Box) bool {
		// Decide whether auxiliary checks, such as a code reader, count as finding this defect. They do if the defect
		// came from such a check, or if the baseline's models miss it. Otherwise the draft must find it with a model.
		isConfirmed := inspection.IsCodeFault(im.Class) || isAuxiliaryAt(im.Baseline, b)
		auxiliary := isConfirmed || !callsAt(im, im.Baseline, b, false)
		return callsAt(im, im.Baseline, b, auxiliary) && !callsAt(im, im.Draft, b, auxiliary)
	}
	if len(confirmed) == 0 { // without a box, the defect may be anywhere in the image
		confirmed = []inspection.Box{{X2: math.MaxInt32, Y2: math.MaxInt32}}
	}
	switch {
	case im.State == replay.ImageMissing:
		l.missing = append(l.missing, name)
	case im.Draft == nil:
		l.unjudged = append(l.unjudged, name)
	case im.Lost():
		l.passed = append(l.passed, name)
		l.passedItems = append(l.passedItems, im.Item)
	case im.Baseline == nil || im.Baseline.Verdict == inspection.Pass || refuses(im.Baseline):
	case refuses(im.Draft):
		l.refused = append(l.refused, name)
	case slices.ContainsFunc(confirmed, dropped), dropsCharacteristic(im, confirmed):
		l.dropped = append(l.dropped, name)
		l.droppedItems = append(l.droppedItems, im.Item)
	}
}

// dropsCharacteristic reports whether the draft recipe misses a fault that the active recipe finds, such as a wrong
// diameter. Faults cannot be matched by position alone, because the boxes of all measurements in a region overlap. Only
// confirmed faults count. These include failed measurements that overlap a box in `confirmed`.
func dropsCharacteristic(im replay.ReplayImage, confirmed []inspection.Box) bool {
	before := im.Baseline.Called()
	return slices.ContainsFunc(im.Finds(im.Baseline), func(d inspection.Defect) bool {
		touches := func(b inspection.Box) bool { return d.Box.Overlap(b) > 0 }
		matters := len(im.Decided.Confirmed) > 0 || d.Value != nil && slices.ContainsFunc(confirmed, touches)
		return matters && !slices.ContainsFunc(im.Finds(im.Draft), func(now inspection.Defect) bool {
			// The edit may have renamed d's region, so a matching defect in another region counts too. It does not
			// count if that other region already had a defect before the edit, because its name is then not new.
			isOther := func(o inspection.Defect) bool { return o.Region == now.Region && o.Region != d.Region }
			return im.Draft.Fails(now, d.Characteristic()) && !slices.ContainsFunc(before, isOther)
		})
	})
}

func refuses(j *inspection.Judgement) bool { return j != nil && j.Verdict == inspection.Undetermined }

// isAuxiliaryAt reports whether j has a defect at exactly the box b that was found by an auxiliary tool, such as a code
// reader.
func isAuxiliaryAt(j *inspection.Judgement, b inspection.Box) bool {
	return slices.ContainsFunc(j.Called(), func(d inspection.Defect) bool { return d.Box == b && j.IsAuxiliary(d) })
}

// callsAt reports whether j contains a defect that overlaps the box b. Any overlap is enough, because model versions
// draw different boxes. Defects from secondary checks, such as a code reader, count only if `auxiliary` is true.
func callsAt(im replay.ReplayImage, j *inspection.Judgement, b inspection.Box, auxiliary bool) bool {
	return slices.ContainsFunc(im.Finds(j), func(d inspection.Defect) bool {
		return d.Box.Overlap(b) > 0 && (auxiliary || !j.IsAuxiliary(d))
	})
}

// confirmedDefects blocks a draft that would miss a confirmed defect which the active recipe finds. It uses the
// recipe's own test set, which is collected from dispositions. rule may be nil.
func (c *check) confirmedDefects(
	ctx context.Context,
	own testset.Set,
	items []inspection.TestItem,
	rule *inspection.ReleaseRule,
) (err error) {
	r := c.ownRead
	if r.Report == nil {
		if own.Defective() == 0 {
			return nil
		}
		if r, err = c.report(ctx, own, inspection.TruthDefective, passesDefects); err != nil || r.Report == nil {
			return err
		}
	}
	boxes := map[string][]inspection.Box{}
	for _, it := range items {
		boxes[it.ID] = it.Boxes
	}
	var l losses
	for im, err := range c.replays.Images(ctx, r.ID) {
		if err != nil {
			return err
		}
		if im.Truth == inspection.TruthDefective {
			l.add(im, boxes[im.Item])
		}
	}
	c.lost += len(l.passed) + len(l.dropped)
	lostItems := map[draft.ObjectionCause][]string{
		draft.ObjectionPassesDefects:  l.passedItems,
		draft.ObjectionCallsElsewhere: l.droppedItems,
	}
	// The text of p is the verb of the sentence, and the defects are its object.
	object := func(k kind, cause draft.ObjectionCause, p inspection.Problem, names []string, note string) {
		if len(names) > 0 {
			end := fmt.Sprintf("%s, see 'assay replay show %s'", note, r.ID)
			o := c.object(k, cause, evidence{r, len(names)}, p)
			o.Items = lostItems[cause]
			o.summary += " " + countDefects(len(names)) + end
			o.Text += " " + nameDefects(names) + end
		}
	}
	passes := inspection.Problemf("GATE_PASSES_DEFECTS", "would pass")
	if rule != nil && len(l.passed) > rule.MaxEscapes {
		passes = passes.Prefixed(fmt.Sprintf("allows %d escapes, and ", rule.MaxEscapes))
		object(failsRule, draft.ObjectionPassesDefects, passes, l.passed, "")
	} else {
		object(passesDefects, draft.ObjectionPassesDefects, passes, l.passed, "")
	}
	drops := inspection.Problemf("GATE_CALLS_ELSEWHERE", "would pass")
	object(passesDefects, draft.ObjectionCallsElsewhere, drops, l.dropped,
		" on a part without the image's other defects")
	refused := inspection.Problemf("GATE_REFUSES_IMAGES", "would no longer find")
	object(passesDefects, draft.ObjectionRefusesImages, refused, l.refused, ", because it refuses the image")
	unjudged := inspection.Problemf("GATE_NOT_JUDGED", "could not judge")
	object(passesDefects, draft.ObjectionNotJudged, unjudged, l.unjudged, "")
	if len(l.missing) > 0 {
		gone := inspection.Problemf("GATE_IMAGES_GONE", "has no image of %s", nameDefects(l.missing)).
			With("count", len(l.missing)).
			With("parts", firstNames(l.missing))
		c.unchecked = append(c.unchecked, c.about(gone))
	}
	return nil
}

func countDefects(n int) string {
	if n == 1 {
		return "1 confirmed defect"
	}
	return fmt.Sprintf("%d confirmed defects", n)
}

// nameDefects returns a text such as "2 confirmed defects (S-1, S-2)".
func nameDefects(names []string) string {
	return fmt.Sprintf("%s (%s)", countDefects(len(names)), firstNames(names))
}

func firstNames(names []string) string {
	if len(names) > maxNamed {
		names = append(names[:maxNamed:maxNamed], "...")
	}
	return strings.Join(names, ", ")
}
