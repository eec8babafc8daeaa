package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// news are changes of parts at one node, or why there will be none.
type news struct {
	node string
	page inspection.PartPage
	err  error
}

// PartsAfter returns the parts that changed at any node after a cursor, those of each in their order, as a store does for its own. The cursor
// holds one of each node: what is new at a node that does not answer comes later, and Missing names it.
func (r *Results) PartsAfter(ctx context.Context, c inspection.PartChanges, q inspection.PartQuery) (inspection.PartPage, error) {
	at, err := r.placeOfWatch(c.After, time.Now())
	if err != nil {
		return inspection.PartPage{}, err
	}
	over := time.NewTimer(c.Wait)
	defer over.Stop()
	ctx, stop := context.WithCancel(ctx)
	w := partWatch{r: r, query: q, at: at, came: make(chan news), silent: map[string]bool{r.name: true}}
	w.page.Missing = r.others.Absent()
	defer w.work.Wait()
	defer stop()
	w.begin(ctx, c)
	if err := w.first(ctx); err != nil {
		return inspection.PartPage{}, err
	}
	for len(w.page.Parts) == 0 && c.Wait > 0 {
		select {
		case n := <-w.came:
			if err := w.take(n); err != nil {
				return inspection.PartPage{}, err
			}
			continue
		case <-over.C:
		case <-ctx.Done():
			return inspection.PartPage{}, context.Cause(ctx)
		}
		break
	}
	slices.Sort(w.page.Missing)
	w.page.Next = w.at.cursor()
	return w.page, nil
}

// partWatch waits for changes of parts at all nodes.
type partWatch struct {
	r      *Results
	query  inspection.PartQuery
	at     place
	page   inspection.PartPage
	silent map[string]bool // nodes that have not answered yet
	came   chan news
	work   sync.WaitGroup
}

// begin asks all nodes. Each answers at once, and again when something changes.
func (w *partWatch) begin(ctx context.Context, c inspection.PartChanges) {
	tell := func(n news) {
		select {
		case w.came <- n:
		case <-ctx.Done():
		}
	}
	q := w.query
	var after string
	after, q.From = w.at.begin(w.r.name, w.query.From, c.After == "")
	own := func(c inspection.PartChanges, q inspection.PartQuery) (page inspection.PartPage, err error) {
		err = inspection.Guard(func() (err error) { page, err = w.r.store.PartsAfter(ctx, c, q); return err })
		return page, err
	}
	w.work.Go(func() {
		page, err := own(inspection.PartChanges{After: after}, q)
		tell(news{w.r.name, page, err})
		if err == nil && len(page.Parts) == 0 && c.Wait > 0 {
			page, err = own(inspection.PartChanges{After: page.Next, Wait: c.Wait}, q)
			tell(news{w.r.name, page, err})
		}
	})
	members := w.r.others.Members()
	w.r.conns.keepOnly(members)
	for _, o := range members {
		w.silent[o.Name] = true
		req := &assayv1.WatchPartsRequest{PageSize: int32(w.query.Limit), ThisNode: true}
		q := w.query
		req.After, q.From = w.at.begin(o.Name, q.From, c.After == "")
		req.Filter = proto.FromPartQuery(q)
		w.work.Go(func() {
			tell(news{node: o.Name, err: inspection.Guard(func() error { return w.r.followParts(ctx, o, req, tell) })})
		})
	}
}

// followParts tells of changes at another node until one of both ends it.
func (r *Results) followParts(ctx context.Context, o Member, req *assayv1.WatchPartsRequest, tell func(news)) error {
	conn, err := r.conns.to(o)
	if err != nil {
		return err
	}
	stream, err := assayv1.NewPartServiceClient(conn).WatchParts(ctx, req)
	for err == nil {
		var resp *assayv1.WatchPartsResponse
		if resp, err = stream.Recv(); err == nil {
			tell(news{node: o.Name, page: inspection.PartPage{Parts: toParts(resp.GetParts()), Next: resp.GetCursor()}})
		}
	}
	return err
}

// first waits until all nodes have answered, or had time to.
func (w *partWatch) first(ctx context.Context) error {
	late := time.NewTimer(answerFor)
	defer late.Stop()
	for len(w.silent) > 0 {
		select {
		case n := <-w.came:
			if err := w.take(n); err != nil {
				return err
			}
		case <-late.C:
			w.page.Missing = append(w.page.Missing, slices.Collect(maps.Keys(w.silent))...)
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// take adds what a node says. What does not fit into the page comes again with the next one. The error is this node's.
func (w *partWatch) take(n news) error {
	delete(w.silent, n.node)
	switch {
	case n.err != nil && n.node == w.r.name:
		return n.err
	case n.err != nil:
		if status.Code(n.err) == codes.InvalidArgument { // its data directory is another one, or was restored: it begins anew
			delete(w.at.At, n.node)
		}
		if !slices.Contains(w.page.Missing, n.node) {
			w.page.Missing = append(w.page.Missing, n.node)
		}
	case len(w.page.Parts) == 0 || len(w.page.Parts)+len(n.page.Parts) <= cmp.Or(w.query.Limit, inspection.DefaultLimit):
		w.page.Parts = append(w.page.Parts, n.page.Parts...)
		w.at.At[n.node] = n.page.Next
	}
	return nil
}
