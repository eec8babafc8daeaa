package armingtest

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/readiness"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/store"
)

// Plant is a fake plc.Plant. It saves job orders in a real store. It has two recipes: "one" (number 1) and "two"
// (number 2).
type Plant struct {
	Store  *store.Store
	Active []alarm.Kind
	// Loading simulates models that are still loading, and Broken simulates unusable models. Both affect every recipe.
	Loading, Broken atomic.Bool
	Adjusting       atomic.Bool // Adjusting simulates a camera that has not yet applied the recipe's settings.
	BlockSubmit     sync.Mutex  // A test can lock BlockSubmit to make Submit block.
}

var recipeNumbers = map[string]uint16{"one": 1, "two": 2}

// Status says that every station is ready, unless Adjusting is set.
func (p *Plant) Status(_, _ string) readiness.StationStatus {
	if p.Adjusting.Load() {
		return readiness.StationStatus{Cause: readiness.CauseCamera, WrongSettings: "the camera is changing"}
	}
	return readiness.StationStatus{}
}

// Alarms returns a bit mask with one bit set for each alarm kind in p.Active.
func (p *Plant) Alarms(_, _ string) (bits uint16) {
	for _, kind := range p.Active {
		bits |= kind.Bit()
	}
	return bits
}

// Order returns the latest job order.
func (p *Plant) Order(line, station string) inspection.JobOrder {
	orders, _ := p.OrdersOf(context.Background(), line, station, 1)
	return append(orders, inspection.JobOrder{})[0]
}

// OrdersOf returns the job orders, the latest first.
func (p *Plant) OrdersOf(ctx context.Context, line, station string, limit int) ([]inspection.JobOrder, error) {
	if p.Store == nil {
		return nil, nil
	}
	return p.Store.JobOrdersOf(ctx, line, station, limit)
}

// Submit records a job order.
func (p *Plant) Submit(ctx context.Context, o inspection.JobOrder) (inspection.JobOrder, error) {
	p.BlockSubmit.Lock()
	defer p.BlockSubmit.Unlock()
	return p.Store.AddJobOrder(ctx, o)
}

// Recipe returns the status of the named recipe, or the zero value if the name is unknown.
func (p *Plant) Recipe(name string) (s inspection.RecipeStatus) {
	if number, ok := recipeNumbers[name]; ok {
		s.Recipe = &inspection.Recipe{Name: name, Number: number}
		s.Loading = p.Loading.Load()
		s.Ready = !s.Loading && !p.Broken.Load()
	}
	return s
}

// NameOfNumber returns the name of the recipe with the given number, or ErrUnknownRecipe.
func (*Plant) NameOfNumber(number uint16) (string, error) {
	for name, n := range recipeNumbers {
		if n == number {
			return name, nil
		}
	}
	return "", inspection.ErrUnknownRecipe
}
