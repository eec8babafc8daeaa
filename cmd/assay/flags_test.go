package main

import (
	"testing"

	"github.com/assay-vision/assay/internal/cli/completion"
	"github.com/assay-vision/assay/internal/cli/usage/usagetest"
)

func TestNoFlagHidesAGlobalOne(t *testing.T) {
	usagetest.NoShadowedFlags(t, newRoot(completion.DefaultTimeout))
}

func TestEveryCommandHasAHelpGroup(t *testing.T) {
	for _, c := range newRoot(completion.DefaultTimeout).Commands() {
		if c.GroupID == "" && c.Name() != "version" {
			t.Errorf("%s has no group: add it to one in addCommands", c.Name())
		}
	}
}
