package stats

// Stopped counts the parts that the interlock refuses, in total and for each group of a report. A part counts once at
// each station, however often it was inspected there. The zero value is empty.
type Stopped struct {
	parts  map[int64]bool
	groups map[Key]map[int64]bool
}

// CountsStopped reports whether a report by this dimension has the number of stopped parts.
func (by Dimension) CountsStopped() bool {
	return by == "" || by == ByLine || by == ByStation || by == ByRecipe || by == ByLot
}

// Add counts a run of a stopped part. `run` has the run's line, station, recipe and lot, and `part` is a number that
// identifies the part at that station.
func (s *Stopped) Add(by Dimension, run Key, part int64) {
	group := map[Dimension]Key{
		ByLine:    {Line: run.Line},
		ByStation: {Line: run.Line, Station: run.Station},
		ByRecipe:  {Recipe: run.Recipe},
		ByLot:     {Lot: run.Lot},
	}[by]
	if s.parts == nil {
		s.parts = map[int64]bool{}
		s.groups = map[Key]map[int64]bool{}
	}
	if s.groups[group] == nil {
		s.groups[group] = map[int64]bool{}
	}
	s.parts[part] = true
	s.groups[group][part] = true
}

// Total returns the number of stopped parts.
func (s *Stopped) Total() int64 { return int64(len(s.parts)) }

// addTo puts the numbers into a report. If s is nil, the parts were not counted, and the report stays as it is.
func (s *Stopped) addTo(r *Report) {
	if s == nil {
		return
	}
	r.Total.Stopped = new(s.Total())
	for _, g := range r.Groups {
		g.Stopped = new(int64(len(s.groups[g.Key])))
	}
}

// Runs returns the number of runs that the sums count.
func (s Sums) Runs() (n int64) {
	for _, row := range s.Rows {
		n += row.Parts.Total()
	}
	return n
}
