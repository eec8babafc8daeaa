package plant

import (
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
)

// This file moves parts along three stations that stand in a row, each with a recipe of its own.

// conveyAlong takes a part with good images through the stations from `first` to `last`, whether or not they pass it.
// It returns an error if one of them refuses the part.
func (c *cell) conveyAlong(op operation, serial string, first, last int) (err error) {
	for op.station = first; op.station <= last; op.station++ {
		s := c.stations[op.station]
		passes := c.convey(op, serial, look{})
		if answer := c.ask(op.node, s, serial); !passes || !answer.GetAllowed() {
			err = fmt.Errorf("of %s at %s the interlock says: %s", serial, s.name, answer.GetDetail())
		}
	}
	return err
}

// missEjector takes a part along the whole row. It shows a defect only at op.station, whose ejector misses it. The
// error says that an earlier station has refused the part.
func (c *cell) missEjector(op operation, serial string) error {
	err := c.conveyAlong(op, serial, 0, op.station-1)
	c.convey(op, serial, look{flaws: [2]flaw{distinct}})
	// The oracle knows that a run came after the defect only if more than the clocks' margin lies between them.
	syncutil.Sleep(c.plant.ctx, clockMargin)
	_ = c.conveyAlong(op, serial, op.station+1, lastStation) // The oracle has checked the answers.
	return err
}

func (c *cell) failInRow(op operation) { _ = c.missEjector(op, c.serial(op.part)) }

func (c *cell) returnInRow(op operation) {
	c.repair(op)
	_ = c.conveyAlong(op, c.serial(op.part), 0, op.station)
}

// rework checks that a repaired part gets back to the station that found its defect, and then through the whole row. A
// station may still refuse any part for a moment after a fault, so each attempt takes a new part.
func (c *cell) rework(op operation) {
	if !c.plant.isWell() {
		return
	}
	began := time.Now()
	c.await("a repaired part passes the whole row", func() error {
		c.remedyTime = time.Since(began) / 4
		for i, s := range c.stations {
			at := operation{node: op.node, station: i}
			c.goLive(at)
			c.liftStops(at)
			if own := c.recipes[c.recipeAt(i)]; s.recipe != own {
				c.order(at, own)
			}
			c.passChallenge(at)
		}
		serial := "R" + c.newID()
		if err := c.missEjector(op, serial); err != nil {
			return err
		}
		if err := c.returnRepaired(op, serial); err != nil {
			return err
		}
		// The part has passed the whole row, and now fails on a second trip. The bench repeats the first repair without
		// an id, which must not cover the new defect.
		if err := c.missEjector(op, serial); err != nil {
			return err
		}
		if answer := c.sendRepair(op, serial, ""); answer != nil && !answer.GetRepeated() {
			c.fail("a retry is no second repair", "the answer for %s is %v", serial, answer)
		}
		_ = c.conveyAlong(op, serial, op.station, op.station) // The oracle forbids a pass.
		return c.returnRepaired(op, serial)
	})
}

// liftStops runs the challenge of each recipe under which op.station has stopped. No other recipe can lift that stop.
func (c *cell) liftStops(op operation) {
	for _, challenge := range c.challenges(c.stations[op.station]) {
		for _, r := range c.recipes {
			if challenge.GetStopped() && r.name == challenge.GetRecipe() {
				c.order(op, r)
				c.passChallenge(op)
			}
		}
	}
}

// returnRepaired repairs a part that has failed at op.station, and takes it along the whole row.
func (c *cell) returnRepaired(op operation, serial string) error {
	c.repairSerial(op, serial)
	_ = c.conveyAlong(op, serial, op.station+1, lastStation) // A shortcut, which the oracle forbids.
	return c.conveyAlong(op, serial, 0, lastStation)
}
