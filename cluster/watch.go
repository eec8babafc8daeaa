package cluster

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// watchPause is how long a watch waits before it asks a node again that did not answer.
const watchPause = time.Second

// place is how far a watch of all nodes is.
type place struct {
	At    map[string]string `json:"at"`    // each node's own cursor, by its name
	Since int64             `json:"since"` // microseconds: of a node without a cursor comes what it received from then on
}

// cursor writes the opaque cursor.
func (p place) cursor() string {
	b, err := json.Marshal(p)
	if err != nil {
		panic(fmt.Sprintf("cluster: a place of strings and numbers is not JSON: %v", err)) // cannot be
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// placeOfWatch reads a cursor. One of a node that was alone is its own: of the others comes what is new.
func (r *Results) placeOfWatch(cursor string, now time.Time) (place, error) {
	p := place{At: map[string]string{}, Since: now.UnixMicro()}
	if cursor == "" {
		return p, nil
	}
	revision, _, _ := strings.Cut(cursor, ".")
	if n, err := strconv.ParseUint(revision, 10, 63); err == nil {
		if p.At[r.name] = cursor; n == 0 {
			p.Since = 0
		}
		return p, nil
	}
	b, err := base64.RawURLEncoding.DecodeString(cursor)
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil || p.At == nil {
		return p, fmt.Errorf("%w: watch cursor %.40q is none of ours: begin with an empty one for now, or \"0\" for the beginning", inspection.ErrInvalid, cursor)
	}
	return p, nil
}

// begin returns where the watch of one node goes on, and from when what it received counts, not before from. fromNow: nothing of it was ever
// asked for.
func (p place) begin(node string, from time.Time, fromNow bool) (cursor string, since time.Time) {
	if cursor = p.At[node]; cursor != "" || fromNow {
		return cursor, from
	}
	if since = time.UnixMicro(p.Since); from.After(since) {
		since = from
	}
	return "0", since
}

// watch is one watch of all nodes.
type watch struct {
	r     *Results
	query inspection.Query
	stop  context.CancelCauseFunc

	mu    sync.Mutex // held while something is sent
	send  func(r inspection.Result, cursor string) error
	place place
	ended error // of send; nothing is sent after it
}

// Watch sends the changes of all nodes, those of each in their order. The cursor holds one of each node. A node that does not answer is asked
// again for as long as it is a member, or becomes one again: nothing of it is missed, it only comes later.
func (r *Results) Watch(ctx context.Context, after string, q inspection.Query, send func(r inspection.Result, cursor string) error) error {
	at, err := r.placeOfWatch(after, time.Now())
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	w := &watch{r: r, query: q, stop: stop, send: send, place: at}
	var work sync.WaitGroup
	defer work.Wait()
	defer stop(nil)
	work.Go(func() {
		stop(inspection.Guard(func() error {
			return r.store.Watch(ctx, at.At[r.name], q, func(result inspection.Result, cursor string) error {
				result.Node = r.name
				return w.tell(r.name, result, cursor)
			})
		}))
	})
	following := map[string]context.CancelFunc{} // by Member.ID
	for {
		changed, members := r.others.Changed(), r.others.Members()
		there := map[string]bool{}
		for _, o := range members {
			if there[o.ID] = true; following[o.ID] == nil {
				one, end := context.WithCancel(ctx)
				following[o.ID] = end
				work.Go(func() { w.follow(one, o, after == "") })
			}
		}
		after = "0" // who comes later has been without a watch
		for id, end := range following {
			if !there[id] {
				end()
				delete(following, id)
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// tell sends a change of one node.
func (w *watch) tell(node string, result inspection.Result, cursor string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended != nil {
		return w.ended
	}
	w.place.At[node] = cursor
	w.ended = w.send(result, w.place.cursor())
	return w.ended
}

// follow sends the changes of another node until ctx ends. fromNow: nothing of it was ever asked for.
func (w *watch) follow(ctx context.Context, o Member, fromNow bool) {
	for ctx.Err() == nil {
		err := inspection.Guard(func() error { return w.changes(ctx, o, fromNow) })
		if inspection.PanicStack(err) != "" {
			w.stop(err)
		}
		fromNow = false
		if ctx.Err() != nil {
			return
		}
		if status.Code(err) == codes.InvalidArgument {
			w.r.log.Warn("a member's results are watched from the beginning of the watch: its data directory is another one or was restored", "member", o.Name, "err", err)
			w.mu.Lock()
			delete(w.place.At, o.Name)
			w.mu.Unlock()
		}
		select {
		case <-time.After(watchPause):
		case <-ctx.Done():
		}
	}
}

// changes sends the changes of another node until one of both ends it.
func (w *watch) changes(ctx context.Context, o Member, fromNow bool) error {
	conn, err := w.r.conns.to(o)
	if err != nil {
		return err
	}
	q := w.query
	w.mu.Lock()
	cursor, since := w.place.begin(o.Name, q.From, fromNow)
	w.mu.Unlock()
	q.From = since
	stream, err := assayv1.NewResultServiceClient(conn).WatchResults(ctx, &assayv1.WatchResultsRequest{Filter: proto.FromFilter(q), Cursor: cursor, ThisNode: true})
	for err == nil {
		var resp *assayv1.WatchResultsResponse
		if resp, err = stream.Recv(); err == nil {
			if told := w.tell(o.Name, w.r.adopt(ctx, resp.GetResult()), resp.GetCursor()); told != nil {
				w.stop(told)
				return told
			}
		}
	}
	return err
}
