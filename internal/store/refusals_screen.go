package store

import (
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
)

// This file has the screen: SQL that tells from a row p of the table parts which of the interlock's facts need not be
// read. It may doubt too many runs, but must never clear a fact that the interlock would find. So a new fact in
// readRunFacts needs a condition here. The plant simulation compares both.

// screening is what the screen has found out about one fact of a run.
type screening int

const (
	cleared screening = iota
	doubted           // The fact must be read.
	certain           // The fact refuses the part.
)

func (s screening) fact() interlock.Fact {
	if s == doubted {
		return interlock.Fact{}
	}
	return interlock.RefuseIf(s == certain)
}

// screenedRun is a run that the interlock may refuse.
type screenedRun struct {
	asked int64 // asked is the number of the run or frame that was asked about.
	run   *runRow

	stop      screening // a stop of the station
	objection screening // a suspect range, or a finding of another run
	restore   screening
	other     screening // a containment, a newer request, a lost record or an outdated judgement
}

// screenedTable says whose row numbers are given to the screen.
type screenedTable bool

const (
	ofRuns   screenedTable = false
	ofFrames screenedTable = true
)

// screen selects the runs that the interlock may refuse, out of the given runs or the runs of the given frames. In
// place of a replaced run, it usually screens the run that decides for the part.
func (r *refusalReading) screen(table screenedTable, numbers []int64) Query[screenedRun] {
	d := r.q.Dialect()
	var sel filterSQL
	from := d.IntegerTable(sel.addArg(JSONList(numbers)), "l")
	if table == ofFrames {
		from += d.LookupJoin("results", "frame", "frame.n = l.value") + d.LookupJoin("parts", "a", "a.n = frame.part")
	} else {
		from += d.LookupJoin("parts", "a", "a.n = l.value")
	}
	// A LIMIT keeps both databases from copying a subquery's expressions into the outer query. They take long to plan.
	limit := " LIMIT " + sel.addArg(len(numbers))
	from = "(SELECT l.value AS asked, " + r.decidingNumber() + " AS n FROM " + from + " WHERE a.views <> '[]'" + limit +
		") deciding" + d.LookupJoin("parts", "p", "p.n = deciding.n")
	facts := r.store.screenSQL
	screened := fmt.Sprintf("(SELECT deciding.asked, p.n, %s AS is_marked, %s AS stop, %s AS objection, "+
		"%s AS restore, %s AS other FROM %s%s) s", r.isMarked(&sel), facts[0], facts[1], facts[2], facts[3], from, limit)
	text := "SELECT " + runColumns + ", s.asked, s.stop, s.objection, s.restore, s.other FROM " + screened +
		d.LookupJoin("parts", "p", "p.n = s.n") + " WHERE s.is_marked OR s.stop + s.objection + s.restore + s.other > 0"
	scan := func(rows *sql.Rows) (row screenedRun, err error) {
		row.run, err = scanRunWith(rows, &row.asked, &row.stop, &row.objection, &row.restore, &row.other)
		return row, err
	}
	return NewQuery(scan, text, sel.args...)
}

// decidingNumber returns SQL for the number of the run that has replaced the run a, or else of a itself. If two
// products may share a serial, it leaves that question to decidingRun.
func (r *refusalReading) decidingNumber() string {
	if r.rules.Findings.SerialsPerProduct {
		return "a.n"
	}
	latest := "SELECT o.n FROM " + r.q.Dialect().Indexed("parts o", "parts_current") +
		" WHERE o.serial = a.serial AND o.serial <> '' AND o.superseded_by = 0 AND o.line = a.line" +
		" AND o.station = a.station AND o.replaced = 0 AND o.views <> '[]' LIMIT 1"
	return "coalesce(CASE WHEN a.replaced = 1 AND a.carrier = 0 AND a.master = 0 THEN (" + latest + ") END, a.n)"
}

// mayRefuse returns an SQL condition that holds for every run p whose part the interlock refuses. It adds its arguments
// to sel.
func (r *refusalReading) mayRefuse(sel *filterSQL) string {
	return rowByRow(r.isMarked(sel) + " OR " + strings.Join(r.store.screenSQL[:], " + ") + " > 0")
}

// isMarked returns the part of mayRefuse that needs only the row p. It adds its arguments to sel.
func (r *refusalReading) isMarked(sel *filterSQL) string {
	d := r.q.Dialect()
	terms := []string{
		// As an argument, this needs no new plan just when the database is recovering.
		sel.addArg(r.hasNodeDoubts) + " = 1",
		"p.verdict <> 'PASS'",
		"p.standing = 1",
		"p.serial_in_doubt = 1",
		"p.master = 1",
		"p.replaced = 1 AND p.carrier = 0",
	}
	var inSetup []string
	for at, isInSetup := range r.inSetup {
		if isInSetup {
			inSetup = append(inSetup, at.Line+"/"+at.Station)
		}
	}
	if len(inSetup) > 0 {
		terms = append(terms, d.InStrings("(p.line || '/' || p.station)", sel.addArg(JSONList(inSetup))))
	}
	if len(r.challengeParts) > 0 {
		serials := JSONList(slices.Collect(maps.Keys(r.challengeParts)))
		terms = append(terms, d.InStrings("p.serial", sel.addArg(serials)))
	}
	for _, text := range r.rules.NoRead {
		terms = append(terms, "upper(p.serial) LIKE "+sel.addArg(noReadPattern(text)))
	}
	return "(" + strings.Join(terms, " OR ") + ")"
}

