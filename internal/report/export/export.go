// Package export writes recorded parts, results, defects and measured values as tables (XLSX, CSV, NDJSON, Parquet
// or DFQ), and dispositions as training data (COCO or YOLO). It writes to an io.Writer, and leaves transport and access
// control to its callers. See docs/how-to/export.md.
package export

import (
	"bufio"
	"context"
	"fmt"
	"io"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
)

const (
	maxRunning = 2
	pageSize   = 200
	bufferSize = 64 << 10
)

// Records reads the recorded results and parts. It is implemented by store.Store.
type Records interface {
	List(ctx context.Context, q inspection.Query) (inspection.Page, error)
	EachRunVerdict(ctx context.Context, q trace.RunQuery, visit func(trace.Run, []inspection.Result) bool) error
	FirstMeasurements(ctx context.Context, page []inspection.Result) ([]inspection.Result, error)
	Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error)
	GetRun(ctx context.Context, id inspection.ResultID) (trace.Run, error)
	ListLostParts(ctx context.Context, q trace.RunQuery, reason stats.Loss, named bool) (inspection.Page, error)
}

// Images opens the image of a result, even if another node stores the image.
type Images interface {
	Open(ctx context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error)
}

// Exporter writes exports, and limits how many run at once. It is safe for concurrent use.
type Exporter struct {
	records Records
	images  Images
	running chan struct{}
}

// New returns an Exporter. It starts no goroutines.
func New(records Records, images Images) *Exporter {
	return &Exporter{
		records: records,
		images:  images,
		running: make(chan struct{}, maxRunning),
	}
}

// Export writes one file, with the newest record first. After an error the file is incomplete, and a Parquet file or
// ZIP archive lacks its footer. inspection.ErrInvalid and ErrOverloaded are returned before anything is written.
func (e *Exporter) Export(
	ctx context.Context,
	req inspection.ExportRequest,
	w io.Writer,
) (sum inspection.ExportSummary, err error) {
	select {
	case e.running <- struct{}{}:
		defer func(running <-chan struct{}) { <-running }(e.running)
	default:
		return sum, fmt.Errorf("%w: %d exports are running: try again when one has ended",
			inspection.ErrOverloaded, maxRunning)
	}
	selected, err := newSelection(e.records, req.Selection)
	if err != nil {
		return sum, err
	}
	// This export reads all its records through the selection.
	e = &Exporter{records: selected, images: e.images}
	q := req.Query
	out := bufio.NewWriterSize(w, bufferSize)
	// Export the newest records first. An oldest-first export might never finish, because a running production line
	// keeps adding records.
	q.Cursor = ""
	q.Ascending = false
	q.Limit = pageSize
	switch req.Table {
	case "parts":
		sum.Rows, err = writeTable(out, req.Format,
			func(write func(partRow) error) error { return selected.eachPart(ctx, q, write) })
	case "results":
		sum.Rows, err = writeTable(out, req.Format, func(write func(resultRow) error) error {
			return e.eachResult(ctx, q, func(r inspection.Result) error {
				return write(newResultRow(r))
			})
		})
	case "defects":
		// Let eachDefect filter by class. The store's filter would omit defects that the inspection missed and an
		// operator added later.
		q.DefectClass = ""
		sum.Rows, err = writeTable(out, req.Format, func(write func(defectRow) error) error {
			return e.eachResult(ctx, q, func(r inspection.Result) error {
				return eachDefect(r, req.Query.DefectClass, selected, write)
			})
		})
	case "values":
		if req.Format == "dfq" {
			sum.Rows, err = e.writeDFQ(ctx, q, out)
			break
		}
		sum.Rows, err = writeTable(out, req.Format, func(write func(valueRow) error) error {
			return e.eachResult(ctx, q, func(r inspection.Result) error { return eachValue(r, write) })
		})
	case "labels":
		sum, err = e.writeLabels(ctx, q, req.Format, out)
	default:
		err = fmt.Errorf("%w: table %.40q: use parts, results, defects, values or labels",
			inspection.ErrInvalid, req.Table)
	}
	if err != nil {
		return sum, err
	}
	return sum, out.Flush()
}

func (e *Exporter) eachResult(ctx context.Context, q inspection.Query, visit func(inspection.Result) error) error {
	return eachListed(ctx, e.records.List, q, visit)
}

// eachListed pages through a query by calling the function list repeatedly, and calls visit for each result.
func eachListed(
	ctx context.Context,
	list func(context.Context, inspection.Query) (inspection.Page, error),
	q inspection.Query,
	visit func(inspection.Result) error,
) error {
	for {
		page, err := list(ctx, q)
		if err != nil {
			return err
		}
		for _, r := range page.Results {
			if err := visit(r); err != nil {
				return err
			}
		}
		if q.Cursor = page.Next; q.Cursor == "" {
			return nil
		}
	}
}
