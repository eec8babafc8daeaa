// Package partdetails builds the details in the message about an inspected part. The details are the defects, the
// causes of the verdict, the codes and values that were read, and a link to the review page.
// The API and outgoing notifications, such as webhooks, both use this package so that they report the same content. The
// caller sends the message.
package partdetails

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Store reads the recorded results of frames and parts. If the retention policy has deleted a record, GetAll leaves it
// out, and GetRun returns ErrNotFound.
type Store interface {
	GetAll(ctx context.Context, ids []inspection.ResultID) (map[inspection.ResultID]*inspection.Result, error)
	GetRun(ctx context.Context, id inspection.ResultID) (trace.Run, error)
	// WithToolsOrDispositions reports which of the given results contain output from an inspection tool or a
	// disposition.
	WithToolsOrDispositions(ctx context.Context, ids []inspection.ResultID) (map[inspection.ResultID]bool, error)
}

// Site gives a Reader the information that is not in the store, such as the URL of the node's review page.
type Site struct {
	// PageURL returns the URL of the review page. If it is nil, messages contain no links.
	PageURL func() string
	// Recipe returns a recipe's current revision from memory, or nil. The field is optional, and only serves to avoid
	// database reads.
	Recipe func(name string) *inspection.Recipe
}

// Reader builds the protobuf messages that describe inspected parts. It is safe for concurrent use.
type Reader struct {
	Site
	Store Store
	// MayRead reports whether the caller may see a production line. A part can have defects from several lines, and
	// those from forbidden lines are hidden. If MayRead is nil, nothing is hidden.
	MayRead func(ctx context.Context, line string) bool
}

// Messages returns a detailed message for each part, in order. To save database reads, it loads a passed frame only if
// the frame has tool output or a disposition.
func (r Reader) Messages(ctx context.Context, runs ...trace.Run) ([]*assayv1.Part, error) {
	var passed []inspection.ResultID
	for _, run := range runs {
		for _, view := range run.Views {
			if view.Verdict() == inspection.Pass && !r.isPlain(&run) {
				passed = append(passed, view.Results...)
			}
		}
	}
	notable, err := r.Store.WithToolsOrDispositions(ctx, passed)
	if err != nil {
		return nil, fmt.Errorf("details of parts: %w", err)
	}
	frames := &frameReader{store: r.Store}
	views := make([][]trace.ViewTally, len(runs))
	for i, run := range runs {
		views[i] = slices.Clone(run.Views)
		for k := range views[i] {
			view := &views[i][k]
			view.Results = slices.DeleteFunc(slices.Clone(view.Results), func(id inspection.ResultID) bool {
				return view.Verdict() == inspection.Pass && !notable[id]
			})
			frames.queue = append(frames.queue, view.Results...)
		}
	}
	messages := make([]*assayv1.Part, len(runs))
	for i, run := range runs {
		messages[i] = proto.FromPart(run)
		if messages[i].Details, err = r.details(ctx, &run, views[i], frames); err != nil {
			return nil, fmt.Errorf("details of part %s: %w", run.ID, err)
		}
	}
	return messages, nil
}

// isPlain reports whether `run` is certain to have no tool output and no operator's disposition, so that the caller can
// skip reading them from the database.
func (r Reader) isPlain(run *trace.Run) bool {
	if r.Recipe == nil || run.Frames() != 1 || run.Revision != uint64(run.Number) {
		return false
	}
	recipe := r.Recipe(run.Recipe)
	return recipe != nil && recipe.Revision == run.RecipeRevision && len(recipe.Tools) == 0
}

// details returns the details of a run. `views` lists those of its frames that have any, which come next in `frames`.
func (r Reader) details(
	ctx context.Context,
	run *trace.Run,
	views []trace.ViewTally,
	frames *frameReader,
) (*assayv1.PartDetails, error) {
	var c collector
	for _, view := range views {
		err := frames.next(ctx, &c, len(view.Results), func(f *inspection.Result) { c.addOwn(f, run.Ordinal) })
		if err != nil {
			return nil, err
		}
	}
	c.truncated = c.truncated || lacksResults(run)
	if err := r.addUnresolved(ctx, &c, run.Inherited); err != nil {
		return nil, err
	}
	d := c.details()
	if r.PageURL != nil {
		d.Link = link(r.PageURL(), run, d)
	}
	return d, nil
}

// addUnresolved adds the details of the findings to c. These are findings from the part's other runs that are still
// unresolved.
func (r Reader) addUnresolved(ctx context.Context, c *collector, findings []trace.UnresolvedFinding) error {
	views := map[inspection.ResultID][]string{}
	// runs records the insertion order of the `views` map, so that defects are listed in a deterministic order.
	var runs []inspection.ResultID
	for _, f := range findings {
		if f.Line != "" && r.MayRead != nil && !r.MayRead(ctx, f.Line) {
			c.truncated = true
			continue
		}
		if views[f.FoundIn] == nil {
			runs = append(runs, f.FoundIn)
		}
		views[f.FoundIn] = append(views[f.FoundIn], f.View)
	}
	for _, id := range runs {
		run, err := r.Store.GetRun(ctx, id)
		if errors.Is(err, inspection.ErrNotFound) {
			c.truncated = true
			continue
		}
		if err != nil {
			return err
		}
		c.truncated = c.truncated || lacksResults(&run)
		for _, view := range run.Views {
			if !slices.Contains(views[id], view.View) {
				continue
			}
			frames := frameReader{store: r.Store, queue: view.Results}
			err := frames.next(
				ctx,
				c,
				len(view.Results),
				func(f *inspection.Result) { c.addUnresolved(f, run.Ordinal) },
			)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// frameBatch is how many frames are loaded at once. A part may have a thousand.
const frameBatch = 100

// frameReader loads frames in batches, ahead of their use.
type frameReader struct {
	store  Store
	queue  []inspection.ResultID // the frames that have yet to be visited, in order
	loaded map[inspection.ResultID]*inspection.Result
	ahead  int // ahead counts the frames at the start of queue that have been loaded.
}

// next calls visit for the next n frames of the queue. It notes in c if retention has deleted one.
func (f *frameReader) next(ctx context.Context, c *collector, n int, visit func(*inspection.Result)) (err error) {
	for range n {
		if f.ahead == 0 {
			f.ahead = min(len(f.queue), frameBatch)
			if f.loaded, err = f.store.GetAll(ctx, f.queue[:f.ahead]); err != nil {
				return err
			}
		}
		if frame := f.loaded[f.queue[0]]; frame != nil {
			visit(frame)
		} else {
			c.truncated = true
		}
		f.queue = f.queue[1:]
		f.ahead--
	}
	return nil
}

// lacksResults reports whether the store has left out some of the part's result ids.
func lacksResults(run *trace.Run) bool {
	listed := 0
	for _, view := range run.Views {
		listed += len(view.Results)
	}
	return listed < run.Frames()
}

// link returns a URL that opens the review page at the part's worst frame. If the part has a serial number, the URL
// also filters the result list by that serial number.
func link(page string, run *trace.Run, d *assayv1.PartDetails) string {
	id := string(run.ID)
	if len(d.GetDefects()) > 0 {
		id = d.GetDefects()[0].GetResultId()
	} else if len(d.GetCauses()) > 0 {
		id = d.GetCauses()[0].GetResultId()
	}
	query := url.Values{"id": {id}}
	if run.Serial != "" {
		query.Set("serial", run.Serial)
	}
	// Encode spaces as %20, because the page does not decode "+" as a space.
	return strings.TrimSuffix(page, "/") + "/#results?" + strings.ReplaceAll(query.Encode(), "+", "%20")
}
