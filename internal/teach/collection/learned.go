package collection

import (
	"cmp"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/thresholds"
	"github.com/assay-vision/assay/models"
)

// learnedCrop is a whole image, or a region of an image, that a model has learned.
type learnedCrop struct {
	// heldOut has the crop's tool, region and held-out score. The score is 0 if the manifest has none, or if the recipe
	// no longer gives that region to the tool.
	heldOut inspection.Defect
	bad     bool
	parts   string         // parts is the digest of the boxes with which a detector of parts has learned the image.
	object  inspection.Box // object is the box of the object that the crop shows. It is zero for a whole region.
	class   int            // class is the number of the class with which a classifier has learned the crop, or else 0.
	// answer is a classifier's held-out class, which may be inspection.ClassUnsure. It is empty like heldOut's score.
	answer string
}

// learnedCrops returns the training images of the version's models, by their teach.TrainingKeys.
func (r result) learnedCrops() map[string][]learnedCrop {
	toolOf := map[string]string{}
	for _, g := range r.version.Recipe.Regions {
		toolOf[g.Name] = g.Tool
	}
	learned := map[string][]learnedCrop{}
	for tool, m := range r.taught {
		classes := inspection.ClassifierRules{Classes: m.Manifest.SortClasses()}
		for _, im := range m.Manifest.Training.Images {
			class, _ := classes.ByName(im.Class)
			crop := learnedCrop{
				heldOut: inspection.Defect{Tool: tool, Region: im.Region, Class: graph.Anomaly},
				bad:     im.Defective(),
				class:   class.Number,
				object:  im.ObjectBox(),
				parts:   im.PartLabels,
			}
			if slices.Contains(m.Manifest.Labels, im.Class) {
				crop.heldOut.Class = im.Class
			}
			if tool == "" || toolOf[im.Region] == tool {
				crop.heldOut.Score = im.HeldOutScore
				if r.version.Recipe.Tool(tool).Classifier != nil {
					crop.answer = im.HeldOutClass
				}
			}
			for _, key := range teach.TrainingKeys(im) {
				learned[key] = append(learned[key], crop)
			}
		}
	}
	return learned
}

// setSource decides where the image's score comes from. A held-out score applies only while the image has the label
// with which it was taught. For example, the line passes a bad part that the model has learned as good, however high
// that part's held-out score is. An image counts as held out only if each model that has learned
// its label has such a result.
func (im *image) setSource(learned map[string][]learnedCrop) {
	it := im.item
	im.source = thresholds.SourceChosen
	if it.FromProduction() {
		im.source = thresholds.SourceRecorded
	}
	if slices.ContainsFunc(testset.PartKeys(it), func(key string) bool { return len(learned[key]) > 0 }) {
		im.source = thresholds.SourceLearned
	}
	// A held-out score belongs to one image, and not to the other images of its part.
	var crops []learnedCrop
	for _, key := range append(models.ImageKeys(it.Image), it.ID) {
		if len(learned[key]) > 0 {
			crops = learned[key]
		}
	}
	if im.relabelled = slices.ContainsFunc(crops, im.hasOtherClass); im.relabelled {
		return
	}
	// A detector of parts has learned the image as neither good nor bad, and has no held-out score.
	crops = slices.DeleteFunc(slices.Clone(crops), func(c learnedCrop) bool { return c.parts != "" })
	scored := slices.DeleteFunc(slices.Clone(crops), func(c learnedCrop) bool { return c.class != 0 })
	if it.Kind == inspection.TestUndecided {
		// A frame that was collected with the same bytes as a taught file has never had a label.
		im.relabelled = len(learned[it.ID]) > 0 && len(scored) > 0
		return
	}
	if im.relabelled = im.contradicts(scored); im.relabelled {
		return
	}
	isHeldOut := map[string]bool{} // by tool
	for _, crop := range crops {
		hasResult := (crop.answer != "" || crop.heldOut.Score > 0) && im.findObject(&crop)
		isHeldOut[crop.heldOut.Tool] = isHeldOut[crop.heldOut.Tool] || hasResult
		if hasResult && crop.answer != "" {
			crop.heldOut.Class = crop.answer
			im.answers = append(im.answers, crop.heldOut)
		} else if hasResult {
			im.heldOut = append(im.heldOut, crop.heldOut)
		}
	}
	if len(crops) > 0 && !slices.Contains(slices.Collect(maps.Values(isHeldOut)), false) {
		im.source = thresholds.SourceHeldOut
	}
}

