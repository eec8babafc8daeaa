package testset_test

import (
	"errors"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
)

func TestLabelsThatTheCallerHasNotSeenAreNotReplaced(t *testing.T) {
	onBothDatabases(t, func(p *plant) {
		p.collect("A")
		item := string(id(1))
		revision := func() string {
			_, items, err := p.Items(p.t.Context(), own)
			p.check(err)
			return testset.Revision(items[0])
		}
		mark := func(width float64, seen string) error {
			u := testset.Update{Use: inspection.UseTeaching, PartLabels: &inspection.PartLabels{
				Boxes: []inspection.PartBox{{Box: inspection.Box{X2: width, Y2: 9}, Class: "nut"}},
			}}
			if seen != "" {
				u.Revisions = map[string]string{item: seen}
			}
			done, err := p.Update(p.t.Context(), byEve, []string{item}, u)
			if err == nil && done.Revisions[item] != revision() {
				p.t.Errorf("the response has the revision %q, and the item %q", done.Revisions[item], revision())
			}
			return err
		}
		first := revision()
		p.check(mark(7, first))
		second := revision()
		p.check(mark(7, first)) // A request is safe to repeat.
		if err := mark(6, first); !errors.Is(err, inspection.ErrStale) || revision() != second {
			p.t.Errorf("other boxes over an old revision: got %v, want a conflict and no change", err)
		}
		p.check(mark(6, second))
		p.check(mark(5, ""))
	})
}
