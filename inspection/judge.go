package inspection

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Judge turns the output of the models and tools into a verdict, by applying the recipe's rules.
//
// A model's detection (a candidate) is "called" if it counts as a defect. For that, its score must reach review_at or
// reject_at. Even then, it is not called in these cases:
//   - Its class is ignored.
//   - Its longer side is below the minimum size. A minimum in mm is skipped if the view has no scale.
//   - It lies entirely inside one exclude region.
//   - The view has include regions, and it touches none of them.
//   - The frame is shifted against its template, and it lies entirely beyond that template.
//
// The verdict is the strictest of all the rows below that apply. An extra candidate or a higher score can therefore
// only make the verdict stricter.
//
//	condition                                            verdict       reason
//	no recipe (candidates are ignored)                   UNDETERMINED  UNKNOWN_RECIPE
//	the model did not finish (candidates are ignored)    UNDETERMINED  MODEL_OUTPUT
//	image statistics are missing or not finite           UNDETERMINED  MODEL_OUTPUT
//	a candidate has an invalid score or box (dropped)    UNDETERMINED  MODEL_OUTPUT
//	the part was not located, or is shifted too far      UNDETERMINED  ALIGNMENT
//	the part is too long or too short at one end         UNDETERMINED  ALIGNMENT
//	the camera repeated an image                         UNDETERMINED  REPEATED_IMAGE
//	the image is outside the recipe's quality limits     UNDETERMINED  IMAGE_LIMITS
//	the image has the wrong size (*)                     UNDETERMINED  IMAGE_LIMITS
//	the recipe uses pixels but states no image size      UNDETERMINED  IMAGE_LIMITS
//	the image does not suit the model or template (*)    UNDETERMINED  REFERENCE
//	a class without a rule reaches report_at             UNDETERMINED  UNKNOWN_CLASS
//	a truncated model output may hide a defect           UNDETERMINED  MODEL_OUTPUT, unless a defect gives FAIL
//	the view is unknown, or no tool checks it            UNDETERMINED  REFERENCE
//	a tool's region extends beyond the image (skipped)   UNDETERMINED  ALIGNMENT or IMAGE_LIMITS
//	a shift leaves an include region partly unseen       UNDETERMINED  ALIGNMENT
//	a tool gave no result, or a NaN value                UNDETERMINED  MODEL_OUTPUT
//	a tool cannot judge its region                       UNDETERMINED  IMAGE_LIMITS
//	too many objects, or none in a black or white image  UNDETERMINED  IMAGE_LIMITS
//	an object reaches the border, and is not ignored     REVIEW        DEFECT
//	the border cuts the part in a belt's window          REVIEW        DEFECT
//	an object is outside its ranges, or has two classes  REVIEW        DEFECT
//	a defect is called                                   FAIL, REVIEW  DEFECT
//	a count, barcode or measurement is wrong             FAIL          DEFECT, at its position or whole region
//	doubtful boxes decide whether a count is wrong       REVIEW        DEFECT
//	only limits that teaching has offered admit a count  REVIEW        DEFECT
//	something stands out between a detector's boxes      REVIEW        DEFECT
//	a classifier's good classes score too low            REVIEW        DEFECT, with the likeliest other class
//	a Classifier's class may not pass in its region          FAIL          DEFECT
//	a Classifier's answer is unsure                          REVIEW, FAIL  DEFECT
//	more defects are called than allowed                 FAIL          COUNT, even if one alone gives FAIL
//	none of these                                        PASS
//
// (*) The recipe's regions and sizes are meaningless for such an image. Candidates are kept as evidence, but none is
// called.
//
// FAIL is stricter than UNDETERMINED, so a defect that reaches reject_at fails the frame even if an UNDETERMINED row
// applies too. Whenever such a row applies, Source is SourceRule instead of SourceModel. Dismissing the defects then
// cannot make the frame pass (see Effective).
//
// Regions move with the part, but boxes stay in frame pixels. If the recipe has tools, each region is judged by its
// tool's rules, and a defect must touch that region. An include region then restricts only the tool regions that it
// overlaps.
//
// If Observation.CrossClassIoU is set, overlapping defects of different classes are reduced to one. The strictest
// verdict wins, and then the highest score. max_count is checked before this step, and max_defects after it.
//
// Ruling.Defects starts with all called defects, FAIL before REVIEW, each sorted by descending score. Up to
// MaxCandidates other candidates that reach report_at follow, best first. That limit does not affect the verdict. A
// candidate whose class has no rule has the verdict UNDETERMINED.
func (r *Recipe) Judge(o Observation) Ruling {
	switch {
	case r == nil:
		return Ruling{
			Source: SourceRule,
			Reason: ReasonUnknownRecipe,
			Detail: "there is no recipe to apply",
		}
	case !o.Completed:
		return Ruling{
			Source: SourceRule,
			Reason: ReasonModelOutput,
			Detail: "the model did not finish or an output is missing",
		}
	}
	c := &evaluation{
		recipe:   r,
		tool:     r.Tool(""),
		view:     o.View,
		facts:    o.Facts,
		scale:    r.Scale(o.View),
		lighting: o.Lighting,
	}
	c.geometryValid = true
	c.foundNoObject = r.Image.MinSharpnessFromContrast != nil && r.findsNoObject(o)
	c.checkImageFacts(o.Facts, o.NotLocated)
	if o.Misshapen != nil {
		c.refuseByLocator(CauseWrongShape, o.Misshapen)
	}
	c.checkInput(o.InputMismatch)
	if !c.checkSize(o) {
		c.invalidateGeometry()
	}
	c.checkRegionsSeen()
	switch {
	case len(r.Tools) > 0:
		c.evaluateTools(o)
	case r.Classifier != nil:
		c.sortWholeImage(o)
	default:
		c.evaluateCandidates(o)
		c.checkMaxCounts(c.called)
		c.completeOutput(o)
		c.recordWholeImageCounts()
	}
	c.checkMaxDefects()
	c.checkCutPart()
	ruling := c.ruling()
	ruling.Regions = c.regions
	ruling.Codes = c.codes
	ruling.Refusals = c.refused
	ruling.Heatmap = o.Heatmap
	ruling.Misshapen = o.Misshapen != nil
	return ruling
}

