package cfx

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/report/partdetails"
)

// These are the values of the CFX enums TestResult and VerificationResult. Never omit a TestResult, because the
// official CFX library treats a missing value as Passed.
const (
	passed  = "Passed"
	failed  = "Failed"
	errored = "Error"
	aborted = "Aborted"

	notVerified = "NotVerifiedYet"
	confirmed   = "DefectConfirmed"
	rejected    = "DefectRejected"
)

type unitsInspected struct {
	TransactionID       string `json:"TransactionId"`
	InspectionMethod    string `json:"InspectionMethod"`
	SamplingInformation struct {
		SamplingMethod string `json:"SamplingMethod"`
	} `json:"SamplingInformation"`
	Inspector struct {
		ActorType string `json:"ActorType"`
	} `json:"Inspector"`
	RecipeName     string `json:"RecipeName"`
	RecipeRevision string `json:"RecipeRevision"`
	InspectedUnits []unit `json:"InspectedUnits"`
}

type unit struct {
	UnitIdentifier string `json:"UnitIdentifier,omitempty"`
	OverallResult  string `json:"OverallResult"`
	Verification   string `json:"Verification"`
	Inspections    []step `json:"Inspections"`
}

// step corresponds to the CFX class Inspection. A step usually describes one frame. It can also give another reason why
// the part did not pass, such as a missing image.
type step struct {
	UniqueIdentifier    string    `json:"UniqueIdentifier"`
	InspectionName      string    `json:"InspectionName"`
	InspectionStartTime time.Time `json:"InspectionStartTime,omitzero"`
	InspectionEndTime   time.Time `json:"InspectionEndTime,omitzero"`
	Result              string    `json:"Result"`
	Verification        string    `json:"Verification"`
	Comments            string    `json:"Comments,omitempty"`
	Error               string    `json:"Error,omitempty"`
	// Both lists are written even if they are empty. If a key is missing, python-ipc-cfx 0.0.2 adds a defect to a
	// failed inspection, and a failed measurement to a passed one.
	DefectsFound []defect    `json:"DefectsFound"`
	Measurements [0]struct{} `json:"Measurements"`
}

type defect struct {
	UniqueIdentifier   string  `json:"UniqueIdentifier"`
	DefectCode         string  `json:"DefectCode"`
	DefectCategory     string  `json:"DefectCategory"`
	Description        string  `json:"Description"`
	RegionOfInterest   *region `json:"RegionOfInterest,omitempty"`
	Verification       string  `json:"Verification"`
	VerificationDetail string  `json:"VerificationDetail,omitempty"`
}

// region is a closed outline in millimetres.
type region struct {
	StartPointX    float64 `json:"StartPointX"`
	StartPointY    float64 `json:"StartPointY"`
	RegionSegments []point `json:"RegionSegments"`
}

type point struct {
	X float64 `json:"X"`
	Y float64 `json:"Y"`
}

// UnitsInspected builds the CFX message for one run of a part. OverallResult is Passed only if all results are PASS and
// the interlock's decision d allows the part. CFX has no REVIEW verdict, so REVIEW becomes Failed with NotVerifiedYet.
func UnitsInspected(source string, run trace.Run, d interlock.Decision, results []inspection.Result) Envelope {
	u := unit{UnitIdentifier: run.Serial, Verification: notVerified}
	verdict := run.Verdict
	// The results may be newer than run.Verdict, so report the strictest of all these verdicts.
	for _, r := range results {
		verdict = inspection.Strictest(verdict, r.Effective.Verdict)
		u.Inspections = append(u.Inspections, frameStep(r))
	}
	for _, r := range results {
		if v := verification(r.Effective); v != notVerified && r.Effective.Verdict == verdict {
			u.Verification = v
		}
	}
	addStep := func(name, result, why string) {
		u.Inspections = append(u.Inspections, step{
			DefectsFound:     []defect{},
			UniqueIdentifier: string(run.ID) + "/" + name,
			InspectionName:   name,
			Result:           result,
			Verification:     notVerified,
			Error:            why,
		})
	}
	for _, view := range run.Missing() {
		addStep(view, errored, "the view is missing")
	}
	for _, f := range run.Inherited {
		name := strings.TrimSpace(fmt.Sprintf("run %d %s", f.Ordinal, f.View))
		if f.Station != "" {
			name += fmt.Sprintf(" of %q at %s/%s", f.Serial, f.Line, f.Station)
		}
		addStep(name, failed, "a defect, an operator's rejection or a hold from that inspection still applies")
	}
	u.OverallResult = testResult(verdict)
	if !d.Allowed() && verdict == inspection.Pass {
		u.OverallResult = errored
		if run.Replaced {
			u.OverallResult = aborted
		}
		addStep("interlock", u.OverallResult, d.Why())
	}
	body := unitsInspected{
		TransactionID:    guid("part/" + string(run.ID)),
		InspectionMethod: "AOI",
		RecipeName:       run.Recipe,
		RecipeRevision:   strconv.Itoa(run.RecipeRevision),
		InspectedUnits:   []unit{u},
	}
	body.SamplingInformation.SamplingMethod = "NoSampling"
	body.Inspector.ActorType = "Robot"
	// Include the overall result in the message ID. The revision alone is not unique, because a restored database may
	// reuse revision numbers.
	id := fmt.Sprintf("%s.%d.%s", run.ID, run.Revision, u.OverallResult)
	return envelope("CFX.Production.TestAndInspection.UnitsInspected", source, id, body)
}

