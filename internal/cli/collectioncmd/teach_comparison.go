package collectioncmd

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var errOutliers = errors.New("no draft is saved, because the model has learned outliers as good: if one shows an " +
	"empty fixture or a bad part, withdraw its decision, and otherwise repeat the command with --accept-outliers")

// printComparison compares a new model with the active one. It follows web/src/console/collection/Comparison.tsx.
func printComparison(a *cli.App, resp *assayv1.TeachCollectionResponse) (err error) {
	c := resp.GetComparison()
	if c.GetNewGood()+c.GetNewBad()+c.GetLineParts() > 0 {
		fmt.Fprintln(a.Out)
		header := fmt.Sprintf("ON PARTS THAT ARE NEW TO BOTH\tVERSION %s\tNEW MODEL", c.GetActiveVersion())
		err = a.PrintTable(header, func(w io.Writer) { writeComparisonRows(w, c) })
		basis := "the ordinary good parts for teaching"
		if c.GetLineParts() > 0 {
			basis = fmt.Sprintf("the line's last %d parts", c.GetLineParts())
		}
		fmt.Fprintf(a.Out, "The review share is %.3g %% of %s.\n", 100*c.GetReviewShare(), basis)
	}
	if n := c.GetInReview(); n > 0 {
		fmt.Fprintf(a.Out, "The new model flags %d frames that had passed. They wait in the review queue, "+
			"and no part is on hold.\n", n)
	}
	list := func(heading string, ids []string) {
		if len(ids) > 0 {
			fmt.Fprintf(a.Out, "%s:\n  %s\n", heading, strings.Join(ids, "\n  "))
		}
	}
	list("The active model finds these bad images, but the new model passes them", c.GetLost())
	list("The active model finds these bad images, but the new model misses them unless it has learned them",
		c.GetMissedHeldOut())
	list("Operators judged these images good, but they are outliers, and parts like them would pass",
		resp.GetOutliers())
	return err
}

func writeComparisonRows(w io.Writer, c *assayv1.TeachingComparison) {
	row := func(what string, basis int32, show func(*assayv1.VersionScore) string) {
		if basis > 0 {
			fmt.Fprintf(w, "%s\t%s\t%s\n", what, show(c.GetActive()), show(c.GetCandidate()))
		}
	}
	row("good images flagged", c.GetNewGood(), func(s *assayv1.VersionScore) string {
		return fmt.Sprintf("%d of %d", s.GetFalseCalls(), c.GetNewGood())
	})
	missed := "bad images missed"
	if c.GetOfObjects() {
		missed = "bad objects missed"
	}
	row(missed, c.GetNewBad(), func(s *assayv1.VersionScore) string {
		return fmt.Sprintf("%d of %d", s.GetMissed(), c.GetNewBad())
	})
	row("the line's parts flagged without a known defect", c.GetLineParts(), func(s *assayv1.VersionScore) string {
		if s.GetParts() == 0 {
			return "unknown"
		}
		return fmt.Sprintf("%.0f %%", 100*s.GetCallRate())
	})
}
