package learn

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

var activateSecond = inspection.Activation{Model: "part", To: "2", By: "eve"}

// proposeWithClass retrains the model so that it recognises the defect class "crack". The result is version 2, which is
// not activated yet.
func (p *serviceFixture) proposeWithClass(rules string) {
	p.setRules(rules)
	p.decide("b1 b2", inspection.FalseCall)
	p.decide("c1", inspection.RealDefect)
	p.results[len(p.results)-1].Dispositions[0].Class = "crack"
	p.learn(OutcomeBetter)
}

func TestVersionAndThresholdsAreActivatedTogether(t *testing.T) {
	for _, tc := range []struct{ before, after string }{
		{`{"*": {review_at: 0.5}}`, `{"*": {review_at: 0.5}}`},
		{`{anomaly: {review_at: 0.62, reject_at: 0.7}}`, `{"*": {review_at: 0.5}}`},
		{`{"*": {review_at: 0.4}}`, `{"*": {review_at: 0.5}}`},
		{`{"*": {reject_at: 0.6}}`, `{"*": {reject_at: 0.5, review_at: 0.5}}`},
	} {
		p := newServiceFixture(t)
		p.proposeWithClass(tc.before)
		_, err := p.Activate(t.Context(), activateSecond)
		if p.check(err); p.rules() != tc.after {
			t.Errorf("%s: got %s, want %s", tc.before, p.rules(), tc.after)
		}
		if got := p.staleThresholds(); len(got) > 0 {
			t.Errorf("%s: got the warning %q", tc.before, got)
		}
	}
}

func TestProposalIsRefusedAfterTuning(t *testing.T) {
	const retuned = `{anomaly: {review_at: 0.7}}`
	p := newServiceFixture(t)
	p.proposeWithClass(`{anomaly: {review_at: 0.62}}`)
	p.setRules(retuned)
	_, err := p.Activate(t.Context(), activateSecond)
	m, _ := p.deps.Models.Get("part", "")
	if !errors.Is(err, inspection.ErrRefused) || m.Ref.Version != "1" || p.rules() != retuned {
		t.Errorf("got %v, version %s and %s; want a refusal, 1 and %s", err, m.Ref.Version, p.rules(), retuned)
	}
}

func TestActivationByHandWarnsOfOldThresholds(t *testing.T) {
	p := newServiceFixture(t)
	p.proposeWithClass(`{"*": {review_at: 0.62}}`)
	p.catalog.status.Revision.At = time.Now().Add(-time.Hour)
	if got := p.staleThresholds(); len(got) > 0 {
		t.Errorf("with the first version: got %q", got)
	}
	_, _, err := p.catalog.versions.Activate(t.Context(), activateSecond)
	p.check(err)
	if got := p.staleThresholds(); len(got) != 1 || !strings.Contains(got[0].Text, "set before part@2") {
		t.Errorf("got %q, want a warning", got)
	}
}
