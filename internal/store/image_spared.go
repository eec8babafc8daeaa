package store

import "context"

// frameWaits returns the SQL condition that the result with the given alias waits for review or is on hold.
func frameWaits(alias string) string {
	return "(" + alias + ".simulated = 0 AND " + alias + ".open + " + alias + ".held > 0)"
}

// isSpared returns the SQL condition that retention must not delete the image of the result r for its age. That is so
// while one of these frames waits for review or is on hold:
//   - a frame of the same run, or
//   - a frame of any run of the same part that has an unresolved finding.
//
// Each test is a lookup in an index, so that it stays quick for a serial with thousands of runs.
func isSpared(d Dialect) string {
	// runWaits yields 1 or NULL. The column `key` finds the run's frames, as in runRow.framesClause.
	runWaits := func(run, index, key string) string {
		return "(SELECT 1 FROM " + d.Indexed("results w", index) +
			" WHERE w." + key + " = " + run + "." + key + " AND w." + key + " <> ''" +
			" AND w.received BETWEEN " + run + ".first AND " + run + ".last" +
			" AND " + rowByRow("w.part = "+run+".n", frameWaits("w")) + " LIMIT 1)"
	}
	findingWaits := "(SELECT 1 FROM " + d.Indexed("parts p", "parts_standing") +
		" WHERE p.serial = own.serial AND p.serial <> '' AND p.standing = 1 AND p.carrier = 0" +
		" AND " + runWaits("p", "results_serial", "serial") + " = 1 LIMIT 1)"
	partWaits := "(SELECT CASE WHEN own.serial = '' THEN " + runWaits("own", "results_run", "run_id") +
		" ELSE coalesce(" + runWaits("own", "results_serial", "serial") +
		", CASE WHEN own.carrier = 0 THEN " + findingWaits + " END) END FROM parts own WHERE own.n = r.part LIMIT 1)"
	return "(" + frameWaits("r") + " OR " + partWaits + " IS NOT NULL)"
}

func sparedResultsQuery(d Dialect, numbers []int64) Query[int64] {
	from := d.IntegerTable("$1", "l") + d.LookupJoin("results", "r", "r.n = l.value")
	return SelectValues[int64]("SELECT r.n FROM "+from+" WHERE "+isSpared(d), JSONList(numbers))
}

func (s imageIndex) SparedResults(ctx context.Context, numbers []int64) ([]int64, error) {
	return ReadAll(ctx, s.nodePool, sparedResultsQuery(s.dialect(), numbers))
}
