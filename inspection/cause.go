package inspection

import (
	"cmp"
	"fmt"
	"slices"
)

// These causes say more exactly than a Reason why an image was not judged. A tool has further causes of its own, which
// it reports with ToolResult.Refuse. The comments name the parameters.
const (
	CauseImageSize      ProblemCode = "IMAGE_SIZE"      // size, expected
	CauseSizeNotStated  ProblemCode = "SIZE_NOT_STATED" // size
	CauseTooDark        ProblemCode = "TOO_DARK"        // value, limit
	CauseTooBright      ProblemCode = "TOO_BRIGHT"      // value, limit
	CauseLowContrast    ProblemCode = "LOW_CONTRAST"    // value, limit
	CauseBlurred        ProblemCode = "BLURRED"         // value, limit
	CauseNoisy          ProblemCode = "NOISY"           // value, limit
	CauseShifted        ProblemCode = "SHIFTED"         // value, limit, both in pixels
	CauseEdgeUnseen     ProblemCode = "EDGE_UNSEEN"     // value, limit, both in pixels
	CauseUnknownView    ProblemCode = "UNKNOWN_VIEW"    // view
	CauseNotLocated     ProblemCode = "NOT_LOCATED"     // guard, if one of the locator's guards refused the frame
	CauseWrongShape     ProblemCode = "WRONG_SHAPE"     // guard
	CauseRegionOutside  ProblemCode = "REGION_OUTSIDE"
	CauseTooManyObjects ProblemCode = "TOO_MANY_OBJECTS" // value, limit
	CauseBlankImage     ProblemCode = "BLANK_IMAGE"
	// CauseCheckRefused stands for a tool's refusal that has no code of its own.
	CauseCheckRefused ProblemCode = "CHECK_REFUSED"
)

// CauseCode returns the code of j.Cause. It returns j.Reason if j has no cause, as for a late frame or an older record.
func (j Judgement) CauseCode() string {
	return cmp.Or(string(j.Cause.Code), string(j.Reason))
}

// Refuse records that the tool cannot judge its region. It keeps the problem's code and text, but no parameters.
func (r *ToolResult) Refuse(p Problem) {
	r.Undetermined = p.Text
	r.Cause = p.Code
}

// Refused returns the result of a tool that cannot judge its region, and has nothing else to report.
func Refused(p Problem) (r ToolResult) {
	r.Refuse(p)
	return r
}

// refusal is a reason why the frame cannot be judged reliably, and so must not pass.
type refusal struct {
	reason  Reason
	problem Problem
	region  string // region is empty if the refusal concerns the whole image.
}

const maxRefusalDetails = 5

// refuse records a reason why the frame cannot pass, if the reason has no finer cause. Only the first few reasons get a
// message, because a broken model output can cause thousands.
func (c *evaluation) refuse(reason Reason, format string, args ...any) {
	p := Problem{Code: ProblemCode(reason)}
	if len(c.refusals) < maxRefusalDetails {
		p.Text = fmt.Sprintf(format, args...)
	}
	c.refuseFor(reason, p)
}

// refuseFor records a reason why the frame cannot pass, together with its cause.
func (c *evaluation) refuseFor(reason Reason, cause Problem) {
	c.refusals = append(c.refusals, refusal{reason: reason, problem: cause})
}

// beyondLimit describes a property of the image that is outside its limit. The format takes the value and the limit.
func beyondLimit(code ProblemCode, format string, value, limit float64) Problem {
	return Problemf(code, format, value, limit).Prefixed(plainCauses[code]).
		With("value", *Rounded(value, 2)).With("limit", limit)
}

// plainCauses introduce the figures of beyondLimit for a reader who does not know the recipe's keys.
var plainCauses = map[ProblemCode]string{
	CauseTooDark:     "the image is too dark: ",
	CauseTooBright:   "the image is too bright: ",
	CauseLowContrast: "the image has too little contrast: ",
	CauseBlurred:     "the image is blurred: ",
	CauseNoisy:       "the image is too noisy: ",
}

// cause returns the cause of the refusal to report, or the zero Problem. It omits the text, which is part of the
// judgement's Detail.
func (c *evaluation) cause() Problem {
	if len(c.refusals) == 0 {
		return Problem{}
	}
	first := firstRefusal(c.refusals)
	first.problem.Text = ""
	if first.region != "" {
		return first.problem.With("region", first.region)
	}
	return first.problem
}

// refusalOrder ranks the reasons for an UNDETERMINED verdict. If several apply, the first in this list is reported.
// Malfunctions come before failed checks.
var refusalOrder = []Reason{
	ReasonModelOutput,
	ReasonRepeatedImage,
	ReasonImageLimits,
	ReasonAlignment,
	ReasonReference,
	ReasonUnknownClass,
}

// sizeCauses precede the other causes of their reason, because a limit such as the sharpness suits only one size.
var sizeCauses = []ProblemCode{CauseImageSize, CauseSizeNotStated}

// firstRefusal returns the refusal to report. Of equal refusals it returns the one that was found first, so a dark
// image is reported as dark, although it also lacks contrast and sharpness.
func firstRefusal(rs []refusal) refusal {
	return slices.MinFunc(rs, func(a, b refusal) int {
		return cmp.Or(
			cmp.Compare(slices.Index(refusalOrder, a.reason), slices.Index(refusalOrder, b.reason)),
			cmp.Compare(slices.Index(sizeCauses, b.problem.Code), slices.Index(sizeCauses, a.problem.Code)),
		)
	})
}

func refusalDetails(rs []refusal) []string {
	var out []string
	for _, r := range rs[:min(len(rs), maxRefusalDetails)] {
		out = append(out, r.problem.Text)
	}
	if more := len(rs) - maxRefusalDetails; more > 0 {
		out = append(out, fmt.Sprintf("and %d more causes", more))
	}
	return out
}
