package trace

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// ChallengeTransition is one change of a station's challenge state for one recipe, such as a passed or an overdue
// challenge. A failed challenge stops the station. Transitions may arrive in any order, and more than once, because
// their timestamps alone determine when the station was stopped.
type ChallengeTransition struct {
	Kind inspection.ChallengeEventKind `json:"kind"`
	// Serial is the serial number of the challenge part. It is set only if Kind is ChallengeRight.
	Serial string `json:"serial,omitempty"`
	// Run identifies the run that gave a challenge part the wrong verdict. It is set only if Kind is ChallengeWrong.
	Run    inspection.ResultID `json:"run,omitempty"`
	Detail string              `json:"detail,omitempty"`
	// Start is when the transition began. A passed challenge begins with the run of its first challenge part.
	Start RunStart `json:"start"`
	// Earliest and Latest are the bounds of the time at which the transition happened. A ChallengeOverdue transition is
	// dated to when the challenge became due.
	Earliest inspection.Instant `json:"earliest"`
	Latest   inspection.Instant `json:"latest"`
	// Stop is the period for which this transition stops the station from passing parts. It may extend an earlier stop.
	// A ChallengeOverdue transition stops only the recipe whose challenge is overdue.
	Stop Stop `json:"stop,omitzero"`
}

// Same reports whether m and o record the same transition.
func (m ChallengeTransition) Same(o ChallengeTransition) bool {
	return m.Kind == o.Kind && m.Serial == o.Serial && m.Start.Taken == o.Start.Taken
}

// Clears reports whether the transition lets a stopped station pass parts again. That happens when the station passes
// its challenge, or when a person lets it skip the challenge.
func (m ChallengeTransition) Clears() bool {
	return m.Kind == inspection.ChallengeGood || m.Kind == inspection.ChallengeResumed
}

// BeginsStop reports whether this transition stopped the station. It is false if the station was already stopped by a
// transition of the same kind.
func (m ChallengeTransition) BeginsStop() bool {
	return m.Stop.Until != 0 && m.Stop.From == m.Start.Taken
}

// compareTransitions orders ChallengeTransitions of the same kind by when their station stop ended, and then by when
// they started. A transition whose stop has not ended sorts last.
func compareTransitions(a, b ChallengeTransition) int {
	return cmp.Or(cmp.Compare(a.Stop.Until, b.Stop.Until), cmp.Compare(a.Start.Taken, b.Start.Taken))
}

func stopTransition(
	kind inspection.ChallengeEventKind,
	start RunStart,
	latest inspection.Instant,
	detail string,
) ChallengeTransition {
	return ChallengeTransition{
		Kind:     kind,
		Detail:   detail,
		Start:    start,
		Earliest: min(start.Taken, latest),
		Latest:   latest,
		Stop:     Stop{From: start.Taken, Until: StillStopped},
	}
}

// ChallengeTransitions is a list of transitions from a station's challenge history, sorted by Start. It must not be
// modified in place, because copies of a ChallengeState share it.
type ChallengeTransitions []ChallengeTransition

// Last returns the latest transition of the given kind, or the zero value if there is none.
func (h ChallengeTransitions) Last(kind inspection.ChallengeEventKind) (last ChallengeTransition) {
	for _, m := range h {
		if m.Kind == kind && compareTransitions(m, last) > 0 {
			last = m
		}
	}
	return last
}

// Find returns the entry of h that records the same transition as m, or the zero value if there is none.
func (h ChallengeTransitions) Find(m ChallengeTransition) ChallengeTransition {
	if i := slices.IndexFunc(h, m.Same); i >= 0 {
		return h[i]
	}
	return ChallengeTransition{}
}

// EndOf returns the transition that ends the stop caused by m: the first passed challenge or waiver that took place
// entirely after m. It returns the zero value if there is none.
func (h ChallengeTransitions) EndOf(m ChallengeTransition) (first ChallengeTransition) {
	for _, c := range h {
		if c.Clears() && c.Earliest > m.Latest && (first.Kind == "" || c.Latest < first.Latest) {
			first = c
		}
	}
	return first
}

// Newest returns the transitions that are needed to know the station's current state:
//   - the latest transition for each kind and serial;
//   - every ChallengeOverdue transition that still stops the station, so that a change of recipe can update it without
//     loading the full history.
func (h ChallengeTransitions) Newest() ChallengeTransitions {
	return slices.DeleteFunc(slices.Clone(h), func(m ChallengeTransition) bool {
		return (m.Kind != inspection.ChallengeOverdue || !m.Stop.Open()) &&
			slices.ContainsFunc(h, func(o ChallengeTransition) bool {
				return o.Kind == m.Kind && o.Serial == m.Serial && compareTransitions(o, m) > 0
			})
	})
}

// With returns a copy of h with `transitions` added, and with the Stop periods recomputed. A transition that is already
// in h is not duplicated, but takes the earlier of the two Stop.Until values.
func (h ChallengeTransitions) With(transitions ...ChallengeTransition) ChallengeTransitions {
	h = slices.Clone(h)
	for _, m := range transitions {
		if i := slices.IndexFunc(h, m.Same); i >= 0 {
			h[i].Stop.Until = min(h[i].Stop.Until, m.Stop.Until)
		} else {
			h = append(h, m)
		}
	}
	slices.SortStableFunc(h, func(a, b ChallengeTransition) int { return cmp.Compare(a.Start.Taken, b.Start.Taken) })
	for i, m := range h {
		if m.Stop.Until != 0 {
			h[i].Stop = h.stopOf(i)
		}
	}
	return h
}

// stopOf computes the period for which transition h[i] stops the station. The Stop fields of all earlier transitions
// must be up to date.
func (h ChallengeTransitions) stopOf(i int) Stop {
	m := h[i]
	if end := h.EndOf(m); end.Clears() {
		m.Stop.Until = min(m.Stop.Until, max(m.Start.Taken, end.Latest))
	}
	for _, earlier := range h[:i] {
		switch {
		case earlier.Clears() && earlier.Earliest > m.Stop.From && earlier.Latest < m.Start.Taken:
			m.Stop.From = m.Start.Taken
		case earlier.Kind == m.Kind && earlier.Stop.Until > m.Start.Taken:
			m.Stop.From = min(m.Stop.From, earlier.Stop.From)
		}
	}
	return m.Stop
}
