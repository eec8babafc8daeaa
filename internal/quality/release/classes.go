package release

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
)

// classLabels contains the classes that an item has for the active recipe, by region.
type classLabels struct {
	regions map[string]inspection.SortClass
	objects map[string][]inspection.ClassLabel
}

// labelledClasses returns the labels of each item that has any, by the item's ID.
func labelledClasses(e draft.Effect, items []inspection.TestItem) map[string]*classLabels {
	if e.Active.Recipe == nil {
		return nil
	}
	byItem := map[string]*classLabels{}
	for _, it := range items {
		l := classLabels{testset.ClassesOf(it, e.Active.Recipe), testset.AllObjectLabels(it, e.Active.Recipe)}
		if len(l.regions)+len(l.objects) > 0 {
			byItem[it.ID] = &l
		}
	}
	return byItem
}

// requireSameClasses blocks a draft under which a region would get another class, although it gets its labelled class
// today. The verdicts do not show this: if two variants both pass, a PLC would sort good parts into the wrong box.
func (c *check) requireSameClasses(
	ctx context.Context,
	e draft.Effect,
	own testset.Set,
	items []inspection.TestItem,
) (err error) {
	labels := labelledClasses(e, items)
	if len(labels) == 0 {
		return nil
	}
	if c.ownRead.Report == nil {
		if c.ownRead, err = c.report(ctx, own, "", passesDefects); err != nil || c.ownRead.Report == nil {
			return err
		}
	}
	r := c.ownRead
	var changed, gone []string
	unjudged := 0
	for im, err := range c.replays.Images(ctx, r.ID) {
		switch {
		case err != nil:
			return err
		case labels[im.Item] == nil:
		case im.State == replay.ImageMissing && im.Truth != inspection.TruthDefective:
			gone = append(gone, cmp.Or(im.Serial, im.Name()))
		case im.State == replay.ImageUnjudged && im.Truth != inspection.TruthDefective:
			unjudged++ // confirmedDefects reports the bad images.
		default:
			own := labels[im.Item]
			if change := cmp.Or(classChange(im, own.regions), objectClassChange(im, own.objects)); change != "" {
				changed = append(changed, cmp.Or(im.Serial, im.Name())+" "+change)
			}
		}
	}
	k := passesDefects
	if e.Rule != nil {
		k = failsRule
	}
	if len(changed) > 0 {
		p := inspection.Problemf("GATE_CHANGES_CLASSES",
			"would give another class to images that get their labelled class today (%d)", len(changed)).
			With("images", firstNames(changed))
		o := c.object(k, draft.ObjectionChangesClasses, evidence{r, len(changed)}, p)
		o.Text += ": " + firstNames(changed)
	}
	if len(gone) > 0 {
		p := inspection.Problemf("GATE_CLASS_IMAGES_GONE",
			"has no image of these parts with a labelled class: %s", firstNames(gone)).
			With("parts", firstNames(gone))
		c.unchecked = append(c.unchecked, c.about(p))
	}
	if unjudged > 0 {
		p := inspection.Problemf("GATE_NOT_JUDGED", "could not judge %d images with a labelled class", unjudged)
		c.object(passesDefects, draft.ObjectionNotJudged, evidence{r, unjudged}, p)
	}
	return nil
}

// classChange describes the first region that only the draft puts into a wrong class, or returns "". An unsure answer
// is no class, because it neither passes nor sends a number to the PLC.
func classChange(im replay.ReplayImage, labels map[string]inspection.SortClass) string {
	if im.Baseline == nil || im.Draft == nil {
		return ""
	}
	has := func(j *inspection.Judgement, name string) bool {
		return slices.ContainsFunc(j.Regions, func(g inspection.RegionResult) bool { return g.Name == name })
	}
	for _, before := range im.Baseline.Regions {
		label := labels[before.Name]
		if _, number := before.Class(); number == 0 || number != label.Number {
			continue
		}
		for _, after := range im.Draft.Regions {
			isSame := after.Name == before.Name || after.Crop.Overlap(before.Crop) > testset.SamePlace &&
				!has(im.Draft, before.Name) && !has(im.Baseline, after.Name)
			if name, number := after.Class(); isSame && number != 0 && number != label.Number {
				return fmt.Sprintf("(%s: %s → %s)", after.Name, label.Name, name)
			}
		}
	}
	return ""
}

// objectClassChange is like classChange for objects, which it finds again by their places.
func objectClassChange(im replay.ReplayImage, labels map[string][]inspection.ClassLabel) string {
	if im.Baseline == nil || im.Draft == nil {
		return ""
	}
	for _, g := range im.Baseline.Regions {
		for i, label := range testset.MatchLabels(labels[g.Name], testset.BoxesOf(g)) {
			o := g.Objects[i]
			if _, number := g.OfObject(o.Number).Class(); number == 0 || number != label.Number {
				continue
			}
			if name, number := testset.ObjectAnswer(im.Draft, o.Box); number != 0 && number != label.Number {
				return fmt.Sprintf("(%s %d: %s → %s)", g.Name, o.Number, label.Name, name)
			}
		}
	}
	return ""
}
