package binding

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// reading is what a camera has measured in one region of a known part.
type reading struct {
	Region   string  `json:"region"`
	Measured float64 `json:"measured"`
	Truth    float64 `json:"true"`
}

func (r reading) absoluteError() float64 { return math.Abs(r.Measured - r.Truth) }

// meets reports whether the reading is as accurate as the proof demands. It decides both whether a known part confirms
// a camera, and whether that confirmation still counts after the tolerance has changed.
func (r reading) meets(p inspection.Proof) bool {
	const rounding = 1e-9
	return p.Value == "" || r.absoluteError() <= p.AllowedError(r.Measured, r.Truth)+rounding
}

// inaccuracy returns a reading of the known part that is too far off for the tool's present tolerance.
//
// A tool without a binding answers for the latest readings that its camera has given with the same constants, so that
// renaming the tool does not make the node forget an error.
func (l ledger) inaccuracy(s subject, t toolState) (reading, bool) {
	readings := t.binding.Readings
	if !t.bound {
		for _, b := range l {
			s.Tool = b.Tool
			s.TakenFrom = b.TakenFrom
			if b.subject == s {
				readings = b.Readings
			}
		}
	}
	return firstInaccurate(readings, t.constants.Proof)
}

func firstInaccurate(readings []reading, p inspection.Proof) (reading, bool) {
	at := slices.IndexFunc(readings, func(r reading) bool { return !r.meets(p) })
	if at < 0 {
		return reading{}, false
	}
	return readings[at], true
}

// knownPartReason begins the reason of each revision that records a confirmation.
const knownPartReason = "the known part of result "

// note describes a reading of the named value for the audit log.
func (r reading) note(value string) string {
	return fmt.Sprintf("region %s measures %s %g for a true %g", r.Region, value, r.Measured, r.Truth)
}

// storedNote matches the notes that Assay wrote before a binding had readings of its own.
var storedNote = regexp.MustCompile(`^region (.+) measures \S+ (\S+) for a true (\S+)$`)

// recoverReadings returns the readings of a confirmation that was stored without them. They are in the reason of the
// revision that first recorded the confirmation. That revision belongs to another recipe if the binding is inherited.
func (s *Service) recoverReadings(b binding) []reading {
	var first inspection.ConfigRevision
	tool := ""
	for _, active := range s.plant.AllActive(inspection.RevisionBinding) {
		for _, rev := range s.plant.History(active.Kind, active.Name) {
			isCandidate := strings.HasPrefix(rev.Reason, knownPartReason) && rev.At.Sub(b.At).Abs() < time.Minute
			if !isCandidate || first.Number != 0 && first.Since <= rev.Since {
				continue
			}
			for _, original := range s.unmarshal(rev).at(b.Camera, b.View) {
				// A successor may have renamed the tool.
				isSame := original.At.Equal(b.At) && original.Origin == byKnownPart && original.Values == b.Values
				if isSame && (original.Tool == b.Tool || first.Key() != rev.Key()) {
					first, tool = rev, original.Tool
				}
			}
		}
	}
	for _, rev := range slices.Backward(s.plant.History(inspection.RevisionRecipe, first.Name)) {
		if rev.Since > first.Since {
			continue
		}
		if r, err := recipe.FromRevision(rev); err == nil {
			return parseNotes(first.Reason, toolRegions(r, b.View), tool)
		}
		break
	}
	return nil
}

// parseNotes returns the readings that a revision's reason states for the regions of one tool.
func parseNotes(reason string, regions []inspection.Region, tool string) (readings []reading) {
	notes := strings.Split(reason, "; ")
	const longestRune = 4
	if len(reason) > inspection.MaxReason-longestRune { // The reason may have been cut off within its last number.
		notes = notes[:len(notes)-1]
	}
	for _, note := range notes {
		m := storedNote.FindStringSubmatch(note)
		isOfTool := func(g inspection.Region) bool { return g.Name == m[1] && g.Tool == tool }
		if m == nil || !slices.ContainsFunc(regions, isOfTool) {
			continue
		}
		measured, measuredErr := strconv.ParseFloat(m[2], 64)
		truth, truthErr := strconv.ParseFloat(m[3], 64)
		if measuredErr == nil && truthErr == nil {
			readings = append(readings, reading{Region: m[1], Measured: measured, Truth: truth})
		}
	}
	return readings
}
