// Package porttest reserves a port for the length of a test.
package porttest

import (
	"testing"

	"github.com/assay-vision/assay/internal/localport"
)

// Addr returns an address on 127.0.0.1 that no other test gets until this test ends. The address refuses connections
// whenever the test does not listen on it.
func Addr(t testing.TB) string {
	t.Helper()
	port, err := localport.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(port.Release)
	return port.Addr()
}
