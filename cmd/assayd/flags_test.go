package main

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/cli/usage/usagetest"
)

func TestNoFlagHidesAGlobalOne(t *testing.T) { usagetest.NoShadowedFlags(t, newRoot()) }

func TestAssayKnowsTheCommands(t *testing.T) { usagetest.KnownToOtherPrograms(t, newRoot()) }

func TestACommandOfAssayNamesIt(t *testing.T) {
	root := newRoot()
	root.SetArgs([]string{"status", "--json"})
	if err := root.Execute(); err == nil || !strings.Contains(err.Error(), "run 'assay status'") {
		t.Errorf("got %v, want it to name assay", err)
	}
}
