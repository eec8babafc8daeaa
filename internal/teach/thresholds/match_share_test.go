package thresholds

import (
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestSavedShareIsWhatTheThresholdFlagsAmongGoodParts(t *testing.T) {
	const good, undecided, bad = inspection.TruthGood, inspection.TruthUndecided, inspection.TruthDefective
	const low, high = 0.4, 0.6
	const collected Source = "collected" // a part of the line whose image is in the collection without a label
	type group struct {
		parts  int
		source Source
		truth  inspection.Truth
		score  float64
	}
	confirmed := []group{{90, SourceChosen, good, low}, {10, SourceChosen, good, high}}
	and := func(more ...group) []group { return append(more, confirmed...) }
	for name, tc := range map[string]struct {
		groups []group
		want   MatchedShare
	}{
		"a line that nobody reviews does not dilute the confirmed parts": {
			and(group{800, SourceLine, undecided, low}, group{200, SourceLine, undecided, high}),
			MatchedShare{Share: 0.1, Parts: 100},
		},
		"nor does a line with one cleared call": {
			and(group{999, SourceLine, undecided, low}, group{1, SourceLine, good, high}),
			MatchedShare{Share: 0.1, Parts: 100},
		},
		"bad parts and false calls of an earlier time do not count": {
			and(group{30, SourceLine, bad, high}, group{30, SourceChosen, bad, high}, group{70, SourceRecorded, good, high}),
			MatchedShare{Share: 0.1, Parts: 100},
		},
		"cleared calls count with their proportion of the passed parts": {
			[]group{{60, SourceLine, good, high}, {60, SourceLine, undecided, high}, {880, SourceLine, undecided, low}},
			MatchedShare{Share: 0.12, Parts: 500},
		},
		"below 50 confirmed parts, undecided parts count as good": {
			[]group{{49, SourceHeldOut, good, low}, {20, SourceLine, undecided, high}, {31, SourceLine, undecided, low}},
			MatchedShare{Share: 0.2, Parts: 100, Undecided: 20},
		},
		"from 50 on, they do not": {
			[]group{{50, SourceHeldOut, good, low}, {20, SourceLine, undecided, high}},
			MatchedShare{Share: leastShare, Parts: 50, FlagsNone: true},
		},
		"collected parts count although confirming in bulk has left them out": {
			[]group{{90, SourceChosen, good, low}, {10, collected, undecided, high}, {9, SourceLine, undecided, high}},
			MatchedShare{Share: 0.1, Parts: 100},
		},
		"there is no good part": {},
	} {
		report := ScoreReport{Sources: map[inspection.ResultID]Source{}, Stopped: map[inspection.ResultID]bool{}}
		scores := ClassScores{Class: "*"}
		var collection []Part
		unconfirmed := map[inspection.ResultID]bool{}
		for _, g := range tc.groups {
			for range g.parts {
				id := inspection.ResultID(fmt.Sprint(len(scores.Parts)))
				scores.Parts = append(scores.Parts, inspection.ScoredPart{ID: id, Truth: g.truth, Score: g.score})
				if g.source == SourceLine || g.source == collected {
					unconfirmed[id] = g.source == collected
					report.Stopped[id] = g.score == high
					continue
				}
				report.Sources[id] = g.source
				collection = append(
					collection,
					Part{ID: string(id), Images: []Image{{}}, Selected: g.source == SourceRecorded},
				)
			}
		}
		report.Classes = []ClassScores{scores}
		c := Change{Class: "*", To: inspection.Thresholds{ReviewAt: 0.505, RejectAt: inspection.NeverReject}}
		if got := MatchShare(&inspection.Recipe{}, report, collection, unconfirmed, c); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}
