package stats

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Dimension is what a report is grouped by. The zero value gives only the total.
type Dimension string

// The dimensions. ByClass and ByLocation count only defects, and ByReason counts only lost parts.
const (
	ByQuarterHour Dimension = "quarter_hour"
	ByHour        Dimension = "hour"
	ByDay         Dimension = "day"
	ByLot         Dimension = "lot"
	ByLine        Dimension = "line"
	ByStation     Dimension = "station"
	ByRecipe      Dimension = "recipe"
	ByClass       Dimension = "class"
	ByLocation    Dimension = "location"
	ByReason      Dimension = "reason"
	// ByNamedReason is like ByReason, but counts a part under its [NamedLoss] if it has one.
	ByNamedReason Dimension = "named_reason"
	// ByPartClass counts only the classes that classifiers have given. ByClass, in contrast, is about defects.
	ByPartClass Dimension = "part_class"
)

var dimensions = []Dimension{
	"", ByQuarterHour, ByHour, ByDay, ByLot, ByLine, ByStation, ByRecipe, ByClass, ByLocation, ByReason, ByNamedReason,
	ByPartClass,
}

// IsTime reports whether the dimension's groups are periods of time.
func (by Dimension) IsTime() bool { return by == ByQuarterHour || by == ByHour || by == ByDay }

// IsReason reports whether the dimension's groups are reasons for lost parts.
func (by Dimension) IsReason() bool { return by == ByReason || by == ByNamedReason }

// Query selects the production statistics for a report. Empty filters match everything.
type Query struct {
	By Dimension
	// From and To select the frames received in [From, To). The interval is widened to whole quarter hours; see
	// Query.Range.
	From, To                   time.Time
	Line, Station, Recipe, Lot string
	// Lines lists the production lines that the caller may see. An empty list allows all lines.
	Lines []string
}

// Validate returns an error that wraps inspection.ErrInvalid, or nil.
func (q Query) Validate() error {
	switch {
	case !slices.Contains(dimensions, q.By):
		return fmt.Errorf(
			"%w: by %q: use hour, quarter_hour, day, lot, line, station, recipe, class, part_class, location, "+
				"reason or named_reason",
			inspection.ErrInvalid,
			q.By,
		)
	case !q.From.Before(q.To):
		return fmt.Errorf("%w: the time range is empty: give from before to", inspection.ErrInvalid)
	case q.From.Unix() < 0 || q.To.Year() > 9000:
		return fmt.Errorf("%w: the time range is out of bounds: give years from 1970 to 9000", inspection.ErrInvalid)
	}
	return nil
}

// Range returns From rounded down and To rounded up to a multiple of Step (15 minutes).
func (q Query) Range() (from, to time.Time) {
	return q.From.Truncate(Step), q.To.Add(Step - 1).Truncate(Step)
}

// Key identifies one group in a report. For example, a report by lot uses only the Lot field. That field can be empty
// too, for parts without a lot.
type Key struct {
	Line      string `json:"line,omitempty"`
	Station   string `json:"station,omitempty"`
	Recipe    string `json:"recipe,omitempty"`
	Lot       string `json:"lot,omitempty"`
	Tool      string `json:"tool,omitempty"` // the tool whose classifier gave Class
	Class     string `json:"class,omitempty"`
	Code      string `json:"code,omitempty"`
	Region    string `json:"region,omitempty"` // the region in which Value was measured
	Value     string `json:"value,omitempty"`  // Value is the name of the measurement that was outside its limits.
	View      string `json:"view,omitempty"`
	Reference string `json:"reference,omitempty"`
	Reason    Loss   `json:"reason,omitempty"`
	Cell      int    `json:"-"` // Cell is the defects' position in a grid over the image, as row*Grid + column.
}

