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

func TestTestsetsIsAHiddenAliasOfCollection(t *testing.T) {
	root := newRoot(completion.DefaultTimeout)
	for old, present := range map[string]string{
		"testsets":        "collection list",
		"testsets cups":   "collection list cups",
		"testsets add":    "collection add",
		"testsets show":   "collection show",
		"testsets remove": "collection remove",
		"testsets rm":     "collection remove",
		"testsets delete": "collection delete",
	} {
		got, _, err := root.Find(strings.Fields(old))
		want, _, _ := root.Find(strings.Fields(present))
		if err != nil || got.Long != want.Long || got.LocalFlags().FlagUsages() != want.LocalFlags().FlagUsages() {
			t.Errorf("%s: got %q, %v; want the help and the flags of %q", old, got.Short, err, present)
		}
	}
	if help := root.UsageString(); strings.Contains(help, "testsets") {
		t.Errorf("assay --help lists the alias:\n%s", help)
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
