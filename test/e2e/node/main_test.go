package node_test

import (
	"testing"

	"go.uber.org/goleak"
)

// memberlist's last probe of a node that is away ends by its time-out, some time after the shutdown.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"))
}