func testResult(v inspection.Verdict) string {
	switch v {
	case inspection.Pass:
		return passed
	case inspection.Fail, inspection.Review:
		return failed
	default:
		return errored
	}
}

func verification(e inspection.EffectiveVerdict) string {
	switch {
	case e.Source == inspection.SourceOperator && e.Verdict == inspection.Pass:
		return rejected
	case e.Source == inspection.SourceOperator && e.Verdict == inspection.Fail:
		return confirmed
	}
	return notVerified
}

func frameStep(r inspection.Result) step {
	s := step{
		UniqueIdentifier:    string(r.ID),
		InspectionName:      cmp.Or(r.Frame.View, "image"),
		InspectionStartTime: r.Received.UTC(),
		InspectionEndTime:   r.Recorded.UTC(),
		Result:              testResult(r.Effective.Verdict),
		Verification:        verification(r.Effective),
		Comments:            r.Effective.Verdict.String(),
		DefectsFound:        []defect{},
	}
	// Report measured values as text in Comments. CFX's numeric Measurements would need a "$type" property, which the
	// Java implementation of CFX refuses.
	for _, g := range r.MeasuredRegions() {
		for _, v := range g.Values {
			s.Comments += fmt.Sprintf("; %s: %v", g.Name, v)
		}
	}
	// UnitsInspected has no place for a plant's own fields either. They come last, so that a reader can find the JSON.
	if r.Frame.Fields != "" {
		s.Comments += "; fields: " + string(r.Frame.Fields)
	}
	if s.Result == errored {
		s.Error = string(r.Effective.Reason)
	}
	for _, d := range partdetails.Reported(&r) {
		if d.Decision == inspection.Escape {
			s.DefectsFound = append(s.DefectsFound, defect{
				UniqueIdentifier: string(r.ID) + "/" + d.By.ID,
				DefectCode:       cmp.Or(d.By.Code, d.By.Class, "escape"),
				DefectCategory:   d.By.Class,
				Description:      "found by an operator",
				Verification:     confirmed,
			})
		} else {
			s.DefectsFound = append(s.DefectsFound, modelDefect(r.ID, d))
		}
	}
	return s
}

func modelDefect(id inspection.ResultID, d truth.Defect) defect {
	class, code := d.Named()
	evidence := fmt.Sprintf("score %.3f", d.Score)
	if d.Value != nil {
		evidence = d.Value.String()
	}
	found := defect{
		UniqueIdentifier: fmt.Sprintf("%s/%d/%d", id, d.Judgement, d.ID),
		DefectCode:       cmp.Or(code, class),
		DefectCategory:   class,
		Description: fmt.Sprintf("%s, pixels (%.0f, %.0f) to (%.0f, %.0f)",
			evidence, d.Box.X1, d.Box.Y1, d.Box.X2, d.Box.Y2),
		Verification: notVerified,
	}
	if d.Region != "" {
		found.Description += ", region " + d.Region
	}
	if b := d.BoxMM; b != nil {
		found.RegionOfInterest = &region{
			b.X1,
			b.Y1,
			[]point{{b.X2, b.Y1}, {b.X2, b.Y2}, {b.X1, b.Y2}, {b.X1, b.Y1}},
		}
	}
	if d.Decision != "" {
		found.Verification = confirmed
		found.VerificationDetail = d.By.Code
	}
	if d.Decision == inspection.FalseCall {
		found.Verification = rejected
	}
	return found
}
