package node_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/assay-vision/assay/internal/testutil"
)

// memberlist's last probe of a node that is away ends by its time-out, some time after the shutdown.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(testutil.WithSharedNodes(m),
		goleak.IgnoreTopFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"))
}