// Sum is one row of counters from the store. It is added to one group of a report, to the report's total, or to both.
type Sum struct {
	Key
	OnlyTotal bool // the sum counts only towards the total
	OnlyGroup bool // the sum counts only towards its group
	// First and Last are the start times of the first and last 15-minute intervals in the sum.
	First, Last time.Time
	Parts       Parts
	Defects     Outcomes
	Answers     AnswerBin
	Lost        int64 // Lost counts the first runs that were lost for Reason.
	Sorted      ClassCounts
}

// Sums are a store's answer to a Query.
type Sums struct {
	Rows       []Sum
	Unobserved Unobserved
	Stopped    *Stopped // Stopped is nil if the stopped parts were not counted.
}

// Figures are the statistics of one group in a report, or of the whole report. Each yield or share is a fraction from 0
// to 1, or nil if its denominator is zero.
type Figures struct {
	Parts            Parts    `json:"parts"`
	FirstPassYield   *float64 `json:"firstPassYield"`
	YieldAfterReview *float64 `json:"yieldAfterReview"`
	// FailedShare is the fraction of parts that failed. The value in Report.Total is the centre line of the control
	// chart.
	FailedShare *float64 `json:"failedShare"`
	Called      int64    `json:"called"`
	Defects     Outcomes `json:"defects"`
	// FalseCallShare is the fraction of reported defects that operators dismissed. Only reviewed defects count.
	FalseCallShare *float64 `json:"falseCallShare"`
	Answers        *Answers `json:"answers,omitempty"`
	// Stopped is the number of parts that the interlock refuses now, or nil if they were not counted.
	Stopped *int64 `json:"stopped,omitempty"`

	bins []AnswerBin
}

func (f *Figures) add(s *Sum) {
	from := append(s.Parts.Counters(), s.Defects.Counters()...)
	for i, to := range append(f.Parts.Counters(), f.Defects.Counters()...) {
		*to += *from[i]
	}
	if s.Answers.Count > 0 {
		f.bins = append(f.bins, s.Answers)
	}
}

func (f *Figures) derive() {
	p, d := f.Parts, f.Defects
	f.FirstPassYield = share(p.FirstPass, p.FirstRuns)
	f.YieldAfterReview = share(p.FirstGood, p.FirstRuns)
	f.FailedShare = share(p.Fail, p.Total())
	f.FalseCallShare = share(d.FalseCalls, d.FalseCalls+d.Real)
	f.Called = d.Called()
	f.Answers = summarize(f.bins)
	f.bins = nil
}

func share(n, of int64) *float64 {
	if of <= 0 {
		return nil
	}
	s := float64(n) / float64(of)
	return &s
}

// Group is one row of a report.
type Group struct {
	Key
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	// Area is the image area that this group covers, in fractions of the image size. It is set only when grouping
	// ByLocation.
	Area *inspection.Box `json:"area,omitempty"`
	Figures
	Limits *Limits `json:"limits,omitempty"` // the control limits for FailedShare; nil if there are no parts
	// Lost counts the first runs that were lost for Reason. It is set only when grouping by a reason.
	Lost int64 `json:"lost,omitempty"`
	// Sorted says how often a classifier gave Class. It is set only when grouping ByPartClass.
	Sorted ClassCounts `json:"sorted,omitzero"`
}

func (g *Group) add(s *Sum) {
	g.Figures.add(s)
	g.Lost += s.Lost
	g.Sorted.Regions += s.Sorted.Regions
	g.Sorted.Images += s.Sorted.Images
}

// Report is the answer of GET /v1/stats. Its times are in the plant's zone.
type Report struct {
	From   time.Time `json:"from"`
	To     time.Time `json:"to"`
	Now    time.Time `json:"now"`
	Total  Figures   `json:"total"`
	Groups []*Group  `json:"groups"`
	// Unobserved is nil unless an unobserved period overlaps the time range.
	Unobserved *Unobserved `json:"unobserved,omitempty"`
}

