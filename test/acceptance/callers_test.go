//go:build acceptance

package acceptance_test

import (
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/testutil/routetest"
)

// It needs an idle machine: the line's frames have a deadline.
func TestLargestRequestsKeepALinesDeadline(t *testing.T) {
	routetest.Walk(t, time.Second)
}
