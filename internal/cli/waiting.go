package cli

import (
	"fmt"
	"time"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// WaitingLine describes a board that blocks a line.
func WaitingLine(b *assayv1.WaitingBoard) string {
	return fmt.Sprintf("WAITING: board %s at %s/%s, for %v: %s", b.GetSerial(), b.GetLine(), b.GetStation(),
		b.GetWaited().AsDuration().Round(time.Second), b.GetDetail())
}
