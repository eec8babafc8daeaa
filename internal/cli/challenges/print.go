package challenges

import (
	"fmt"
	"io"
	"strings"
	"time"

	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var causes = map[trace.DueCause]string{
	trace.DueFirst:      "no challenge yet",
	trace.DueInterval:   "by time",
	trace.DueChangeover: "after a changeover",
	trace.DueRelease:    "after a release",
	trace.DueRestore:    "after a restore",
	trace.DueMove:       "after a failover from a node that may have recorded a failed challenge",
}

func hasFailed(c *assayv1.Challenge) bool { return c.GetPhase() == string(trace.PhaseFailed) }

func printJSON[M pb.Message](a *cli.App, all []M) error {
	for _, m := range all {
		if err := a.PrintProto(m); err != nil {
			return err
		}
	}
	return nil
}

func printChallenges(a *cli.App, all []*assayv1.Challenge) error {
	if a.JSON {
		return printJSON(a, all)
	}
	if len(all) == 0 {
		fmt.Fprintln(a.Out, "No station has run a recipe with a challenge. See docs/how-to/challenge-parts.md.")
		return nil
	}
	err := a.PrintTable("STATION\tRECIPE\tCHALLENGE\tLAST GOOD\tNEXT", func(w io.Writer) {
		for _, c := range all {
			phase := c.GetPhase()
			if c.GetStopped() {
				phase += ", STOPPED"
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", cli.Sanitize(c.GetLine()+"/"+c.GetStation()),
				cli.Sanitize(c.GetRecipe()), phase, cli.FormatTimestamp(c.GetLastGood()), cli.Sanitize(nextStep(c)))
		}
	})
	for _, c := range all {
		printFailure(a.Out, c)
	}
	return err
}

func nextStep(c *assayv1.Challenge) string {
	run := "run " + strings.Join(c.GetAwaited(), ", ")
	cause := causes[trace.DueCause(c.GetCause())]
	switch phase := trace.ChallengePhase(c.GetPhase()); {
	case phase == trace.PhaseGood && c.GetDueIn() != nil:
		return fmt.Sprintf("due in %v", c.GetDueIn().AsDuration().Round(time.Second))
	case phase == trace.PhaseGood:
		return "-"
	case phase == trace.PhaseDue:
		return fmt.Sprintf("%s (%s; %v of grace left)", run, cause, c.GetGraceLeft().AsDuration().Round(time.Second))
	case len(c.GetAwaited()) == 0:
		return "the recipe has no challenge any more: put it back, or resume"
	case cause != "":
		return fmt.Sprintf("%s (%s)", run, cause)
	}
	return run
}

// printOverride confirms that a user has overridden a failed or overdue challenge. It prints the message `done`, and
// then the station's new status.
func printOverride(a *cli.App, done string, after []*assayv1.Challenge) error {
	if !a.JSON {
		fmt.Fprintf(a.Out, "%s. The audit log marks the override.\n", done)
	}
	if len(after) == 0 {
		return nil
	}
	return printChallenges(a, after)
}

func printFailure(w io.Writer, c *assayv1.Challenge) {
	station := cli.Sanitize(c.GetLine() + "/" + c.GetStation())
	if hasFailed(c) {
		fmt.Fprintf(w, "\n%s is stopped. %s.\n", station, cli.OneLine(c.GetFailure()))
		fmt.Fprintf(w, "To end the stop, run all challenge parts again. If one is lost or damaged:\n"+
			"  assay challenges resume %s --reason \"...\"\n", station)
	}
	for _, r := range c.GetSuspects() {
		fmt.Fprintf(w, "\n%s failed a challenge at %s. %s.\n",
			station, cli.FormatTimestamp(r.GetTo()), cli.OneLine(r.GetFailure()))
		fmt.Fprintf(w, "Its parts from %s until then are suspect, and are refused until you hold or free them:\n",
			cli.FormatTimestamp(r.GetFrom()))
		for _, verb := range []string{"hold", "free"} {
			fmt.Fprintf(w, "  assay challenges %s %s %s --reason \"...\"\n", verb, station, cli.Sanitize(r.GetId()))
		}
	}
}

func printEvents(a *cli.App, events []*assayv1.ChallengeEvent) error {
	if a.JSON {
		return printJSON(a, events)
	}
	if len(events) == 0 {
		fmt.Fprintln(a.Out, "No challenge part has run.")
		return nil
	}
	return a.PrintTable("TIME\tSTATION\tRECIPE\tEVENT\tSERIAL\tDETAIL", func(w io.Writer) {
		for _, e := range events {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", cli.FormatTimestamp(e.GetAt()),
				cli.Sanitize(e.GetLine()+"/"+e.GetStation()), cli.Sanitize(e.GetRecipe()), e.GetKind(),
				cli.OrDash(cli.Sanitize(e.GetSerial())), cli.OneLine(e.GetDetail()))
		}
	})
}
