package monitor

import (
	"cmp"
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/store"
)

// lossKinds lists the alarms about lost parts. They follow runs instead of results, because a run that times out
// changes no result.
var lossKinds = []alarm.Kind{alarm.NotJudged, alarm.LowYield}

// yieldDeadband is the share of the tolerated losses to which the losses must fall before a low yield is over. For
// example, an alarm that is raised below 80 % ends at 85 %.
const yieldDeadband = 0.75

// runWindow contains a station's last runs for one rule, sorted by number.
type runWindow []windowRun

type windowRun struct {
	Number int64 `json:"N"`
	Bad    bool  `json:"Bad,omitempty"` // Bad is true if the run counts towards the alarm.
}

// with returns the window after a run was recorded or has changed.
func (w runWindow) with(r alarm.Rule, o store.RunOutcome) runWindow {
	i, known := slices.BinarySearchFunc(w, o.Number, func(run windowRun, n int64) int {
		return cmp.Compare(run.Number, n)
	})
	if known {
		w = slices.Delete(w, i, i+1)
	}
	if r.Kind == alarm.NotJudged {
		return tail(slices.Insert(w, i, windowRun{o.Number, o.NotJudged}), r.Count)
	}
	if o.FirstRun {
		w = slices.Insert(w, i, windowRun{o.Number, o.Lost})
	}
	return tail(w, r.Of)
}

// evaluate counts the window's bad runs, and reports whether the rule's condition is met or is over. A low yield is
// measured against a full window, so that the first bad part after the rule was enabled is not a yield of 0 %.
func (w runWindow) evaluate(r alarm.Rule) (bad int, met, over bool) {
	bad = count(w, func(run windowRun) bool { return run.Bad })
	if r.Kind == alarm.NotJudged {
		return bad, bad >= r.Count, bad == 0
	}
	tolerated := float64(r.Of) * (100 - r.Percent) / 100
	return bad, float64(bad) > tolerated, float64(bad) <= yieldDeadband*tolerated
}

// checkLosses evaluates the lossKinds for the runs that changed between the evaluator's cursor and the revision upTo.
func (m *Monitor) checkLosses(ctx context.Context, e *evaluator, upTo uint64) error {
	s := &e.state
	isEnabled := func(r alarm.Rule) bool { return slices.Contains(lossKinds, r.Kind) && !r.Disabled }
	if !slices.ContainsFunc(e.rules, isEnabled) {
		s.LossStart = int64(upTo)
		for _, station := range s.Stations {
			station.Losses = nil
		}
		return nil
	}
	outcomes, err := m.store.ChangedOutcomes(ctx, s.Cursor, upTo)
	for _, o := range outcomes {
		if o.Number > max(s.Start, s.LossStart) {
			s.station(o.Line, o.Station).observeOutcome(&e.tracker, o)
		}
	}
	return err
}

func (s *station) observeOutcome(tr *tracker, o store.RunOutcome) {
	if s.Losses == nil {
		s.Losses = map[alarm.Kind]runWindow{}
	}
	for _, kind := range lossKinds {
		key := s.key(kind, "")
		r, ok := tr.rules.Find(key)
		if !ok {
			delete(s.Losses, kind)
			continue
		}
		window := s.Losses[kind].with(r, o)
		s.Losses[kind] = window
		switch bad, met, over := window.evaluate(r); {
		case over:
			tr.resolve(key)
		case met && kind == alarm.NotJudged:
			tr.trigger(key, "%d parts in a row were not judged: see their reason on the page Line", bad)
		case met:
			tr.trigger(key, "the first-pass yield is below %g %%, because %d of the last %d parts were lost: "+
				"see their reasons on the page Line", r.Percent, bad, len(window))
		}
	}
}

// suggestRules returns the default rules of the lossKinds that the runs of q would have met. A station does not count
// if one of the configured rules turns the kind on or off there, because somebody has already made that choice.
func (s SQLStore) suggestRules(ctx context.Context, q trace.RunQuery, configured alarm.Rules) (alarm.Rules, error) {
	isConfigured := func(kind alarm.Kind, station string) bool {
		r, _ := configured.Find(alarm.Key{Kind: kind, Line: q.Line, Station: station})
		return r.Kind != ""
	}
	if !slices.ContainsFunc(lossKinds, func(kind alarm.Kind) bool { return !isConfigured(kind, q.Station) }) {
		return nil, nil
	}
	outcomes, err := s.LastOutcomes(ctx, q)
	if err != nil {
		return nil, err
	}
	var suggested alarm.Rules
	for _, kind := range lossKinds {
		r := alarm.Rule{Kind: kind, Line: q.Line}.WithDefaults()
		windows := map[string]runWindow{}
		for _, o := range outcomes {
			windows[o.Station] = windows[o.Station].with(r, o)
			if _, met, _ := windows[o.Station].evaluate(r); met && !isConfigured(kind, o.Station) {
				suggested = append(suggested, r)
				break
			}
		}
	}
	return suggested, nil
}
