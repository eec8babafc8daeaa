package main

import (
	"testing"

	"github.com/assay-vision/assay/internal/cli/usage/usagetest"
)

func TestNoFlagHidesAGlobalOne(t *testing.T) { usagetest.NoShadowedFlags(t, newRoot()) }
