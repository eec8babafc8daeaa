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
	passed lostImages // passed lists the defective images that pass only with the edited recipe.
	// dropped lists the images on which the edited recipe misses a marked defect, but still reports some other defect.
	dropped lostImages
	// otherReason lists the images that are only labelled bad as a whole, and that the edited recipe stops for another
	// fault of the part than the active recipe does. Nobody has said which fault is the real one, so this is no loss.
	otherReason lostImages
	// refused lists the images on which the active recipe finds a defect, but the edited recipe gives UNDETERMINED.
	refused  lostImages
	unjudged lostImages
	missing  lostImages // missing lists the images that are no longer stored.
	// earlierEscapes counts the defects that another graph of the same model passes, which are not in these lists.
	earlierEscapes int
	// lacksBaseline is true if no active recipe has judged one of the passed images, as before a product's first release.
	lacksBaseline bool
}

// lostImage is an image of a test set to which the gate objects.
type lostImage struct {
	id   string // the test item's ID
	name string // the part's serial, or else the file's name
}

type lostImages []lostImage

func (l lostImages) ids() (ids []string) {
	for _, im := range l {
		ids = append(ids, im.id)
	}
	return ids
}

func (l lostImages) names() (names []string) {
	for _, im := range l {
		names = append(names, im.name)
	}
	return names
}

// accept takes the images that a person has accepted out of the given lists, and returns them. A name counts only if
// just one of the images has it, because several views of a part share its serial, and the person may have seen only
// one of them.
func accept(consent []string, lists ...*lostImages) (accepted lostImages) {
	withName := map[string]int{}
	for _, list := range lists {
		for _, im := range *list {
			withName[im.name]++
		}
	}
	for _, list := range lists {
		var rest lostImages
		for _, im := range *list {
			if slices.Contains(consent, im.id) || withName[im.name] == 1 && slices.Contains(consent, im.name) {
				accepted = append(accepted, im)
			} else {
				rest = append(rest, im)
			}
		}
		*list = rest
	}
	return accepted
}

// add classifies a defective image, given the boxes of its confirmed defects.
func (l *losses) add(im replay.ReplayImage, confirmed []inspection.Box) {
	lost := lostImage{id: im.Item, name: cmp.Or(im.Serial, im.Name())}
	isMarked := len(confirmed)+len(im.Decided.Confirmed) > 0 || inspection.IsCodeFault(im.Class)
	dropped := func(b inspection.Box) bool {
		// Decide whether auxiliary checks, such as a code reader, count as finding this defect. They do if the defect
		// came from such a check, or if the baseline's models miss it. Otherwise the draft must find it with a model.
		isConfirmed := inspection.IsCodeFault(im.Class) || isAuxiliaryAt(im.Baseline, b)
		auxiliary := isConfirmed || !callsAt(im, im.Baseline, b, false)
		return callsAt(im, im.Baseline, b, auxiliary) && !callsAt(im, im.Draft, b, auxiliary)
	}
	if len(confirmed) == 0 { // without a box, the defect may be anywhere in the image
		confirmed = []inspection.Box{anywhere}
	}
	switch {
	case im.State == replay.ImageMissing:
		l.missing = append(l.missing, lost)
	case im.Draft == nil:
		l.unjudged = append(l.unjudged, lost)
	case im.Lost():
		l.passed = append(l.passed, lost)
		l.lacksBaseline = l.lacksBaseline || im.Baseline == nil
	case im.Baseline == nil || im.Baseline.Verdict == inspection.Pass || refuses(im.Baseline):
	case refuses(im.Draft):
		l.refused = append(l.refused, lost)
	case slices.ContainsFunc(confirmed, dropped), dropsCharacteristic(im, confirmed):
		if isMarked || !findsFaultOfPart(im) {
			l.dropped = append(l.dropped, lost)
		} else {
			l.otherReason = append(l.otherReason, lost)
		}
	}
}

