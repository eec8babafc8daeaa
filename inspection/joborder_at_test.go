package inspection

import (
	"errors"
	"testing"
)

func TestOrderAtUsesCaptureTime(t *testing.T) {
	orders := []JobOrder{
		{Count: 3, Since: 300, Lot: "3", Recipe: "b"},
		{Count: 2, Since: 200, Lot: "2", Recipe: "a"},
		{Count: 1, Since: 100, Lot: "1", Recipe: "a"},
	}
	for _, c := range []struct {
		earliest, taken, latest Instant
		lot, recipe             string
		doubt                   bool
	}{
		{300, 301, 301, "3", "b", false},
		{250, 299, 299, "2", "a", false},
		{299, 301, 301, "3", "b", true},
		{0, 250, 250, "2", "a", false},
		{10, 20, 20, "", "a", false},
		{0, 400, 400, "3", "b", true},
		// After a restart of the node, the latest possible time of every earlier image is that of the restart.
		{140, 150, 250, "1", "a", false},
		{140, 150, 350, "1", "a", true},
	} {
		o, doubt := OrderAt(orders, CaptureTime{Earliest: c.earliest, Taken: c.taken, Latest: c.latest}, "")
		if o.Lot != c.lot || o.Recipe != c.recipe || (doubt != "") != c.doubt {
			t.Errorf("got lot %q, recipe %q, doubt %q; want %+v", o.Lot, o.Recipe, doubt, c)
		}
	}
	if _, doubt := OrderAt(orders[:1], CaptureTime{Earliest: 10, Taken: 20, Latest: 20}, ""); doubt == "" {
		t.Error("an image from before all orders that are remembered is not in doubt")
	}
}

func TestOrderAtChecksStatedRecipeAgainstAllOverlappingOrders(t *testing.T) {
	orders := []JobOrder{
		{Count: 4, Since: 400},
		{Count: 3, Since: 300, Recipe: "b", RecipeKept: true},
		{Count: 2, Since: 200, Recipe: "b"},
		{Count: 1, Since: 100, Recipe: "a"},
	}
	for _, c := range []struct {
		what             string
		earliest, latest Instant
		stated           string
		doubt            bool
	}{
		{"the order's recipe", 210, 220, "b", false},
		{"another recipe", 210, 220, "a", true},
		{"a late image of the previous order", 110, 120, "a", false},
		{"a late image with the next order's recipe", 110, 120, "b", true},
		{"the new recipe across the changeover", 190, 210, "b", true},
		{"the old recipe across the changeover", 190, 210, "a", true},
		{"before the first order", 10, 20, "c", false},
		{"an order that only kept its recipe", 310, 320, "c", false},
		{"perhaps before that order", 290, 320, "c", true},
		{"an empty order", 410, 420, "c", false},
	} {
		_, doubt := OrderAt(orders, CaptureTime{Earliest: c.earliest, Taken: c.latest, Latest: c.latest}, c.stated)
		if (doubt != "") != c.doubt {
			t.Errorf("%s: got the doubt %q, want one: %v", c.what, doubt, c.doubt)
		}
	}
}

func TestKeepRecipe(t *testing.T) {
	earlier := []JobOrder{
		{Lot: "3", Recipe: "b", RecipeKept: true},
		{Lot: "2", Product: "B", Recipe: "b"},
		{Lot: "1", Product: "A", Recipe: "a"},
	}
	for _, c := range []struct {
		what          string
		order         JobOrder
		recipe        string
		kept, refused bool
	}{
		{"a lot alone", JobOrder{Lot: "4"}, "b", true, false},
		{"a lot of the same product", JobOrder{Lot: "4", Product: "B"}, "b", true, false},
		{"another product", JobOrder{Lot: "4", Product: "C"}, "", false, true},
		{"another product with its recipe", JobOrder{Product: "C", Recipe: "c"}, "c", false, false},
		{"an empty order", JobOrder{}, "", false, false},
	} {
		err := c.order.KeepRecipe(earlier)
		if c.order.Recipe != c.recipe || c.order.RecipeKept != c.kept || errors.Is(err, ErrRefused) != c.refused {
			t.Errorf("%s: got %+v, %v; want recipe %q, kept %v, refused %v",
				c.what, c.order, err, c.recipe, c.kept, c.refused)
		}
	}
}
