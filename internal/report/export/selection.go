package export

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/inspection/truth"
)

// selection is a Records whose method List returns only the results that match an inspection.ExportSelection. The
// console's lists apply the same criteria in web/src/state/lists.ts.
type selection struct {
	Records
	inspection.ExportSelection
	area inspection.Box // area is the parsed ExportSelection.Area.
}

func newSelection(records Records, criteria inspection.ExportSelection) (selection, error) {
	s := selection{Records: records, ExportSelection: criteria}
	if !slices.Contains([]string{"", "undecided", "real", "false_call", "escape"}, s.Decision) {
		return s, fmt.Errorf("%w: decision %.40q: use undecided, real, false_call or escape",
			inspection.ErrInvalid, s.Decision)
	}
	if s.Area == "" {
		return s, nil
	}
	a := &s.area
	_, err := fmt.Sscanf(s.Area+"\n", "%g,%g,%g,%g\n", &a.X1, &a.Y1, &a.X2, &a.Y2)
	if hasSize := a.X1 < a.X2 && a.Y1 < a.Y2; err != nil || !hasSize {
		return s, fmt.Errorf("%w: area %.40q: give left, top, right and bottom, such as 0,0,0.5,0.25",
			inspection.ErrInvalid, s.Area)
	}
	return s, nil
}

// List returns one page of the selected results. The page may be empty although another page follows.
func (s selection) List(ctx context.Context, q inspection.Query) (inspection.Page, error) {
	list := s.Records.List
	if s.Reason != "" {
		list = s.listLost
	}
	page, err := list(ctx, q)
	page.Results = slices.DeleteFunc(page.Results, func(r inspection.Result) bool { return !s.hasResult(r) })
	return page, err
}

func (s selection) listLost(ctx context.Context, q inspection.Query) (inspection.Page, error) {
	decided := q.Decided
	q.Decided = false
	q.Products = false // The statistics count no challenge parts.
	parts, err := partQuery(q)
	if err != nil {
		return inspection.Page{}, err
	}
	page, err := s.ListLostParts(ctx, parts, stats.Loss(s.Reason), true)
	page.Results = slices.DeleteFunc(page.Results, func(r inspection.Result) bool {
		return decided && len(inspection.ActiveDispositions(r.Dispositions)) == 0
	})
	return page, err
}

func (s selection) isAboutDefects() bool {
	return s.DefectKind != "" || s.Decision != "" || s.Area != ""
}

func (s selection) hasResult(r inspection.Result) bool {
	if s.View != "" && s.View != r.Frame.View || s.Reference != "" && s.Reference != r.Frame.Reference {
		return false
	}
	return !s.isAboutDefects() ||
		slices.ContainsFunc(truth.Defects(&r), func(d truth.Defect) bool { return s.hasDefect(d, r.Image) })
}

func (s selection) hasDefect(d truth.Defect, image inspection.ImageInfo) bool {
	if !s.isAboutDefects() {
		return true
	}
	class, _ := d.Named()
	hasKind := s.DefectKind == "" || s.DefectKind == class || class == d.Class && s.DefectKind == d.Kind()
	hasDecision := s.Decision == cmp.Or(string(d.Decision), "undecided") ||
		s.Decision == "" && d.Decision != inspection.Escape
	return hasKind && hasDecision && (s.Area == "" || s.areaHasCentreOf(d.Box, image))
}

func (s selection) areaHasCentreOf(b inspection.Box, image inspection.ImageInfo) bool {
	x := (b.X1 + b.X2) / 2 / float64(image.Width)
	y := (b.Y1 + b.Y2) / 2 / float64(image.Height)
	return b != (inspection.Box{}) && x >= s.area.X1 && x < s.area.X2 && y >= s.area.Y1 && y < s.area.Y2
}

// eachPart writes the parts that match q. If a criterion is about frames, it writes the parts that have such a frame.
func (s selection) eachPart(ctx context.Context, q inspection.Query, write func(partRow) error) error {
	ofParts := q
	ofParts.Products = false
	parts, err := partQuery(ofParts)
	if err != nil || s.ExportSelection != (inspection.ExportSelection{}) {
		return s.eachPartOfResults(ctx, q, write)
	}
	var writeErr error
	err = s.EachRunVerdict(ctx, parts, func(run trace.Run, frames []inspection.Result) bool {
		if !q.Products || !run.IsChallengePart {
			writeErr = write(newPartRow(run, frames))
		}
		return writeErr == nil
	})
	return cmp.Or(err, writeErr)
}

func (s selection) eachPartOfResults(ctx context.Context, q inspection.Query, write func(partRow) error) error {
	written := map[inspection.ResultID]bool{}
	return eachListed(ctx, s.List, q, func(r inspection.Result) error {
		run, err := s.GetRun(ctx, r.ID)
		switch {
		case errors.Is(err, inspection.ErrNotFound): // A lost or simulated frame belongs to no part.
			return nil
		case err != nil || written[run.ID]:
			return err
		}
		written[run.ID] = true
		frames, err := s.framesOf(ctx, run)
		if err != nil {
			return err
		}
		return write(newPartRow(run, frames))
	})
}

// framesOf returns the frames of a run, apart from those that retention has deleted.
func (s selection) framesOf(ctx context.Context, run trace.Run) (frames []inspection.Result, _ error) {
	for _, view := range run.Views {
		for _, id := range view.Results {
			frame, err := s.Get(ctx, id)
			if err == nil {
				frames = append(frames, frame)
			} else if !errors.Is(err, inspection.ErrNotFound) {
				return nil, err
			}
		}
	}
	return frames, nil
}

// partQuery converts a result query to a part query by copying the fields with the same names. It fails if any other
// field is set, so that a filter is never silently ignored.
func partQuery(q inspection.Query) (parts trace.RunQuery, _ error) {
	for field, value := range reflect.ValueOf(q).Fields() {
		if to := reflect.ValueOf(&parts).Elem().FieldByName(field.Name); to.IsValid() {
			to.Set(value)
		} else if !value.IsZero() {
			return parts, fmt.Errorf(
				"%w: lost parts have no filter %s: leave it out",
				inspection.ErrInvalid,
				field.Name,
			)
		}
	}
	return parts, nil
}
