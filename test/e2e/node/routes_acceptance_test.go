//go:build gocv_specific_modules && acceptance

package node_test

import (
	"testing"
	"time"
)

// It needs an idle machine: the line's frames have a deadline.
func TestEachRouteBesideALineWithADeadline(t *testing.T) { walkRoutes(t, time.Second) }