// findsFaultOfPart reports whether the draft stops an image for a fault that it has seen on the part. An unread code, an
// object at the border and an image that breaks its limits do not count, because the next bad part will pass without
// them.
func findsFaultOfPart(im replay.ReplayImage) bool {
	return im.Draft.Source != inspection.SourceRule && len(im.KnownDefect().Finds(im.Draft)) > 0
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

// anywhere stands for the mark of an image that has none.
var anywhere = inspection.Box{X2: math.MaxInt32, Y2: math.MaxInt32}

// callsAt reports whether j finds the defect that the box b marks. Defects from auxiliary checks, such as a code reader,
// count only if `auxiliary` is true.
func callsAt(im replay.ReplayImage, j *inspection.Judgement, b inspection.Box, auxiliary bool) bool {
	known := im.KnownDefect()
	known.Marks = []inspection.Box{b}
	if b == anywhere {
		known.Marks = nil
	}
	for _, d := range im.Baseline.Called() {
		if d.Box == b &&
			inspection.IsCodeFault(d.Class) { // The image has other defects too, but this mark is a code's.
			known.Class = d.Class
		}
	}
	return slices.ContainsFunc(known.Finds(j), func(d inspection.Defect) bool { return auxiliary || !j.IsAuxiliary(d) })
}

// confirmedDefects blocks a draft that would miss a confirmed defect which the active recipe finds. It uses the
// recipe's own test set, which is collected from dispositions.
func (c *check) confirmedDefects(
	ctx context.Context,
	e draft.Effect,
	own testset.Set,
	items []inspection.TestItem,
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
	l, err := c.lossesIn(ctx, r, items)
	if err != nil {
		return err
	}
	c.objectToLosses(l, r, e.Rule)
	if own.Defective() == 0 {
		return nil
	}
	return c.replayVariants(ctx, e, own, items, l)
}

// lossesIn classifies the defective images of report r.
func (c *check) lossesIn(ctx context.Context, r replay.Replay, items []inspection.TestItem) (l losses, _ error) {
	boxes := map[string][]inspection.Box{}
	for _, it := range items {
		boxes[it.ID] = it.KnownDefect().Marks
	}
	for im, err := range c.replays.Images(ctx, r.ID) {
		if err != nil {
			return l, err
		}
		if im.Truth == inspection.TruthDefective {
			l.add(im, boxes[im.Item])
		}
	}
	return l, nil
}

// objectToLosses records the objections to the losses in report r, except for the images that the request accepts.
func (c *check) objectToLosses(l losses, r replay.Replay, rule *inspection.ReleaseRule) {
	// The rule's limit is checked before any image is accepted, so that a consent cannot get a draft under the limit.
	// A marked defect that is no longer found is an escape, even if something else still stops its image.
	breaksRule := rule != nil && l.earlierEscapes+len(l.passed)+len(l.dropped) > rule.MaxEscapes
	if !breaksRule {
		c.recordAccepted(accept(c.release.Accept, &l.passed, &l.dropped))
	}
	c.lost += len(l.passed) + len(l.dropped)

	// The text of p is the verb of the sentence, and the defects are its object.
	object := func(k kind, cause draft.ObjectionCause, p inspection.Problem, images lostImages, note string) {
		if len(images) == 0 {
			return
		}
		if v := r.Draft.Variant; v.Name != "" {
			note += " with " + v.String()
		}
		end := fmt.Sprintf("%s, see 'assay replay show %s'", note, r.ID)
		o := c.object(k, cause, evidence{r, len(images)}, p)
		o.summary += " " + countDefects(len(images)) + end
		o.Text += " " + nameDefects(images.names()) + end
		if cause == draft.ObjectionPassesDefects || cause == draft.ObjectionCallsElsewhere {
			o.Items = images.ids()
			o.ItemNames = images.names()
		}
	}
	severity, limit := passesDefects, ""
	if breaksRule {
		severity, limit = failsRule, fmt.Sprintf("allows %d escapes, and ", rule.MaxEscapes)
	}
	passes := inspection.Problemf("GATE_PASSES_DEFECTS", "%swould pass", limit).With("compared", !l.lacksBaseline)
	object(severity, draft.ObjectionPassesDefects, passes, l.passed, "")
	drops := inspection.Problemf("GATE_CALLS_ELSEWHERE", "%swould pass", limit)
	object(severity, draft.ObjectionCallsElsewhere, drops, l.dropped,
		" on a part without the image's other defects")
	if n := len(l.otherReason); n > 0 {
		names := firstNames(l.otherReason.names())
		p := inspection.Problemf("GATE_OTHER_REASON", "stops some bad images for another fault than before (%d: %s), "+
			"and nobody has marked which fault is the real one, see 'assay replay show %s'", n, names, r.ID).
			With("count", n).
			With("test_set", r.TestSet).
			With("items", strings.Join(l.otherReason.ids()[:min(n, maxNamed)], " "))
		c.notes = append(c.notes, c.about(p))
	}
	refused := inspection.Problemf("GATE_REFUSES_IMAGES", "would no longer find")
	object(passesDefects, draft.ObjectionRefusesImages, refused, l.refused, ", because it refuses the image")
	unjudged := inspection.Problemf("GATE_NOT_JUDGED", "could not judge")
	object(passesDefects, draft.ObjectionNotJudged, unjudged, l.unjudged, "")
	if names := l.missing.names(); len(names) > 0 {
		gone := inspection.Problemf("GATE_IMAGES_GONE", "has no image of %s", nameDefects(names)).
			With("count", len(names)).
			With("parts", firstNames(names))
		c.unchecked = append(c.unchecked, c.about(gone))
	}
}

// recordAccepted notes the accepted images for the audit log. Unlike a message, the log names every one of them.
func (c *check) recordAccepted(images lostImages) {
	if len(images) == 0 {
		return
	}
	var names []string
	for _, im := range images {
		names = append(names, fmt.Sprintf("%s (%s)", im.name, im.id))
	}
	c.accepted = append(c.accepted, "recipe "+c.request.Recipe()+" may miss "+strings.Join(names, ", "))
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
