package printed

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// monthList contains the names of the months in upper case, starting with January.
type monthList [12]string

func listOf(names string) monthList { return monthList(strings.Fields(names)) }

var (
	english = listOf("JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC")
	// knownMonths contains the lists that a proposal recognises. The editor's DateSettings.tsx offers the same lists.
	knownMonths = []monthList{
		english,
		listOf("JA FE MR AL MA JN JL AU SE OC NO DE"),                    // Canada
		listOf("JAN FEB MRZ APR MAI JUN JUL AUG SEP OKT NOV DEZ"),        // Germany
		listOf("JAN FEB MÄR APR MAI JUN JUL AUG SEP OKT NOV DEZ"),        // Germany
		listOf("JAN FEV MAR AVR MAI JUN JUL AOU SEP OCT NOV DEC"),        // France
		listOf("JANV FÉVR MARS AVR MAI JUIN JUIL AOÛT SEPT OCT NOV DÉC"), // France
		listOf("ENE FEB MAR ABR MAY JUN JUL AGO SEP OCT NOV DIC"),        // Spain
	}
	monthNameForm = regexp.MustCompile(`^[\pL\pN]{1,20}\.?$`)
)

// MonthNames returns the twelve names that MMM stands for, or nil if neither date has MMM in its format.
func (d Dates) MonthNames() []string {
	if !strings.Contains(d.Fields[0].Format+" "+d.Fields[1].Format, "MMM") {
		return nil
	}
	names := cmp.Or(d.monthNames, english)
	return names[:]
}

func (d *Dates) parseMonthNames(s recipe.Settings) {
	const key, remedy = "month_names", "list twelve different names, from January to December"
	names := s.Texts(key, remedy)
	if len(names) != len(d.monthNames) {
		s.Fail(key, remedy, "it has %d names", len(names))
		return
	}
	if d.MonthNames() == nil {
		s.Fail(key, "write MMM in date_format, or remove it", "no date has the name of a month")
	}
	for i, name := range names {
		name = strings.ToUpper(name)
		if !monthNameForm.MatchString(name) {
			s.Fail(key, "write each name with 1 to 20 letters or digits", "%.40q is not a name", name)
		} else if slices.Contains(d.monthNames[:i], name) {
			s.Fail(key, remedy, "%q names two months", name)
		}
		d.monthNames[i] = name
	}
}

// monthLists returns the lists that a proposal may choose from, starting with the list that the tool has now.
func (d Dates) monthLists() []monthList {
	own := cmp.Or(d.monthNames, english)
	others := slices.DeleteFunc(slices.Clone(knownMonths), func(l monthList) bool { return l == own })
	return append([]monthList{own}, others...)
}

// monthPattern returns a regular expression for any name in the lists. It tries longer names first, and
// allows for the text model, which reads O as 0 and I as 1.
func monthPattern(lists []monthList) string {
	var names []string
	for _, list := range lists {
		for _, name := range list {
			names = append(names, regexp.QuoteMeta(name))
		}
	}
	slices.Sort(names)
	slices.Reverse(names)
	return strings.NewReplacer("O", "[O0]", "I", "[I1]").Replace(strings.Join(slices.Compact(names), "|"))
}

// monthOf returns the number of a month from 1 to 12, and its name as listed. The number is 0 if no list has it.
func monthOf(read string, lists []monthList) (int, string) {
	fold := strings.NewReplacer("0", "O", "1", "I").Replace
	isRead := func(name string) bool { return strings.EqualFold(fold(name), fold(read)) }
	for _, list := range lists {
		if i := slices.IndexFunc(list[:], isRead); i >= 0 {
			return i + 1, list[i]
		}
	}
	return 0, ""
}

// askMonthNames sets the list of names for the dates on a good part. One part often leaves the list open: for example,
// NOV is followed by DEC in England, and by DEZ in Germany.
func (d *Dates) askMonthNames(interview *inspection.Interview, dates []Reading) {
	lists := d.monthLists()
	q := inspection.Question{Kind: inspection.QuestionMonthNames}
	for _, r := range dates {
		lacksName := func(l monthList) bool { return l[r.Day.Month()-1] != r.monthName }
		if fitting := slices.DeleteFunc(slices.Clone(lists), lacksName); len(fitting) > 0 {
			lists = fitting
			q.Subject = r.monthName
		}
	}
	if q.Subject == "" {
		return
	}
	q.ID = "months:" + q.Subject
	for _, list := range lists {
		q.Options = append(q.Options, inspection.QuestionOption{ID: strings.Join(list[:], " ")})
	}
	d.monthNames = lists[interview.Ask(q)]
}
