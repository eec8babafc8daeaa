package scheduletest_test

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/assay-vision/assay/inference/schedule/scheduletest"
)

// At 150% load, FIFO makes nearly every frame late. Dropping hopeless frames early keeps the device useful.
func Example() {
	device := scheduletest.GPU()
	rng := rand.New(rand.NewPCG(1, 1))
	trace := scheduletest.Poisson(rng, 1.5*device.Capacity(), 5*time.Second, 1, 50*time.Millisecond)
	fifo, _ := scheduletest.SimulateBest(device, scheduletest.FIFO, trace)
	earlyDrop, _ := scheduletest.SimulateBest(device, scheduletest.EarlyDrop, trace)
	fmt.Printf("in time: FIFO %.1f, early drop %.1f, ideal %.1f\n",
		fifo.Goodput(), earlyDrop.Goodput(), scheduletest.IdealGoodput(1.5))
	// Output: in time: FIFO 0.0, early drop 0.7, ideal 0.7
}