// evaluation collects the intermediate results while Recipe.Judge works on a frame, or on one region of the frame.
type evaluation struct {
	recipe *Recipe
	tool   Tool
	region *Region // the region being judged, or nil for the whole image
	view   string
	// facts contains the image's statistics and the part's position. It is nil if the image was not measured.
	facts    *ImageFacts
	lighting string
	scale    float64
	// geometryValid is false if the recipe's regions and pixel sizes do not fit this image, for example because the
	// image has the wrong size.
	geometryValid bool
	// foundNoObject is true if the recipe allows for empty images, and has found no object in this one.
	foundNoObject bool
	refusals      []refusal
	called        []Defect
	kept          []Defect
	exceeded      []string // exceeded contains a message for each limit on the number of defects that was exceeded.
	// notes contains a message for each defect that no score explains, such as a measurement out of limits.
	notes   []string
	regions []RegionResult
	refused map[string]string // refused maps the name of each region that could not be judged to the reason.
	codes   []CodeReading
	values  []Value
	edges   []Edge
	warning string
	// classEvidence has the same meaning as in [RegionResult].
	classEvidence *ClassEvidence

	object  *ObjectResult  // object is the object being judged, or nil. Only its number and its finder's answer are set.
	objects []ObjectResult // objects contains the results so far, if the region being judged has an ObjectRule.
}

// RepeatedImageDetail is the detail of a judgement with ReasonRepeatedImage.
const RepeatedImageDetail = "the image equals the camera's previous frame: check whether the camera is frozen, or " +
	"write refuse_repeated: false into the recipe's image if identical images are expected"

