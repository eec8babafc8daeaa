package containment

import (
	"testing"
	"time"

	_ "github.com/assay-vision/assay/inference/tools/code"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func (p *plant) AllActive(inspection.RevisionKind) []inspection.ConfigRevision {
	return p.recipes[max(len(p.recipes)-1, 0):]
}

func (p *plant) History(inspection.RevisionKind, string) []inspection.ConfigRevision {
	return p.recipes
}

// release adds a revision of the recipe "board", whose date counts from the given day. It returns a function that marks
// a frame as judged by that revision, with the given verdict on the date.
func (p *plant) release(dateFrom string) func(inspection.Verdict) func(*inspection.Entry) {
	text := []byte("name: board\nbudget: 1s\nimage: {size: [99, 99]}\n" +
		"regions: [{name: mark, tool: date, box: [0, 0, 99, 99]}]\n" +
		"tools: {date: {code: {format: datamatrix, pattern: '(?P<date>.{6})', date_from: " + dateFrom + "}}}\n")
	r, err := recipe.Parse("board.yaml", text, nil)
	p.must(err)
	p.recipes = append(p.recipes, inspection.ConfigRevision{
		Kind:   inspection.RevisionRecipe,
		Name:   r.Name,
		Number: len(p.recipes) + 1,
		Digest: r.Digest,
		Body:   text,
	})
	return func(date inspection.Verdict) func(*inspection.Entry) {
		return func(e *inspection.Entry) {
			e.Judgement.Recipe = r.Ref()
			e.Judgement.Regions = []inspection.RegionResult{{Name: "mark", Tool: "date", Verdict: date}}
		}
	}
}

var (
	wrongOrder = inspection.JobOrder{Line: "L1", Station: "S1", Lot: "lot-1", Expiry: "2029-01-31", Count: 1}
	rightOrder = inspection.JobOrder{Line: "L1", Station: "S1", Lot: "lot-1", Expiry: "2029-02-28", Count: 2, By: "mes"}
)

func aCorrectedExpiryHoldsWhatPassedWithIt(t *testing.T, p *plant) {
	ctx := t.Context()
	p.measure("NOT-VERIFIED", defects(), nil, p.release("capture")(pass))
	if id, err := p.HoldExpiry(ctx, wrongOrder, rightOrder); id != "" || err != nil {
		t.Errorf("got %q, %v; want no containment, because no check verifies the expiry", id, err)
	}
	date := p.release("job_order")
	p.measure("PASSED", defects(), nil, date(pass))
	dusty := p.measure("DUSTY", defects(0), nil, date(pass))
	p.measure("WRONG-DATE", defects(0), nil, date(fail))
	p.measure("OTHER-LOT", defects(), nil, date(pass), func(e *inspection.Entry) { e.Frame.Lot = "lot-2" })
	p.measure("RIGHT", defects(), nil, date(pass), func(e *inspection.Entry) { e.Frame.Expiry = rightOrder.Expiry })

	id, err := p.HoldExpiry(ctx, wrongOrder, rightOrder)
	p.must(err)
	p.wantRefused("S1", "PASSED") // No background work has run yet.
	p.settle(id)
	p.wantListed(id, Unjudged, "PASSED", "DUSTY")
	p.decide(dusty, onDefect(inspection.FalseCall, 0, 1))
	p.wantVerdicts(review, "PASSED", "DUSTY")
	p.wantVerdicts(pass, "NOT-VERIFIED", "OTHER-LOT", "RIGHT")

	p.undo(id)
	again, err := p.peer.HoldExpiry(ctx, wrongOrder, rightOrder) // The MES sends its order again.
	if p.must(err); again != id || p.settle(id).State != Undone {
		t.Errorf("got containment %s, want %s to stay undone", again, id)
	}
	p.wantVerdicts(pass, "PASSED", "DUSTY")
}

func anExpiryIsHeldUntilAnOrderReturnsToIt(t *testing.T, p *plant) {
	date := p.release("job_order")
	p.measure("BEFORE", defects(), nil, date(pass))
	id, err := p.HoldExpiry(t.Context(), wrongOrder, rightOrder)
	p.must(err)
	want := []string{"BEFORE"}
	if p.store.DB().Shared {
		p.measure("CUT-OFF", defects(), nil, date(pass)) // Its node has not heard of the correction.
		want = append(want, "CUT-OFF")
	}
	// Each node estimates the database's clock, so on a busy machine one may lag behind the other.
	catchUp := func(behind, ahead func() time.Time) { time.Sleep(ahead().Sub(behind()) + time.Millisecond) }
	catchUp(p.peer.store.WallClock, p.store.WallClock)
	p.must(p.peer.AdmitExpiry(t.Context(), wrongOrder))
	catchUp(p.store.WallClock, p.peer.store.WallClock)
	p.measure("AFTER", defects(), nil, date(pass))
	p.settle(id)
	p.wantListed(id, Unjudged, want...)
	p.wantVerdicts(pass, "AFTER")
}
