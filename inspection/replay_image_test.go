package inspection

import (
	"cmp"
	"regexp"
	"testing"
)

// The record has the serial and the lot that were read or bound, which the frame may not have come with.
func TestStatedIdentityMakesACodeToolJudgeAsOnTheLine(t *testing.T) {
	uses := []CodeUse{CodeUnused, CodeSets, CodeMatches}
	serials := []string{"", "S1", "S2"}
	found := []Code{{Data: []byte("S1-L1")}}
	pattern := regexp.MustCompile(`(?P<serial>\w+)-(?P<lot>\w+)`)
	for i := range 3 * 3 * 3 * 3 * 3 {
		spec := CodeSpec{Serial: uses[i%3], Lot: uses[i/3%3], Pattern: pattern}
		arrived := Identity{Serial: serials[i/9%3], Lot: []string{"", "L1", "L2"}[i/27%3]}
		bound := serials[i/81]
		j := Judgement{Codes: []CodeReading{spec.Judge(found, arrived, nil)}}
		r := Result{Judgements: []Judgement{j}}
		r.Frame.Serial = cmp.Or(arrived.Serial, bound, j.ReadIdentity().Serial) // only a part without one is bound
		r.Frame.Lot = cmp.Or(arrived.Lot, j.ReadIdentity().Lot)
		if got := spec.Judge(found, r.StatedIdentity(), nil); got.Fault != j.Codes[0].Fault {
			t.Errorf("%v/%v, arrived as %v, bound to %q: got fault %q, want %q",
				spec.Serial, spec.Lot, arrived, bound, got.Fault, j.Codes[0].Fault)
		}
	}
}
