package inspection

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// ConstantUser is a Checker whose settings may be valid for only one camera. Such settings are called constants, and
// include scales, offsets, colours and grey levels. Before the tool may judge a camera's frames, its constants must be
// recorded as valid for that camera. See ADR 0140.
type ConstantUser interface {
	// Constants describes the camera-specific settings that the tool uses for the given view and camera setup.
	Constants(r *Recipe, view string, o Optics) Constants
}

// OriginFile is the origin of a constant that was taken from an image file. Any other origin is the full name of the
// camera from whose image the constant was taken. See ADR 0140.
const OriginFile = "file"

// SizeInPixels begins the Constants.Values of a tool whose limits are sizes in pixels, without a scale or a master.
const SizeInPixels = "size in px"

// Constants describes a tool's camera-specific settings. The zero value means that the tool works with any camera.
type Constants struct {
	// Values is a fingerprint of the tool's camera-specific settings, excluding tolerances. It is empty if there are
	// none. Its format must never change, because it is stored in the database when a user confirms that the tool works
	// with a camera.
	Values string
	// Geometric says that the tool also depends on the frame's calibration and sensor region.
	Geometric bool
	// MeasuresLength says that the tool's results change with the camera's distance from the part.
	MeasuresLength bool
	// UsesPxPerMM says that Values includes the recipe's scale, which other tools and views may use too.
	UsesPxPerMM bool
	// OnlyScale says that the tool has no constant of its own, and relies only on the recipe's scale or a calibration.
	OnlyScale bool
	// LacksScale says that the tool cannot measure unless the frame has a calibration.
	LacksScale bool
	// Mastered is true if the tool has a master (a part of known size) that was measured with exactly this camera
	// setup.
	Mastered bool
	// Foreign is true if the tool's settings are known to have been made for a different camera setup. The first camera
	// to use the tool is then not accepted automatically, as it otherwise would be.
	Foreign bool
	// Proof is the accuracy required to confirm the tool for a camera. The tool must measure a known good part this
	// accurately, and must pass it.
	Proof Proof
}

// Proof specifies the accuracy required of a tool when it is verified on a known part. The zero Proof requires only
// that the part passes.
type Proof struct {
	Value string // Value names the measurement that is checked, such as "diameter".
	Unit  string // the unit of the compared value
	// Stated is true if the user enters the expected value, such as the known part's diameter. If it is false, the
	// expected value is 0, as for a colour difference.
	Stated bool
	Within float64 // Within is the largest allowed error, in Unit.
	// Share is the allowed error as a fraction of the measured value. If Within allows a larger error, Within applies.
	Share float64
	// Limit is set if the value has only this one limit, and therefore no tolerance width. The allowed error is then
	// MaxBias times the known part's distance from the limit.
	Limit *float64
}

// AllowedError returns how far the measured value may be from the known part's true value, in Unit.
func (p Proof) AllowedError(measured, truth float64) float64 {
	if p.Limit != nil {
		return MaxBias * math.Abs(truth-*p.Limit)
	}
	return max(p.Within, p.Share*math.Abs(measured))
}

// MaxBias is the largest allowed error when measuring a known part, as a fraction of the tolerance width. The limit
// comes from the standard type 1 gauge study, whose capability index Cgk falls to 0 at this error.
const MaxBias = 0.1

// maxScaleError is the relative error allowed in a recipe's px/mm scale when it is used to size defects. 2 % is one
// pixel in a 50 px box, which is about as accurate as a model's boxes get.
const maxScaleError = 0.02

// ImageWidth is a Proof.Value that asks the user to measure the width of the camera's field of view with a ruler. This
// confirms the px/mm scale for a model whose minimum defect size is in mm. A good part cannot confirm that scale,
// because it has no defect to measure.
const ImageWidth = "image_width"

// ConstantsOf returns the camera-specific settings of each tool that inspects the view, keyed by tool name. Tools
// without such settings are left out. A recipe without tools is treated as a single tool named "".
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

				MeasuresLength: true,
				UsesPxPerMM:    true,
				OnlyScale:      true,
			}
		}
		if user, ok := r.Tools[g.Tool].Checker.(ConstantUser); ok {
			c := user.Constants(r, view, o)
			if c.Values != "" || c.Geometric {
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

// MayHaveConstants reports whether the recipe may have camera-specific settings. This is the case if a tool is a
// ConstantUser or has a minimum defect size in mm. The receiver may be nil.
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

// Withhold discards the verdicts of the named tools, whose settings have not been confirmed for the frame's camera.
// Their regions become UNDETERMINED and their defects are dropped, but their measurements are kept for display. Other
// tools can still fail the frame. `why` is a message for the user, with the reason and the remedy.
func (j *Judgement) Withhold(tools []string, why string) {
	j.Regions = slices.Clone(j.Regions)
	if j.acceptsImage() {
		markRefused(j.Regions, func(g RegionResult) bool { return slices.Contains(tools, g.Tool) })
	}
	for i, g := range j.Regions {
		if slices.Contains(tools, g.Tool) {
			j.Regions[i].Verdict = Undetermined
			j.Regions[i].Score = 0
			j.Regions[i].Objects = slices.Clone(g.Objects)
			for k := range g.Objects {
				j.Regions[i].Objects[k].Verdict = Undetermined
			}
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
	case j.Verdict != Undetermined: // a frame that is already UNDETERMINED keeps its reason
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
