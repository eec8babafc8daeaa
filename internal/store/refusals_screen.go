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

// screen selects the runs that the interlock may refuse, out of the given runs or the runs of the given frames.
func (r *refusalReading) screen(table screenedTable, numbers []int64) Query[screenedRun] {
	d := r.q.Dialect()
	var sel filterSQL
	from := d.IntegerTable(sel.addArg(JSONList(numbers)), "l")
	if table == ofFrames {
		from += d.LookupJoin("results", "asked", "asked.n = l.value") + d.LookupJoin("parts", "p", "p.n = asked.part")
	} else {
		from += d.LookupJoin("parts", "p", "p.n = l.value")
	}
	facts := r.store.screenSQL
	text := "SELECT " + runColumns + ", l.value, " + strings.Join(facts[:], ", ") + " FROM " + from +
		" WHERE p.views <> '[]' AND " + r.mayRefuse(&sel)
	scan := func(rows *sql.Rows) (row screenedRun, err error) {
		row.run, err = scanRunWith(rows, &row.asked, &row.stop, &row.objection, &row.restore, &row.other)
		return row, err
	}
	return NewQuery(scan, text, sel.args...)
}

// mayRefuse returns an SQL condition that holds for every run p whose part the interlock refuses. It adds its arguments
// to sel.
func (r *refusalReading) mayRefuse(sel *filterSQL) string {
	if r.hasNodeDoubts {
		return "TRUE"
	}
	d := r.q.Dialect()
	terms := []string{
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
	for _, fact := range r.store.screenSQL {
		terms = append(terms, fact+" > 0")
	}
	return rowByRow(strings.Join(terms, " OR "))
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
