package server

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/assay-vision/assay/access"
	"github.com/assay-vision/assay/inspection"
)

// What follows stands before whatever the node recorded, and shows a caller his own lines alone. What belongs to
// another line is not there for him: a refusal would tell that it exists.

type linesOfResults struct{ Results }

func (l linesOfResults) Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error) {
	r, err := l.Results.Get(ctx, id)
	if err == nil && !access.Caller(ctx).Sees(r.Frame.Key.Line) {
		return inspection.Result{}, inspection.ErrNotFound
	}
	return r, err
}

func (l linesOfResults) List(ctx context.Context, q inspection.Query) (inspection.Page, error) {
	var err error
	if q.Lines, err = ownLines(ctx, q.Lines); err != nil {
		return inspection.Page{}, err
	}
	return l.Results.List(ctx, q)
}

func (l linesOfResults) Dispose(ctx context.Context, id inspection.ResultID, words ...inspection.Disposition) (inspection.Result, error) {
	if err := l.visible(ctx, id); err != nil {
		return inspection.Result{}, err
	}
	return l.Results.Dispose(ctx, id, words...)
}

func (l linesOfResults) Watch(ctx context.Context, after string, q inspection.Query, send func(r inspection.Result, cursor string) error) error {
	var err error
	if q.Lines, err = ownLines(ctx, q.Lines); err != nil {
		return err
	}
	return l.Results.Watch(ctx, after, q, send)
}

// visible returns ErrNotFound for a result of another line. Who sees all lines costs no look-up.
func (l linesOfResults) visible(ctx context.Context, id inspection.ResultID) error {
	if len(access.Caller(ctx).Lines) == 0 {
		return nil
	}
	_, err := l.Get(ctx, id)
	return err
}

// visible returns ErrNotFound for a result of another line than the caller's.
func (s *Server) visible(ctx context.Context, id inspection.ResultID) error {
	return linesOfResults{s.deps.Results}.visible(ctx, id)
}

type linesOfImages struct {
	Images
	results linesOfResults
}

func (l linesOfImages) Open(ctx context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	if err := l.results.visible(ctx, id); err != nil {
		return nil, inspection.ImageInfo{}, err
	}
	return l.Images.Open(ctx, id)
}

type linesOfParts struct{ Parts }

func (l linesOfParts) Part(ctx context.Context, id inspection.ResultID) (inspection.Part, error) {
	p, err := l.Parts.Part(ctx, id)
	if err == nil && !access.Caller(ctx).Sees(p.Line) {
		return inspection.Part{}, inspection.ErrNotFound
	}
	return p, err
}

// LatestRun refuses instead: who asks names the line himself, and "nobody measured this part" would be untrue.
func (l linesOfParts) LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error) {
	if _, err := ownLines(ctx, []string{line}); err != nil {
		return inspection.Part{}, err
	}
	return l.Parts.LatestRun(ctx, line, station, serial)
}

func (l linesOfParts) ListParts(ctx context.Context, q inspection.PartQuery) (inspection.PartPage, error) {
	var err error
	if q.Lines, err = ownLines(ctx, q.Lines); err != nil {
		return inspection.PartPage{}, err
	}
	return l.Parts.ListParts(ctx, q)
}

func (l linesOfParts) PartsAfter(ctx context.Context, c inspection.PartChanges, q inspection.PartQuery) (inspection.PartPage, error) {
	var err error
	if q.Lines, err = ownLines(ctx, q.Lines); err != nil {
		return inspection.PartPage{}, err
	}
	return l.Parts.PartsAfter(ctx, c, q)
}

func (l linesOfParts) SetSerial(ctx context.Context, id inspection.ResultID, serial string) (inspection.Part, error) {
	if err := l.visible(ctx, id); err != nil {
		return inspection.Part{}, err
	}
	return l.Parts.SetSerial(ctx, id, serial)
}

func (l linesOfParts) DisposePart(ctx context.Context, id inspection.ResultID, words ...inspection.Disposition) (inspection.Part, error) {
	if err := l.visible(ctx, id); err != nil {
		return inspection.Part{}, err
	}
	return l.Parts.DisposePart(ctx, id, words...)
}

func (l linesOfParts) visible(ctx context.Context, id inspection.ResultID) error {
	if len(access.Caller(ctx).Lines) == 0 {
		return nil
	}
	_, err := l.Part(ctx, id)
	return err
}

// ownLines narrows the lines that are asked for, none being all, to those of the caller. ErrForbidden where none is
// left, because no line would be all of them again.
func ownLines(ctx context.Context, asked []string) ([]string, error) {
	who := access.Caller(ctx)
	switch {
	case len(who.Lines) == 0:
		return asked, nil
	case len(asked) == 0:
		return who.Lines, nil
	}
	own := slices.DeleteFunc(slices.Clone(asked), func(line string) bool { return !who.Sees(line) })
	if len(own) == 0 {
		return nil, fmt.Errorf("%w: the credential of %s is for line %s and not for %q", inspection.ErrForbidden, who.Name, strings.Join(who.Lines, ", "), strings.Join(asked, ", "))
	}
	return own, nil
}