// findObject gives the held-out score of a learned object the number that the object has in the image's judgement. It
// returns false if the finder no longer sees that object, and true for a crop that is no object.
func (im *image) findObject(c *learnedCrop) bool {
	if c.object == (inspection.Box{}) {
		return true
	}
	for _, g := range cmp.Or(im.kept.Draft, &inspection.Judgement{}).Regions {
		if at := testset.ObjectAt(testset.BoxesOf(g), c.object); at >= 0 && g.Name == c.heldOut.Region {
			c.heldOut.Object = g.Objects[at].Number
			return true
		}
	}
	return false
}

// hasOtherClass reports whether a classifier has learned a crop of the image with another class than it has now, or a
// detector with other boxes of parts.
func (im *image) hasOtherClass(c learnedCrop) bool {
	if c.parts != "" {
		return c.parts != im.item.PartLabels.Digest()
	}
	if c.object != (inspection.Box{}) {
		label := testset.MatchLabels(im.objectLabels[c.heldOut.Region], []inspection.Box{c.object})[0]
		return c.class != 0 && label.Number != 0 && label.Number != c.class
	}
	label, isLabelled := im.classes[cmp.Or(c.heldOut.Region, inspection.WholeImage)]
	return c.class != 0 && isLabelled && label.Number != c.class
}

// misclassified returns the regions that clearly get another class than their label, or of which an object does.
func (im image) misclassified() (regions []string) {
	for _, g := range cmp.Or(im.kept.Draft, &inspection.Judgement{}).Regions {
		label, isLabelled := im.classes[g.Name]
		_, number := g.Class()
		isWrong := isLabelled && number != 0 && number != label.Number
		for i, label := range testset.MatchLabels(im.objectLabels[g.Name], testset.BoxesOf(g)) {
			_, number := g.OfObject(g.Objects[i].Number).Class()
			isWrong = isWrong || label.Number != 0 && number != 0 && number != label.Number
		}
		if isWrong {
			regions = append(regions, g.Name)
		}
	}
	return regions
}

// contradicts reports whether the image's label differs from that with which its crops were taught. A bad part can have
// good regions, so a good crop is no contradiction if all the marked defects lie elsewhere.
func (im *image) contradicts(crops []learnedCrop) bool {
	taughtBad := slices.ContainsFunc(crops, func(c learnedCrop) bool { return c.bad })
	if im.item.Kind.Truth() == inspection.TruthGood {
		return taughtBad
	}
	return slices.ContainsFunc(crops, func(c learnedCrop) bool {
		if c.bad || c.heldOut.Region == "" || len(im.item.Boxes) == 0 {
			return !taughtBad
		}
		return im.kept.Draft != nil && slices.ContainsFunc(im.kept.Draft.Regions, func(g inspection.RegionResult) bool {
			isInside := func(defect inspection.Box) bool { return g.Box.Overlap(defect) > 0 }
			return g.Name == c.heldOut.Region && slices.ContainsFunc(im.item.Boxes, isInside)
		})
	})
}

// relabelled counts the images whose label has changed since the version was taught. If the collection has the same
// bytes as a good and as a bad image, teaching takes the bad one, so teaching again would not help the good copy.
func (r result) relabelled() (n int32) {
	isBad := func(im image) bool { return im.item.Kind.Truth() == inspection.TruthDefective }
	for _, im := range r.images {
		isBadCopy := func(other image) bool { return isBad(other) && other.item.Image.SHA256 == im.item.Image.SHA256 }
		if im.relabelled && (isBad(im) || !slices.ContainsFunc(r.images, isBadCopy)) {
			n++
		}
	}
	return n
}
