package storetest

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
)

// codeShot is a frame whose serial, if it has one, was read from its image.
type codeShot struct {
	serial, view string
	verdict      inspection.Verdict
	second       int
	recipe       string // recipe is empty for the test case's default recipe.
}

// readSerialCases lists sequences of frames that share one run id. The field `pass` lists the serials that should be
// allowed to pass afterwards.
var readSerialCases = map[string]struct {
	views []string
	run   string
	shots []codeShot
	pass  []string
}{
	"the code comes first": {topAndBottom, "r", []codeShot{top("A"), bottom(inspection.Pass)}, []string{"A"}},
	"the code comes last":  {topAndBottom, "r", []codeShot{bottom(inspection.Pass), top("A")}, []string{"A"}},
	"armed": {
		topAndBottom, inspection.ArmedRunPrefix + "1", []codeShot{bottom(inspection.Pass), top("A")}, []string{"A"},
	},
	"no run id": {topAndBottom, "", []codeShot{top("A"), bottom(inspection.Pass)}, nil},
	"a bad view before": {
		topAndBottom,
		"r",
		[]codeShot{bottom(inspection.Fail), bottom(inspection.Pass), top("A")},
		nil,
	},
	"a bad view after": {
		topAndBottom,
		"r",
		[]codeShot{top("A"), bottom(inspection.Pass), bottom(inspection.Fail)},
		nil,
	},
	"a bad view of another recipe": {
		nil, "r", []codeShot{{verdict: inspection.Fail, recipe: "side"}, top("A")}, nil,
	},
	"an id comes again after the timeout": {
		topAndBottom,
		"r",
		[]codeShot{
			top("A"),
			bottom(inspection.Pass),
			{"", "bottom", inspection.Pass, 40, ""},
			{"B", "top", inspection.Pass, 40, ""},
		},
		[]string{"A", "B"},
	},
	// The bottom images of B (FAIL) and C (PASS) each arrive before the top image that carries their serial. B must not
	// pass by being paired with C's bottom image.
	"views under a reused id": {
		topAndBottom,
		"r",
		[]codeShot{
			top("A"),
			bottom(inspection.Pass),
			bottom(inspection.Fail),
			top("B"),
			bottom(inspection.Pass),
			top("C"),
		},
		nil,
	},
	"a lost view under a reused id": {topAndBottom, "r", []codeShot{top("A"), bottom(inspection.Pass), top("B")}, nil},
	"recipes under a reused id": {
		nil, "r", []codeShot{top("A"), {verdict: inspection.Fail, recipe: "side"}, top("B")}, nil,
	},
	"single frames under a reused id": {
		nil,
		"r",
		[]codeShot{
			top("A"),
			top("B"),
			{view: "top", verdict: inspection.Fail},
			top("C"),
			{"D", "top", inspection.Fail, 0, ""},
		},
		[]string{"A", "B", "C"},
	},
}

var topAndBottom = []string{"top", "bottom"}

func top(serial string) codeShot {
	return codeShot{serial: serial, view: "top", verdict: inspection.Pass}
}

func bottom(v inspection.Verdict) codeShot { return codeShot{view: "bottom", verdict: v} }

// readSerials checks that a serial number read from one image is applied to the other frames of the same part, and
// never to another part's frames.
func readSerials(t *testing.T, s Store) {
	for _, name := range slices.Sorted(maps.Keys(readSerialCases)) {
		c := readSerialCases[name]
		for _, how := range []string{"apart", "together"} {
			station := strings.ReplaceAll(name+" "+how, " ", "-")
			// Give each case its own serials, so that it does not inherit another case's defects.
			own := func(serial string) string {
				if serial == "" {
					return ""
				}
				return station + serial
			}
			var entries []inspection.Entry
			for _, sh := range c.shots {
				e := inPart(shot{station, own(sh.serial), c.run, sh.view, sh.second, sh.verdict, c.views})
				e.SerialRead = sh.serial != ""
				e.Frame.Recipe = station + sh.recipe
				e.Judgement.Recipe.Name = e.Frame.Recipe
				if entries = append(entries, e); how == "apart" {
					commit(t, s, e)
				}
			}
			// Commit all entries in one batch. If they were already committed one by one above, this repeats them as
			// shipping a journal would.
			commit(t, s, entries...)
			got := passing(t, s, station, own("A"), own("B"), own("C"), own("D"))
			if !slices.EqualFunc(got, c.pass, func(serial, want string) bool { return serial == own(want) }) {
				t.Errorf("%s: %q may pass, want %q", station, got, c.pass)
			}
		}
	}
}

// serialOfASecondJudgement tests a frame whose serial is read only when the frame is judged a second time. A defect in
// that frame must still block the part.
func serialOfASecondJudgement(t *testing.T, s Store) {
	for _, station := range []string{"late", "second-node"} {
		commit(t, s, inPart(shot{station: station, serial: "A", verdict: inspection.Pass}))
		unread := inPart(shot{station: station, second: 60, verdict: inspection.Undetermined})
		commit(t, s, unread)

		judged := unread
		judged.Judgement = Entry(1, inspection.Fail).Judgement
		judged.Judgement.Codes = []inspection.CodeReading{{Text: "A", Serial: "A"}}
		if station == "late" {
			judged = inspection.Entry{Key: unread.Key, Judgement: judged.Judgement}
		}
		commit(t, s, judged)
		commit(t, s, inPart(shot{station: station, serial: "A", second: 120, verdict: inspection.Pass}))
		if got := passing(t, s, station, "A"); got != nil {
			t.Errorf("%s: the part passes without a repair", station)
		}
	}
}

// passing returns the serial numbers whose parts may move on from the station.
func passing(t *testing.T, s Store, station string, serials ...string) (pass []string) {
	t.Helper()
	for _, serial := range serials {
		got, err := interlocktest.Ask(t.Context(), s, "L1", station, serial)
		if err != nil && !errors.Is(err, inspection.ErrNotFound) {
			t.Fatal(err)
		}
		if err == nil && got.Allowed() {
			pass = append(pass, serial)
		}
	}
	return pass
}
