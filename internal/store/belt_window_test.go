package store_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

func TestIntegrationAPartsPlaceOnItsBeltSurvivesARestore(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	a := startNode(t, db, "a")
	a.connect("A")
	restore := backUp(t, server)
	want := inspection.BeltWindow{Part: inspection.Box{X2: 80, Y2: 81}, Origin: inspection.Point{X: -4, Y: 130}}
	e := entryAt("A", "SN", good)
	e.Frame.Window = &want
	a.commit(e)
	restore()
	a.answers("A", "SN", yes)
	r, err := a.store.Get(t.Context(), e.Key.ID())
	if noError(t, err); r.Frame.Window == nil || *r.Frame.Window != want {
		t.Errorf("got the window %+v, want %+v", r.Frame.Window, want)
	}
}
