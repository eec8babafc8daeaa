package inspection

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// ConstantUser is a Checker whose settings may come from a real set-up, such as a scale, an offset, a colour or a grey
// level. A node lets such a tool judge parts only at the cameras to which these constants are bound. See ADR 0116.
type ConstantUser interface {
	// Constants describes what the tool relies on in a view of its recipe, for frames with these optics.
	Constants(r *Recipe, view string, o Optics) Constants
}

// Constants describes what a tool has taken from a real set-up. A tool with the zero value works at any camera.
type Constants struct {
	// Values is a text that changes whenever a constant does, but not with a tolerance. Bindings store the text, so its
	// format must stay the same in later releases. Empty: the tool has no constant.
	Values string
	// Geometric says that the tool also depends on the frame's calibration and sensor region.
	Geometric bool
	// LacksScale says that the tool cannot measure unless the frame has a calibration.
	LacksScale bool
	// Mastered says that the recipe records a known part that was measured with these very optics.
	Mastered bool
	// Foreign says that the constants are known to come from other optics, so that their first use does not bind them.
	Foreign bool
	// Proof is what a known part must show, besides passing.
	Proof Proof
}

// Proof says how closely a tool must measure a known part. With the zero value, it is enough that the part passes.
type Proof struct {
	Value  string  // the Value.Name that is compared
	Unit   string  // of that value
	Stated bool    // a person states the true number; otherwise the true number is 0
	Within float64 // the largest difference from the true number, in the value's unit
	Share  float64 // the largest difference as a share of the measured number, if that is more than Within
}

// MaxBias is the share of a tolerance's width by which a known part may be measured wrongly. At this bias, the Cgk of a
// type 1 study is 0.
const MaxBias = 0.1

// maxScaleError is the share by which the scale of a minimum defect size may be wrong. That is one pixel of a box that
// is 50 px long, and a model's boxes are no more exact.
const maxScaleError = 0.02

// ImageWidth is the Proof.Value of a model whose classes have a minimum size in mm: the width of the camera's field of
// view. A good part has no defect by which to check the model's scale, so a person measures this width with a ruler.
const ImageWidth = "image_width"

// ConstantsOf returns the constants of those tools of a view that have any, by the tool's name. A recipe without tools
// is one tool, named "".
func (r *Recipe) ConstantsOf(view string, o Optics) map[string]Constants {
	all := map[string]Constants{}
	regions := r.ToolRegions(view)
	if len(r.Tools) == 0 {
		regions = []Region{{}}
	}
	for _, g := range regions {
		if scale := r.Scale(view); scale > 0 && r.Tool(g.Tool).hasSizeInMM() {
			all[g.Tool] = Constants{
				Values: fmt.Sprintf("%g px/mm", scale),
				Proof:  Proof{Value: ImageWidth, Unit: "mm", Stated: true, Share: maxScaleError},
			}
		}
		if user, ok := r.Tools[g.Tool].Checker.(ConstantUser); ok {
			if c := user.Constants(r, view, o); c.Values != "" || c.Geometric {
				all[g.Tool] = c
			}
		}
	}
	return all
}

func (t Tool) hasSizeInMM() bool {
	for _, rule := range t.Classes {
		if rule.MinSizeMM > 0 {
			return true
		}
	}
	return false
}

// MayHaveConstants reports whether one of the recipe's tools is a ConstantUser, or has a minimum size in mm. r may be
// nil.
func (r *Recipe) MayHaveConstants() bool {
	if r == nil {
		return false
	}
	for _, t := range r.Tools {
		if _, ok := t.Checker.(ConstantUser); ok || t.hasSizeInMM() {
			return true
		}
	}
	return r.Tool("").hasSizeInMM()
}

// Withhold makes the regions of some tools UNDETERMINED, because their constants are not confirmed for the frame's
// camera. It drops the defects of those tools, and keeps their values for people to see. A defect of another tool still
// fails the frame. why gives the reason and the remedy.
func (j *Judgement) Withhold(tools []string, why string) {
	j.Regions = slices.Clone(j.Regions)
	if j.acceptsImage() {
		markRefused(j.Regions, func(g RegionResult) bool { return slices.Contains(tools, g.Tool) })
	}
	for i, g := range j.Regions {
		if slices.Contains(tools, g.Tool) {
			j.Regions[i].Verdict = Undetermined
			j.Regions[i].Score = 0
		}
	}
	j.Defects = slices.DeleteFunc(slices.Clone(j.Defects), func(d Defect) bool {
		return slices.Contains(tools, d.Tool)
	})
	for i := range j.Defects {
		j.Defects[i].ID = i + 1
	}
	switch called := j.Called(); {
	case len(called) > 0 && (called[0].Verdict == Fail || j.Reason == ReasonCount):
	case j.Verdict != Undetermined: // a frame that is refused already keeps its reason
		j.Verdict = Undetermined
		j.Reason = ReasonUnconfirmed
	}
	if j.Detail != "" {
		why += "; with the unconfirmed constants: " + j.Detail
	}
	j.Detail = fmt.Sprintf("tool %s: %s", cmp.Or(strings.Join(tools, ", "), "model"), why)
	j.Source = SourceRule
	j.Reduced = nil
}