// checkImageFacts checks the image against the recipe's limits. The comparisons are negated so that a NaN limit fails
// the check.
func (c *evaluation) checkImageFacts(f *ImageFacts, notLocated error) {
	if f == nil {
		c.refuse(ReasonModelOutput, "the image was not measured")
		return
	}
	if !finite(f.Mean, f.Contrast, f.Sharpness, f.ShiftX, f.ShiftY) {
		c.refuse(ReasonModelOutput,
			"a measurement of the image is not finite: mean %v, contrast %v, sharpness %v, shift %v %v",
			f.Mean, f.Contrast, f.Sharpness, f.ShiftX, f.ShiftY)
		return
	}
	if c.recipe.Reference.Align == AlignTranslation {
		shift := math.Hypot(f.ShiftX, f.ShiftY)
		limit := c.recipe.Reference.MaxShiftPx
		switch {
		case !f.Aligned:
			c.refuseFor(ReasonAlignment,
				Problemf(CauseNotLocated, "the shift against the reference could not be measured"))
		case !(shift <= limit):
			const format = "the image is shifted by %.2f px against the reference, max_shift_px is %g"
			c.refuseFor(ReasonAlignment, beyondLimit(CauseShifted, format, shift, limit))
		}
	}
	if p := f.Pose; c.recipe.Reference.Align.Locates() && (p == nil || !finite(p.X, p.Y, p.Angle)) {
		c.refuseByLocator(CauseNotLocated, cmp.Or(notLocated, ErrNotLocated))
		c.invalidateGeometry()
	}
	l := c.recipe.Image
	if f.Repeated && !l.AllowRepeated {
		c.refuse(ReasonRepeatedImage, "%s", RepeatedImageDetail)
	}
	c.checkMinimum(CauseTooDark, "mean", f.Mean, l.MinMean)
	if l.MaxMean != nil && !(f.Mean <= *l.MaxMean) {
		c.refuseFor(ReasonImageLimits,
			beyondLimit(CauseTooBright, "mean %.2f is above max_mean %g", f.Mean, *l.MaxMean))
	}
	c.checkMinimum(CauseLowContrast, "contrast", f.Contrast, l.MinContrast)
	if err := l.CheckScale(*f); err != nil {
		c.refuse(ReasonImageLimits, "%v", err)
		return
	}
	c.checkBlur(*f)
	if err := l.Profile.Check(*f); err != nil {
		c.refuse(ReasonImageLimits, "%v", err)
	}
	if l.MaxSharpness != nil && !(f.Sharpness <= *l.MaxSharpness) {
		c.refuseFor(ReasonImageLimits,
			beyondLimit(CauseNoisy, "sharpness %.2f is above max_sharpness %g", f.Sharpness, *l.MaxSharpness))
	}
}

func (c *evaluation) checkMinimum(code ProblemCode, name string, value float64, limit *float64) {
	if limit != nil && !(value >= *limit) {
		c.refuseFor(ReasonImageLimits, beyondLimit(code, name+" %.2f is below min_"+name+" %g", value, *limit))
	}
}

// checkInput keeps the frame from passing if `mismatch` is not empty. `mismatch` says why the image is unsuitable for
// the model.
func (c *evaluation) checkInput(mismatch string) {
	if mismatch != "" {
		c.refuse(ReasonReference, "%s", mismatch)
		c.invalidateGeometry()
	}
}

// invalidateGeometry records that the recipe's coordinates and scale cannot be applied to this image. The model's
// detections are still stored, but none counts as a defect.
func (c *evaluation) invalidateGeometry() {
	c.geometryValid = false
	c.scale = 0
}

// evaluateCandidates checks each of a model's detections against the recipe's rule for its class.
func (c *evaluation) evaluateCandidates(o Observation) {
	for i := range o.Candidates {
		c.evaluateCandidate(i, o.Candidates[i])
	}
	c.checkTruncation(o.TruncationScore)
}

// completeOutput applies the rules that need all of a model's detections at once, such as removing overlaps.
func (c *evaluation) completeOutput(o Observation) {
	c.suppressOverlaps(o.CrossClassIoU)
	c.checkParts(o)
	for _, distribution := range o.Distributions {
		c.checkIgnoredScore(distribution)
	}
}

