package monitor

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/store"
)

// maxDefectLocations limits the number of defects per part whose locations are compared.
const maxDefectLocations = 64

// part is the summary of an inspected part that the defect alarms use.
type part struct {
	Number int64  `json:"Number"`
	Serial string `json:"Serial,omitempty"`
	// Classes lists the kinds of defect found on the part, without duplicates.
	Classes []string         `json:"Classes,omitempty"`
	Spots   []defectLocation `json:"Spots,omitempty"`
}

// defectLocation is the centre of a reported defect, in pixels.
type defectLocation struct {
	Class     string  `json:"Class"`
	Recipe    string  `json:"Recipe"`
	View      string  `json:"View"`
	Reference string  `json:"Reference"`
	X         float64 `json:"X"`
	Y         float64 `json:"Y"`
}

func (p part) hasDefectAt(s defectLocation, radius float64) bool {
	return slices.ContainsFunc(p.Spots, func(o defectLocation) bool {
		dx, dy := o.X-s.X, o.Y-s.Y
		o.X = s.X
		o.Y = s.Y
		return dx*dx+dy*dy <= radius*radius && o == s
	})
}

// summarize returns the defects that were reported for a part, or false if one of its frames was not judged by a model.
// It includes defects that an operator dismissed, because repeated false calls also deserve an alarm: there may be dust
// on the lens.
func summarize(recorded store.PartResults) (part, bool) {
	p := part{Number: recorded.Number, Serial: recorded.Serial}
	// Drop a serial that does not identify one part, such as a code reader's error text or the ID of a reusable
	// carrier.
	if recorded.SerialInDoubt || recorded.Carrier {
		p.Serial = ""
	}
	for _, r := range recorded.Results {
		i := slices.IndexFunc(r.Judgements, func(j inspection.Judgement) bool {
			return j.Source == inspection.SourceModel && j.Kind.Counts()
		})
		if i < 0 {
			return p, false
		}
		for _, d := range r.Judgements[i].Called() {
			if !slices.Contains(p.Classes, d.Kind()) {
				p.Classes = append(p.Classes, d.Kind())
			}
			if x, y, ok := center(d.Box, r.Judgements[i].Facts); ok && len(p.Spots) < maxDefectLocations {
				p.Spots = append(p.Spots,
					defectLocation{d.Kind(), r.Frame.Recipe, r.Frame.View, r.Frame.Reference, x, y})
			}
		}
	}
	return p, true
}

// center returns the centre of a defect, in template coordinates if the image was aligned. The result `ok` is false if
// the defect has no location, as when a classifier judges the whole image.
func center(b inspection.Box, image *inspection.ImageFacts) (x, y float64, ok bool) {
	x = b.X1 + b.W()/2
	y = b.Y1 + b.H()/2
	ok = b.W() > 0 && b.H() > 0
	if image != nil {
		x -= image.ShiftX
		y -= image.ShiftY
		ok = ok && (b.W() < float64(image.Width) || b.H() < float64(image.Height))
	}
	return math.Round(x), math.Round(y), ok
}

func (s *station) observePart(tr *tracker, recorded store.PartResults) {
	series, watchSeries := tr.rules.Find(s.key(alarm.ConsecutiveDefects, ""))
	place, watchPlace := tr.rules.Find(s.key(alarm.RepeatedLocation, ""))
	p, inspected := summarize(recorded)
	if !inspected || !watchSeries && !watchPlace {
		return
	}
	if !watchPlace {
		p.Spots = nil
	}
	sameNumber := func(o part) bool { return o.Number == p.Number }
	switch i := slices.IndexFunc(s.Parts, sameNumber); {
	case i >= 0:
		s.Parts[i] = p
	case s.SeenParts.add(p.Number, alarm.MaxWindow):
		// If the same serial is inspected again, replace its earlier entry so that it is counted once.
		s.Parts = slices.DeleteFunc(s.Parts, func(o part) bool {
			return p.Serial != "" && o.Serial == p.Serial
		})
		s.Parts = tail(append(s.Parts, p), max(series.Count, place.Of))
	default:
		return
	}
	if watchSeries {
		s.checkSeries(tr, series, p)
	}
	if watchPlace {
		s.checkLocations(tr, place, p)
	}
}

func (s *station) checkSeries(tr *tracker, r alarm.Rule, p part) {
	countParts := func(class string) int {
		return count(tail(s.Parts, r.Count), func(o part) bool {
			return slices.Contains(o.Classes, class)
		})
	}
	for _, class := range p.Classes {
		if countParts(class) == r.Count {
			tr.trigger(s.key(r.Kind, class), "%d parts in a row have defect %q: check the process before this station",
				r.Count, class)
		}
	}
	tr.resolveIf(s.key(r.Kind, ""), func(class string) bool {
		return countParts(class) == 0
	})
}

func (s *station) checkLocations(tr *tracker, r alarm.Rule, p part) {
	countParts := func(at defectLocation) int {
		return count(tail(s.Parts, r.Of), func(o part) bool {
			return o.hasDefectAt(at, r.Radius)
		})
	}
	s.Repeated = slices.DeleteFunc(s.Repeated, func(at defectLocation) bool {
		return countParts(at) == 0
	})
	for _, at := range p.Spots {
		n := countParts(at)
		if n < r.Count {
			continue
		}
		if !(part{Spots: s.Repeated}).hasDefectAt(at, r.Radius) {
			s.Repeated = append(s.Repeated, at)
		}
		tr.trigger(s.key(r.Kind, at.Class), "%d of the last %d parts have defect %q at x %.0f, y %.0f px of view %q: "+
			"check the tooling at that place, and the lens for dirt", n, min(r.Of, len(s.Parts)), at.Class, at.X, at.Y, at.View)
	}
	tr.resolveIf(s.key(r.Kind, ""), func(class string) bool {
		return !slices.ContainsFunc(s.Repeated, func(at defectLocation) bool {
			return at.Class == class
		})
	})
}

func tail[T any](all []T, n int) []T { return all[max(len(all)-n, 0):] }

func count[T any](all []T, is func(T) bool) (n int) {
	for _, v := range all {
		if is(v) {
			n++
		}
	}
	return n
}
