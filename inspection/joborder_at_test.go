package inspection

import "testing"

func TestTheOrderOfAnImageIsThatOfItsCapture(t *testing.T) {
	orders := []JobOrder{{Count: 3, Since: 300, Lot: "3", Recipe: "b"}, {Count: 2, Since: 200, Lot: "2", Recipe: "a"}, {Count: 1, Since: 100, Lot: "1", Recipe: "a"}}
	for _, c := range []struct {
		earliest, latest Instant
		lot, recipe      string
		doubt            bool
	}{
		{300, 301, "3", "b", false}, {250, 299, "2", "a", false}, {299, 301, "3", "b", true},
		{0, 250, "2", "a", false}, {10, 20, "", "a", false}, {0, 400, "3", "b", true},
	} {
		o, doubt := OrderAt(orders, CaptureTime{Earliest: c.earliest, Latest: c.latest})
		if o.Lot != c.lot || o.Recipe != c.recipe || (doubt != "") != c.doubt {
			t.Errorf("got lot %q, recipe %q, doubt %q; want %+v", o.Lot, o.Recipe, doubt, c)
		}
	}
	if _, doubt := OrderAt(orders[:1], CaptureTime{Earliest: 10, Latest: 20}); doubt == "" {
		t.Error("an image from before all orders that are remembered is not in doubt")
	}
}
