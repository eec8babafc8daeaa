package cli_test

import (
	"testing"

	"github.com/spf13/pflag"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestATableShowsNoPassForAStoppedPart(t *testing.T) {
	suspect := &assayv1.PartRefusal{Code: "SUSPECT", Problem: &assayv1.Problem{Code: "PART_SUSPECT"}}
	for _, c := range []struct {
		verdict assayv1.Verdict
		refusal *assayv1.PartRefusal
		want    string
	}{
		{assayv1.Verdict_VERDICT_PASS, nil, "PASS top"},
		{assayv1.Verdict_VERDICT_PASS, suspect, "STOPPED PART_SUSPECT; top"},
		{assayv1.Verdict_VERDICT_FAIL, suspect, "FAIL top"},
	} {
		got := cli.ShownVerdict(c.verdict, c.refusal) + " " + cli.WithRefusal(c.verdict, c.refusal, "top")
		if got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestStoppedFlagSetsTheFilter(t *testing.T) {
	for arg, want := range map[string]bool{"--stopped": true, "--stopped=false": false} {
		var filter *bool
		flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
		cli.RegisterStopped(flags, &filter)
		if err := flags.Parse([]string{arg}); err != nil || filter == nil || *filter != want {
			t.Errorf("%s: got %v (%v), want %v", arg, filter, err, want)
		}
	}
}
