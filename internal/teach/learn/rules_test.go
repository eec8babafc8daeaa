package learn

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

var activateSecond = inspection.Activation{Model: "part", To: "2", By: "eve"}

// proposeWithClass makes version 2 a proposal that names the class crack.
func (p *serviceFixture) proposeWithClass(rules string) {
	p.setRules(rules)
	p.decide("b1 b2", inspection.FalseCall)
	p.decide("c1", inspection.RealDefect)
	p.results[len(p.results)-1].Dispositions[0].Class = "crack"
	p.learn(inspection.OutcomeBetter)
}

func TestVersionAndThresholdsAreActivatedTogether(t *testing.T) {
	for _, tc := range []struct{ before, between, after string }{
		{`{"*": {review_at: 0.5}}`, `{"*": {review_at: 0.5}}`, `{"*": {review_at: 0.5}}`},
		{`{anomaly: {review_at: 0.62, reject_at: 0.7}}`, `{"*": {review_at: 0.5}}`, `{"*": {review_at: 0.5}}`},
		{`{"*": {review_at: 0.4}}`, `{"*": {review_at: 0.4}}`, `{"*": {review_at: 0.5}}`},
		{`{"*": {reject_at: 0.6}}`, `{"*": {review_at: 0.5}}`, `{"*": {reject_at: 0.5, review_at: 0.5}}`},
	} {
		p := newServiceFixture(t)
		p.proposeWithClass(tc.before)
		var between string
		p.onWarm = func() { between = p.rules() }
		_, err := p.Activate(t.Context(), activateSecond)
		if p.check(err); between != tc.between || p.rules() != tc.after {
			t.Errorf("%s: got %s, then %s; want %s, then %s", tc.before, between, p.rules(), tc.between, tc.after)
		}
		if got := p.staleThresholds(); len(got) > 0 {
			t.Errorf("%s: got the warning %q", tc.before, got)
		}
	}
}

func TestFailedActivationLeavesTheRecipe(t *testing.T) {
	const tuned, retuned = `{anomaly: {review_at: 0.62}}`, `{anomaly: {review_at: 0.7}}`
	for name, tc := range map[string]struct {
		before, meanwhile func(*serviceFixture)
		want              string
	}{
		"a new defect":    {meanwhile: func(p *serviceFixture) { p.decide("b3", inspection.RealDefect) }, want: tuned},
		"tuned since":     {before: func(p *serviceFixture) { p.setRules(retuned) }, want: retuned},
		"tuned meanwhile": {meanwhile: func(p *serviceFixture) { p.setRules(retuned) }, want: retuned},
	} {
		p := newServiceFixture(t)
		p.proposeWithClass(tuned)
		if tc.before != nil {
			tc.before(p)
		} else {
			p.onWarm = func() { tc.meanwhile(p) }
		}
		_, err := p.Activate(t.Context(), activateSecond)
		m, _ := p.deps.Models.Get("part", "")
		if !errors.Is(err, inspection.ErrRefused) || m.Ref.Version != "1" || p.rules() != tc.want {
			t.Errorf(
				"%s: got %v, version %s and %s; want a refusal, 1 and %s",
				name,
				err,
				m.Ref.Version,
				p.rules(),
				tc.want,
			)
		}
	}
}

func TestActivationByHandWarnsOfOldThresholds(t *testing.T) {
	p := newServiceFixture(t)
	p.proposeWithClass(`{"*": {review_at: 0.62}}`)
	p.catalog.status.Revision.At = time.Now().Add(-time.Hour)
	if got := p.staleThresholds(); len(got) > 0 {
		t.Errorf("with the first version: got %q", got)
	}
	_, _, err := p.deps.Versions.Activate(t.Context(), activateSecond)
	p.check(err)
	if got := p.staleThresholds(); len(got) != 1 || !strings.Contains(got[0], "set before part@2") {
		t.Errorf("got %q, want a warning", got)
	}
}
