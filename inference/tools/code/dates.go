package code

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inference/tools/internal/printed"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

const gs1DateFormat = "YYMMDD"

// gs1Dates lists the GS1 fields that supply each date if the pattern has no group for it. The first date is the expiry,
// best-before or sell-by date, and the second is the day of production or packaging.
var gs1Dates = [2][]string{{"(17)", "(15)", "(16)"}, {"(11)", "(13)"}}

var _ inspection.DateChecker = (*Spec)(nil)

// DayBegins implements inspection.DateChecker.
func (s *Spec) DayBegins() time.Duration { return s.dates.DayBegins }

// VerifiesExpiry implements inspection.DateChecker.
func (s *Spec) VerifiesExpiry() bool { return s.dates.CountFromOrder() }

func (s *Spec) hasGroup(name string) bool {
	return s.Pattern != nil && s.Pattern.SubexpIndex(name) >= 0
}

func (s *Spec) parseDates(keys recipe.Settings) {
	if s.hasGroup("date2") {
		keys.Require("date2", "give the second date its offset, as in {offset_days: 0}")
	}
	if s.hasGroup("date") || slices.ContainsFunc(printed.Keys, keys.Has) {
		s.dates = printed.ParseDates(keys, gs1DateFormat)
	}
}

// judgeDates adds a defect to the result unless a code, which has passed all other checks, contains the right dates.
func (s *Spec) judgeDates(c Symbol, m inspection.Marking, result *inspection.ToolResult) {
	c, _ = s.payload(c)
	var got [2]string
	for i, name := range printed.DateNames {
		switch {
		case s.dates.Fields[i].Format == "":
			continue
		case s.hasGroup(name):
			got[i] = strings.ToUpper(s.Pattern.FindStringSubmatch(c.Text())[s.Pattern.SubexpIndex(name)])
		default: // A malformed code or a contradictory field gives no date, which is reported below.
			fields, _ := c.elements()
			got[i], _ = fields.field(gs1Dates[i]...)
		}
		if got[i] == "" {
			detail := fmt.Sprintf("code %.64q has no valid %s", result.Reading.Text, name)
			result.Defects = []inspection.RegionDefect{{Class: inspection.ClassCodeWrong, Detail: detail}}
			return
		}
	}
	right := s.dates.At(m)
	fits := func(want [2]string) bool { return got == [2]string{cmp.Or(want[0], got[0]), cmp.Or(want[1], got[1])} }
	switch unknown := s.dates.Unknown(m); {
	case !unknown.IsZero() && !m.AnyIfUnknown:
		result.Refuse(unknown)
	case !slices.ContainsFunc(right, fits):
		join := func(dates [2]string) string { return strings.TrimSpace(dates[0] + " " + dates[1]) }
		detail := fmt.Sprintf("the code has the date %.64q, expected %q", join(got), join(right[0]))
		result.Defects = []inspection.RegionDefect{{Class: inspection.ClassLotOrDate, Detail: detail}}
	}
}
