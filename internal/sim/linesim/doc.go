// Package linesim plays the equipment around two kinds of station, for the MES demo and the line benchmark: a Hermes
// conveyor and a Modbus PLC. It reaches the node only through its ports.
package linesim

import (
	"context"
	"time"
)

// Trigger makes a station's cameras take their images. serial says which part is there; the frames must not state it.
type Trigger func(ctx context.Context, serial string) error

// Outcome is what the equipment learned about a part, and when.
type Outcome struct {
	Good bool
	At   time.Time
}