// Report builds the report for q from the store's sums. Periods and lots are sorted by time. Classes, locations and
// reasons are sorted by their count, highest first. Other groups are sorted by name.
func (c Calendar) Report(q Query, sums Sums, now time.Time) Report {
	from, to := q.Range()
	r := Report{
		From:   c.local(from),
		To:     c.local(to),
		Now:    c.local(now),
		Groups: []*Group{},

		Unobserved: c.localUnobserved(sums.Unobserved),
	}
	type identity struct {
		Key
		start int64
	}
	groups := map[identity]*Group{}
	var day [2]time.Time
	for i := range sums.Rows {
		s := &sums.Rows[i]
		if !s.OnlyGroup {
			r.Total.add(s)
		}
		if s.OnlyTotal {
			continue
		}
		id := identity{Key: s.Key}
		first := s.First
		end := s.Last.Add(Step)
		if q.By.IsTime() {
			if q.By == ByHour {
				first, end = c.hour(s.First)
			} else if q.By == ByDay {
				// Recompute the day's bounds only when the day changes, because c.span is slow.
				if s.First.Before(day[0]) || !s.First.Before(day[1]) {
					day[0], day[1] = c.span(s.First, nil)
				}
				first, end = day[0], day[1]
			}
			id.start = first.Unix()
			first = later(first, from)
			end = earlier(end, to)
		}
		g := groups[id]
		if g == nil {
			g = &Group{Key: s.Key, From: first, To: end}
			groups[id] = g
			r.Groups = append(r.Groups, g)
		}
		g.From = c.local(earlier(g.From, first))
		g.To = c.local(later(g.To, end))
		g.add(s)
	}
	if q.By.IsReason() || q.By == ByPartClass {
		// A reason or a class keeps its row after its last part has left it, for example when a decision is withdrawn.
		r.Groups = slices.DeleteFunc(r.Groups, func(g *Group) bool { return g.Lost+g.Sorted.Regions <= 0 })
	}
	sums.Stopped.addTo(&r)
	r.Total.derive()
	for _, g := range r.Groups {
		g.derive()
		if g.FailedShare != nil && r.Total.FailedShare != nil {
			limits := ControlLimits(g.Parts.Fail, g.Parts.Total(), *r.Total.FailedShare)
			g.Limits = &limits
		}
		if q.By == ByLocation {
			x := float64(g.Cell % Grid)
			y := float64(g.Cell / Grid)
			g.Area = &inspection.Box{
				X1: x / Grid,
				Y1: y / Grid,
				X2: (x + 1) / Grid,
				Y2: (y + 1) / Grid,
			}
		}
	}
	slices.SortFunc(r.Groups, q.By.compare)
	return r
}

func (by Dimension) compare(a, b *Group) int {
	order := 0
	switch by {
	case ByQuarterHour, ByHour, ByDay, ByLot:
		order = a.From.Compare(b.From)
	case ByClass, ByLocation:
		order = cmp.Compare(b.Called+b.Defects.Missed, a.Called+a.Defects.Missed)
	case ByReason, ByNamedReason:
		order = cmp.Or(cmp.Compare(b.Lost, a.Lost), cmp.Compare(a.Reason, b.Reason))
	case ByPartClass:
		order = cmp.Or(
			slices.Compare([]string{a.Recipe, a.Tool, a.View}, []string{b.Recipe, b.Tool, b.View}),
			cmp.Compare(b.Sorted.Regions, a.Sorted.Regions),
		)
	case ByLine, ByStation, ByRecipe:
	}
	names := func(k Key) []string {
		return []string{k.Line, k.Station, k.Recipe, k.Lot, k.Class, k.Code, k.Region, k.Value, k.View, k.Reference}
	}
	return cmp.Or(order, slices.Compare(names(a.Key), names(b.Key)), a.Cell-b.Cell)
}

func earlier(a, b time.Time) time.Time {
	return slices.MinFunc([]time.Time{a, b}, time.Time.Compare)
}

func later(a, b time.Time) time.Time {
	return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare)
}