// evaluateCandidate validates one of the model's detections, and decides whether it counts as a defect.
func (c *evaluation) evaluateCandidate(i int, k Candidate) {
	switch {
	case !finite(k.Score, k.Box.X1, k.Box.Y1, k.Box.X2, k.Box.Y2, k.Polygon.Area()):
		c.refuse(ReasonModelOutput, "candidate %d (%s): score %v or box %v is not finite", i, k.Class, k.Score, k.Box)
		return
	case k.Score < 0 || k.Score > 1:
		c.refuse(ReasonModelOutput, "candidate %d (%s): score %v is outside 0..1", i, k.Class, k.Score)
		return
	case k.Box.X2 < k.Box.X1 || k.Box.Y2 < k.Box.Y1:
		c.refuse(ReasonModelOutput, "candidate %d (%s): box %v is inverted", i, k.Class, k.Box)
		return
	}
	d, callable := c.locate(k)
	report := reaches(k.Score, c.recipe.ReportAt)
	rule, known := c.tool.Rule(k.Class)
	if known {
		d.Code = rule.Code
		d.Severity = rule.Severity
		d.Verdict = c.classVerdict(rule, d, callable)
		d.Called = d.Verdict != Pass
	} else if report {
		d.Verdict = Undetermined
		c.refuse(ReasonUnknownClass, "class %q (score %.3f) has no rule in the recipe", k.Class, k.Score)
	}
	switch {
	case d.Called:
		c.called = append(c.called, d)
	case report:
		c.kept = append(c.kept, d)
	}
}

// checkIgnoredScore catches a defect whose score a classifier has spread over several classes, so that none reaches its
// threshold. The sign of this is a low score for the good (ignored) classes. If their total is below min_ignored_score,
// the most likely defect class is reported for REVIEW.
func (c *evaluation) checkIgnoredScore(distribution []Candidate) {
	var topDefect *Candidate
	ignored, ignores := 0.0, false
	for i, k := range distribution {
		if c.tool.CountsAsGood(k.Class) {
			ignored += k.Score
			ignores = true
		} else if topDefect == nil || k.Score > topDefect.Score {
			topDefect = &distribution[i]
		}
	}
	if !ignores || topDefect == nil || reaches(ignored, c.recipe.MinIgnoredScore) {
		return
	}
	d, callable := c.locate(*topDefect)
	encloses := func(other Defect) bool { return other.Box.encloses(d.Box) }
	if !callable || slices.ContainsFunc(c.called, encloses) {
		return
	}
	rule, _ := c.tool.Rule(d.Class)
	d.Code = rule.Code
	d.Severity = rule.Severity
	d.Called = true
	d.Verdict = Review
	c.kept = slices.DeleteFunc(c.kept, func(other Defect) bool {
		return other.Class == d.Class && other.Box == d.Box
	})
	c.call(d, fmt.Sprintf("the part does not clearly look good: it scores %.3f, and min_ignored_score is %g",
		ignored, c.recipe.MinIgnoredScore))
}

// classVerdict applies a rule's thresholds to detection d. It returns FAIL or REVIEW, or PASS if d does not count as a
// defect.
func (c *evaluation) classVerdict(rule ClassRule, d Defect, callable bool) Verdict {
	switch {
	case rule.Ignore, !callable, !c.largeEnough(rule, d):
		return Pass
	case reaches(d.Score, rule.RejectAt):
		return Fail
	case reaches(d.Score, rule.ReviewAt):
		return Review
	}
	return Pass
}

// largeEnough reports whether a defect's longer side reaches the rule's minimum size.
func (c *evaluation) largeEnough(rule ClassRule, d Defect) bool {
	size := d.longerSide() + sizeEpsilon
	// Convert `size` to mm rather than measuring BoxMM, whose coordinates each have their own rounding error.
	return !(size < rule.MinSizePx || d.BoxMM != nil && size/c.scale < rule.MinSizeMM)
}

// longerSide returns the size that a rule's minimum applies to, in pixels.
func (d Defect) longerSide() float64 {
	if d.Polygon != nil {
		return d.Polygon.length()
	}
	b := *cmp.Or(d.TemplateBox, &d.Box)
	return max(b.W(), b.H())
}

// sizeEpsilon is a tolerance for rounding errors in box sizes, in pixels. It ensures that a defect of exactly the
// minimum size is reported.
const sizeEpsilon = 1e-3

// reaches reports whether score >= threshold. It compares in float32, because models compute in float32. In float64, a
// model's score of 0.9 would fall just short of a threshold of 0.9.
func reaches(score, threshold float64) bool {
	return !(float32(score) < float32(threshold))
}

