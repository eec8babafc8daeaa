package api

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/access"
)

// ScopeResults restricts each call to the production lines that the caller may access. Results from other lines are
// reported as not found, because a permission error would reveal that they exist.
func ScopeResults(all Results) Results { return scopedResults{all} }

// ScopeImages restricts each call to the images from production lines that the caller may access. Other images are
// reported as not found.
func ScopeImages(all Images, results Results) Images {
	return scopedImages{all, scopedResults{results}}
}

// ScopeParts restricts each call to the parts from production lines that the caller may access. Other parts are
// reported as not found.
func ScopeParts(all Parts) Parts { return scopedParts{all} }

// checkVisible returns ErrNotFound if the caller may not access the result's production line. It skips the lookup for
// unrestricted callers.
func checkVisible(ctx context.Context, scoped ResultGetter, id inspection.ResultID) error {
	if len(access.Caller(ctx).Lines) == 0 {
		return nil
	}
	_, err := scoped.Get(ctx, id)
	return err
}

type scopedResults struct{ Results }

func (s scopedResults) Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error) {
	r, err := s.Results.Get(ctx, id)
	if err == nil && !access.Caller(ctx).CanAccessLine(r.Frame.Key.Line) {
		return inspection.Result{}, inspection.ErrOtherLine
	}
	return r, err
}

func (s scopedResults) List(ctx context.Context, q inspection.Query) (inspection.Page, error) {
	var err error
	if q.Lines, err = AllowedLines(ctx, q.Lines); err != nil {
		return inspection.Page{}, err
	}
	return s.Results.List(ctx, q)
}

func (s scopedResults) Dispose(
	ctx context.Context,
	id inspection.ResultID,
	dispositions ...inspection.Disposition,
) (inspection.Result, error) {
	if err := checkVisible(ctx, s, id); err != nil {
		return inspection.Result{}, err
	}
	return s.Results.Dispose(ctx, id, dispositions...)
}

func (s scopedResults) Watch(
	ctx context.Context,
	after string,
	q inspection.Query,
	send func(r inspection.Result, cursor string) error,
) error {
	var err error
	if q.Lines, err = AllowedLines(ctx, q.Lines); err != nil {
		return err
	}
	return s.Results.Watch(ctx, after, q, send)
}

type scopedImages struct {
	Images
	results scopedResults
}

func (s scopedImages) Open(
	ctx context.Context,
	id inspection.ResultID,
) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	if err := checkVisible(ctx, s.results, id); err != nil {
		return nil, inspection.ImageInfo{}, err
	}
	return s.Images.Open(ctx, id)
}

type scopedParts struct{ Parts }

func (s scopedParts) GetRun(ctx context.Context, id inspection.ResultID) (trace.Run, error) {
	run, err := s.Parts.GetRun(ctx, id)
	if err == nil && !access.Caller(ctx).CanAccessLine(run.Line) {
		return trace.Run{}, inspection.ErrOtherLine
	}
	return run, err
}

func (s scopedParts) ListRuns(ctx context.Context, q trace.RunQuery) (trace.RunPage, error) {
	var err error
	if q.Lines, err = AllowedLines(ctx, q.Lines); err != nil {
		return trace.RunPage{}, err
	}
	return s.Parts.ListRuns(ctx, q)
}

func (s scopedParts) RunsAfter(
	ctx context.Context,
	c trace.RunChanges,
	q trace.RunQuery,
) (trace.RunPage, error) {
	var err error
	if q.Lines, err = AllowedLines(ctx, q.Lines); err != nil {
		return trace.RunPage{}, err
	}
	return s.Parts.RunsAfter(ctx, c, q)
}

func (s scopedParts) SetSerial(ctx context.Context, id inspection.ResultID, serial string) (trace.Run, error) {
	if err := s.visible(ctx, id); err != nil {
		return trace.Run{}, err
	}
	return s.Parts.SetSerial(ctx, id, serial)
}

func (s scopedParts) DisposePart(
	ctx context.Context,
	id inspection.ResultID,
	dispositions ...inspection.Disposition,
) (trace.Run, error) {
	if err := s.visible(ctx, id); err != nil {
		return trace.Run{}, err
	}
	return s.Parts.DisposePart(ctx, id, dispositions...)
}

func (s scopedParts) Repair(ctx context.Context, r trace.Repair) (trace.RepairOutcome, error) {
	if r.Line != "" {
		if _, err := AllowedLines(ctx, []string{r.Line}); err != nil {
			return trace.RepairOutcome{}, err
		}
	}
	r.Lines = access.Caller(ctx).Lines
	return s.Parts.Repair(ctx, r)
}

func (s scopedParts) visible(ctx context.Context, id inspection.ResultID) error {
	if len(access.Caller(ctx).Lines) == 0 {
		return nil
	}
	_, err := s.GetRun(ctx, id)
	return err
}

// AllowedLines narrows a list of production lines to the lines that the caller may access. An empty list means all
// lines, in both the argument and the result. If none of the requested lines is allowed, AllowedLines returns
// ErrForbidden.
func AllowedLines(ctx context.Context, requested []string) ([]string, error) {
	who := access.Caller(ctx)
	switch {
	case len(who.Lines) == 0:
		return requested, nil
	case len(requested) == 0:
		return who.Lines, nil
	}
	own := slices.DeleteFunc(slices.Clone(requested), func(line string) bool {
		return !who.CanAccessLine(line)
	})
	if len(own) == 0 {
		return nil, fmt.Errorf("%w: the credential of %s is for line %s and not for %q",
			inspection.ErrForbidden, who.Name, strings.Join(who.Lines, ", "), strings.Join(requested, ", "))
	}
	return own, nil
}
