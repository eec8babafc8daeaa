package main

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/cli/completion"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/cli/usage/usagetest"
)

func TestNoFlagHidesAGlobalOne(t *testing.T) {
	usagetest.NoShadowedFlags(t, newRoot(completion.DefaultTimeout))
}

func TestEveryCommandHasAHelpGroup(t *testing.T) {
	for _, c := range newRoot(completion.DefaultTimeout).Commands() {
		if c.GroupID == "" && !c.Hidden && c.Name() != "version" {
			t.Errorf("%s has no group: add it to one in addCommands", c.Name())
		}
	}
}

func TestAssaydKnowsTheCommands(t *testing.T) {
	usagetest.KnownToOtherPrograms(t, newRoot(completion.DefaultTimeout))
}

func TestRmAndRemoveAreTheSame(t *testing.T) {
	for typed, want := range map[string]string{
		"models remove":     "assay models rm",
		"models delete":     "assay models rm",
		"users rm":          "assay users remove",
		"users ls":          "assay users list",
		"collection rm":     "assay collection remove",
		"collection delete": "assay collection delete",
	} {
		cmd, _, err := newRoot(completion.DefaultTimeout).Find(strings.Fields(typed))
		if err != nil || cmd.CommandPath() != want {
			t.Errorf("%s: got %q, %v; want %q", typed, cmd.CommandPath(), err, want)
		}
	}
}

func TestACommandOfAssaydNamesIt(t *testing.T) {
	for _, command := range usage.Programs()["assayd"] {
		root := newRoot(completion.DefaultTimeout)
		root.SetArgs([]string{command, "--name", "lid", "good"})
		if err := root.Execute(); err == nil || !strings.Contains(err.Error(), "run 'assayd "+command+"'") {
			t.Errorf("assay %s: got %v, want it to name assayd", command, err)
		}
		if _, list, _ := strings.Cut(root.Long, "assayd --help"); !strings.Contains(list, " "+command) {
			t.Errorf("assay --help does not list assayd's command %s", command)
		}
	}
}
