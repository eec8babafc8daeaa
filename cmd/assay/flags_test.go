package main

import (
	"testing"

	"github.com/assay-vision/assay/cmd/usage/usagetest"
)

func TestNoFlagHidesAGlobalOne(t *testing.T) { usagetest.NoShadowedFlags(t, newRoot()) }