// noReadPattern returns a LIKE pattern for the spellings of a text in PartRules.NoRead, such as "%N%O%" for "no!". It
// leaves out the letters that SQL cannot turn into upper case.
func noReadPattern(text string) string {
	pattern := "%"
	for _, c := range strings.ToUpper(text) {
		if c <= unicode.MaxASCII && (unicode.IsLetter(c) || unicode.IsDigit(c)) {
			pattern += string(c) + "%"
		}
	}
	return pattern
}

// newScreenSQL returns the SQL expressions for the four screenings of a screenedRun.
func newScreenSQL(d Dialect, shared bool) [4]string {
	start := d.JSONInteger("p.run_order", "start")
	latest := d.JSONInteger("p.run_order", "latest")
	const atStation = "r.line = p.line AND r.station = p.station"
	const hasSerial = "p.serial <> '' AND "

	stop := ifAny("check_marks", hasRow(fmt.Sprintf(
		"check_marks r WHERE %s AND r.until > %s AND (r.since <= %s OR r.until = %d)",
		atStation, start, latest, trace.StillStopped)))

	const ranges = "suspect_ranges WHERE freed = 0"
	rangesOf := func(run string) string {
		return fmt.Sprintf("suspect_ranges r WHERE r.line = %[1]s.line AND r.station = %[1]s.station AND r.freed = 0 "+
			"AND r.until > %s AND r.since <= %s",
			run, d.JSONInteger(run+".run_order", "start"), d.JSONInteger(run+".run_order", "latest"))
	}
	isSuspect := ifAny(ranges, "p.master = 0 AND "+hasRow(rangesOf("p")+" AND r.containment = ''"))
	otherRunInRange := hasRow(d.Indexed("parts o", "parts_serial") +
		" WHERE o.serial = p.serial AND o.serial <> '' AND " + rowByRow("o.n <> p.n", hasRow(rangesOf("o"))))
	hasObjection := strings.Join([]string{
		hasSerial + hasRow(d.Indexed("parts o", "parts_standing")+
			" WHERE o.serial = p.serial AND o.serial <> '' AND o.standing = 1 AND o.carrier = 0 AND "+
			rowByRow("o.n <> p.n")),
		ifAny("other_serials", hasRow("other_serials o WHERE o.serial = p.serial")),
		ifAny(ranges, hasRow(rangesOf("p"))+" OR p.carrier = 0 AND "+hasSerial+otherRunInRange),
	}, " OR ")

	restores := unwaivedFor("p.serial")
	taken := "coalesce(" + d.JSONAggregate("min", "p.run_order", "sources", "e") + ", 0)"
	isRestored := ifAny("restores", hasRow(restores+" AND r.revision >= p.n"))
	mayBeRestored := ifAny("restores", hasRow(restores+" AND r.instant > "+taken))

	others := []string{
		"p.verdict <> 'PASS'", // The verdict's rule comes first, so the slow conditions would decide nothing.
		hasRow("containments WHERE " + isOpenContainment),
		ifAny("open_requests", hasSerial+hasRow("open_requests r WHERE r.serial = p.serial AND "+atStation)),
	}
	if shared {
		others = append(others, ifAny("holds", hasRow("holds r WHERE r.serial = p.serial")), mayBeOutdated(d))
	}
	return [...]string{
		screeningSQL("FALSE", stop),
		screeningSQL(isSuspect, hasObjection),
		screeningSQL(isRestored, mayBeRestored),
		screeningSQL("FALSE", strings.Join(others, " OR ")),
	}
}

func screeningSQL(isCertain, isDoubted string) string {
	return fmt.Sprintf("(CASE WHEN %s THEN %d WHEN %s THEN %d ELSE %d END)",
		isCertain, certain, isDoubted, doubted, cleared)
}

// hasRow returns the SQL condition that a row exists. The argument is the SQL after FROM. It avoids EXISTS, which
// PostgreSQL may turn into a scan of the whole table.
func hasRow(from string) string { return "(SELECT 1 FROM " + from + " LIMIT 1) IS NOT NULL" }

// ifAny guards a condition with the test that `from` has any row. Both databases make this test once for the whole
// query, so a feature that the plant does not use costs nothing for each run.
func ifAny(from, condition string) string {
	return "(CASE WHEN " + hasRow(from) + " THEN " + condition + " ELSE FALSE END)"
}
