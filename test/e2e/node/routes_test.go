package node_test

import (
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/routetest"
)

// A frame waits for one transaction of another caller at most (see the store's tests). So a bound on the work of each
// transaction bounds its wait, however busy the machine is. `make test SUITE=callers` checks the same against the
// clock.
func TestLargestRequestsDoNotBlockALine(t *testing.T) {
	t.Parallel()
	routetest.Walk(t, testutil.LongBudget)
}
