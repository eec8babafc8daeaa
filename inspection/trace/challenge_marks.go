package trace

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// CheckMark is one fact in the history of a station's checks with a recipe. The stops follow from the marks' times, so
// marks may arrive in any order, and more than once.
type CheckMark struct {
	Kind   inspection.ChallengeEventKind `json:"kind"`
	Serial string                        `json:"serial,omitempty"` // only for ChallengeRight
	Run    inspection.ResultID           `json:"run,omitempty"`    // only for ChallengeWrong
	Detail string                        `json:"detail,omitempty"`
	Start  RunStart                      `json:"start"` // of a good check: that of its oldest run
	// Earliest and Latest bound when it happened. For ChallengeOverdue, they are when the check became due.
	Earliest inspection.Instant `json:"earliest"`
	Latest   inspection.Instant `json:"latest"`
	// Stop is the stop that the mark begins or prolongs. That of ChallengeOverdue refuses only the recipe's parts.
	Stop Stop `json:"stop,omitzero"`
}

// Same reports whether two marks describe one fact.
func (m CheckMark) Same(o CheckMark) bool {
	return m.Kind == o.Kind && m.Serial == o.Serial && m.Start.Taken == o.Start.Taken
}

// Clears reports whether the mark is a good check or a waiver.
func (m CheckMark) Clears() bool {
	return m.Kind == inspection.ChallengeGood || m.Kind == inspection.ChallengeResumed
}

// BeginsStop reports whether the station was not stopped for the same cause before.
func (m CheckMark) BeginsStop() bool { return m.Stop.Until != 0 && m.Stop.From == m.Start.Taken }

// compareMarks orders marks of one kind. An open stop comes last.
func compareMarks(a, b CheckMark) int {
	return cmp.Or(cmp.Compare(a.Stop.Until, b.Stop.Until), cmp.Compare(a.Start.Taken, b.Start.Taken))
}

func stopMark(kind inspection.ChallengeEventKind, start RunStart, latest inspection.Instant, detail string) CheckMark {
	return CheckMark{
		Kind:     kind,
		Detail:   detail,
		Start:    start,
		Earliest: min(start.Taken, latest),
		Latest:   latest,
		Stop:     Stop{From: start.Taken, Until: StillStopped},
	}
}

// CheckMarks is a part of a history, sorted by Start. It is never changed in place, because states share it.
type CheckMarks []CheckMark

// Last returns the last mark of a kind, or the zero value.
func (h CheckMarks) Last(kind inspection.ChallengeEventKind) (last CheckMark) {
	for _, m := range h {
		if m.Kind == kind && compareMarks(m, last) > 0 {
			last = m
		}
	}
	return last
}

// Find returns the history's version of a mark, or the zero value.
func (h CheckMarks) Find(m CheckMark) CheckMark {
	if i := slices.IndexFunc(h, m.Same); i >= 0 {
		return h[i]
	}
	return CheckMark{}
}

// EndOf returns the first good check or waiver that was wholly after a mark, or the zero value.
func (h CheckMarks) EndOf(m CheckMark) (first CheckMark) {
	for _, c := range h {
		if c.Clears() && c.Earliest > m.Latest && (first.Kind == "" || c.Latest < first.Latest) {
			first = c
		}
	}
	return first
}

// Newest returns the last mark of each kind and master. These decide the present state. It keeps each open overdue
// stop too, because a job order ends those without the history.
func (h CheckMarks) Newest() CheckMarks {
	return slices.DeleteFunc(slices.Clone(h), func(m CheckMark) bool {
		return (m.Kind != inspection.ChallengeOverdue || !m.Stop.Open()) &&
			slices.ContainsFunc(h, func(o CheckMark) bool {
				return o.Kind == m.Kind && o.Serial == m.Serial && compareMarks(o, m) > 0
			})
	})
}

// With returns the union with further marks. A stop that has ended in either has ended.
func (h CheckMarks) With(marks ...CheckMark) CheckMarks {
	h = slices.Clone(h)
	for _, m := range marks {
		if i := slices.IndexFunc(h, m.Same); i >= 0 {
			h[i].Stop.Until = min(h[i].Stop.Until, m.Stop.Until)
		} else {
			h = append(h, m)
		}
	}
	slices.SortStableFunc(h, func(a, b CheckMark) int { return cmp.Compare(a.Start.Taken, b.Start.Taken) })
	for i, m := range h {
		if m.Stop.Until != 0 {
			h[i].Stop = h.stopOf(i)
		}
	}
	return h
}

// stopOf works out the stop of a mark. Those of the earlier marks must be up to date.
func (h CheckMarks) stopOf(i int) Stop {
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
