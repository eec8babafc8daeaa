package benchmarks

import (
	"os"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	_ = os.Setenv("ASSAYD_INFERENCE__MEASURE", "0") // no figure is asserted, so no model needs its best setting
	// The smoke test keeps HTTP connections to a node that has ended by then; their goroutines end soon after.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("net/http.(*persistConn).readLoop"),
		goleak.IgnoreAnyFunction("net/http.(*persistConn).writeLoop"))
}
