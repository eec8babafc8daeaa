package main

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/cli/usage/usagetest"
)

func TestNoFlagHidesAGlobalOne(t *testing.T) { usagetest.NoShadowedFlags(t, newRoot()) }

func TestAssayKnowsTheCommands(t *testing.T) { usagetest.KnownToOtherPrograms(t, newRoot()) }

func TestACommandOfAssayNamesIt(t *testing.T) {
	for typed, want := range map[string]string{
		"status --json":           "run 'assay status'",
		"teach --name cover good": "run 'assay teach'",
		"teach good":              "run 'assay teach'",
		"learn cover --activate":  "run 'assay teach --name",
	} {
		root := newRoot()
		root.SetArgs(strings.Fields(typed))
		if err := root.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", typed, err, want)
		}
	}
}