// suppressOverlaps sorts the defects and applies cross-class non-maximum suppression.
func (c *evaluation) suppressOverlaps(limit float64) {
	slices.SortFunc(c.called, compareDefects)
	slices.SortFunc(c.kept, compareDefects)
	if limit <= 0 {
		return
	}
	all := suppressAcrossClasses(slices.Concat(c.called, c.kept), limit)
	n := 0
	for n < len(all) && all[n].Called {
		n++
	}
	c.called = all[:n:n]
	c.kept = all[n:]
}

// checkMaxDefects checks the frame's total number of defects against the recipe's max_defects.
func (c *evaluation) checkMaxDefects() {
	if limit := c.recipe.MaxDefects; limit > 0 && len(c.called) > limit {
		c.exceeded = append(c.exceeded, fmt.Sprintf("%d defects are more than the %d allowed", len(c.called), limit))
	}
	slices.Sort(c.exceeded)
}

// checkMaxCounts counts the defects for each tool and class, and checks each count against the class's max_count.
func (c *evaluation) checkMaxCounts(called []Defect) {
	type key struct{ tool, class string }
	counts := map[key]int{}
	for _, d := range called {
		counts[key{d.Tool, d.Class}]++
	}
	for k, n := range counts {
		if rule, _ := c.recipe.Tool(k.tool).Rule(k.class); rule.MaxCount > 0 && n > rule.MaxCount {
			c.exceeded = append(c.exceeded,
				fmt.Sprintf("%d of %s are more than the %d allowed", n, plantName(k.class, rule.Labels), rule.MaxCount))
		}
	}
}

// ruling combines the defects and problems that c has collected into the final verdict.
func (c *evaluation) ruling() Ruling {
	verdicts := []Verdict{Pass}
	out := Ruling{Source: SourceModel}
	var details []string
	if len(c.called) > 0 {
		verdicts = append(verdicts, c.called[0].Verdict)
		details = append(details, c.recipe.describeDefects(c.called))
	}
	details = append(details, c.notes[:min(len(c.notes), maxRefusalDetails)]...)
	if len(c.exceeded) > 0 {
		verdicts = append(verdicts, Fail)
		details = append(details, c.exceeded...)
	}
	if len(c.refusals) > 0 {
		verdicts = append(verdicts, Undetermined)
		out.Source = SourceRule
		out.Cause = c.cause()
		details = append(details, refusalDetails(c.refusals)...)
	}
	if c.lighting != "" {
		out.LightingNote = lightingPrefix + c.lighting
		details = append(details, out.LightingNote)
	}
	out.Verdict = Strictest(verdicts...)
	out.Reason = c.reason(out.Verdict)
	out.Detail = strings.Join(details, "; ")
	out.Defects = append(c.called, c.kept[:min(len(c.kept), max(c.recipe.MaxCandidates, 0))]...)
	for i := range out.Defects {
		out.Defects[i].ID = i + 1
	}
	return out
}

// reason returns the reason code for verdict v.
func (c *evaluation) reason(v Verdict) Reason {
	switch v {
	case Pass:
		return ReasonNone
	case Undetermined:
		return firstRefusal(c.refusals).reason
	case Fail:
		// Prefer ReasonCount, because a count limit still applies if an operator dismisses the worst defect.
		if len(c.exceeded) > 0 {
			return ReasonCount
		}
	case Review:
	}
	return ReasonDefect
}

// compareDefects sorts FAIL defects first, then REVIEW defects, and then the detections that do not count. Within each
// group, the highest score comes first. The other keys only break ties.
func compareDefects(a, b Defect) int {
	return cmp.Or(
		cmp.Compare(b.calledRank(), a.calledRank()),
		cmp.Compare(b.Score, a.Score),
		cmp.Compare(a.Class, b.Class),
		cmp.Compare(a.Box.Y1, b.Box.Y1), cmp.Compare(a.Box.X1, b.Box.X1),
		cmp.Compare(a.Box.Y2, b.Box.Y2), cmp.Compare(a.Box.X2, b.Box.X2),
		cmp.Compare(a.Region, b.Region),
		cmp.Compare(a.Object, b.Object),
		cmp.Compare(a.ValueName(), b.ValueName()),
	)
}

func (d Defect) calledRank() int {
	if !d.Called {
		return 0
	}
	return 1 + int(d.Verdict.rank())
}
