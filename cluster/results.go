package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// answerFor is how long another node has to answer before its results are called missing.
const answerFor = 2 * time.Second

// Store is what this node recorded. The methods are those of Results, for this node alone.
type Store interface {
	Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error)
	List(ctx context.Context, q inspection.Query) (inspection.Page, error)
	Dispose(ctx context.Context, id inspection.ResultID, words ...inspection.Disposition) (inspection.Result, error)
	Watch(ctx context.Context, after string, q inspection.Query, send func(r inspection.Result, cursor string) error) error
	// RevisionOf returns this node's revision of a recipe with a digest, or ErrNotFound.
	RevisionOf(ctx context.Context, name, digest string) (int, error)
	Parts
	// Met notes which store another node has, see Records.
	Met(ctx context.Context, node, store string) error
}

// Parts are those that this node recorded.
type Parts interface {
	Part(ctx context.Context, id inspection.ResultID) (inspection.Part, error)
	// LatestRun returns the run of a part that counts, or ErrNotFound.
	LatestRun(ctx context.Context, line, station, serial string) (inspection.Part, error)
	ListParts(ctx context.Context, q inspection.PartQuery) (inspection.PartPage, error)
	PartsAfter(ctx context.Context, c inspection.PartChanges, q inspection.PartQuery) (inspection.PartPage, error)
	SetSerial(ctx context.Context, id inspection.ResultID, serial string) (inspection.Part, error)
	// SetRunSerial states the serial of a run whose frames may come to several nodes. From BeginRunSerial until then the part may not pass.
	BeginRunSerial(ctx context.Context, run inspection.RunKey, serial string) error
	SetRunSerial(ctx context.Context, run inspection.RunKey, serial string) error
	DisposePart(ctx context.Context, id inspection.ResultID, words ...inspection.Disposition) (inspection.Part, error)
}

// Images are those that this node has.
type Images interface {
	Open(ctx context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error)
}

// Results answers for all nodes: what this one recorded comes from its store, the rest from the others. It is safe for concurrent use.
type Results struct {
	store  Store
	images Images
	name   string
	others others
	log    *slog.Logger
	conns  conns

	revisions sync.Map // int, by the name and the digest of a recipe
}

// others says who else has results. Membership does.
type others interface {
	Members() []Member
	Changed() <-chan struct{}
	Absent() []string
}

// NewResults returns the results of the node called name and of all others. Close must be called.
func NewResults(name string, store Store, images Images, all others, to Transport, log *slog.Logger) *Results {
	return &Results{store: store, images: images, name: name, others: all, log: log, conns: conns{transport: to}}
}

// Close ends the connections to other nodes.
func (r *Results) Close(context.Context) error {
	r.conns.keepOnly(nil)
	return nil
}

// ask puts a question to all members at once, and returns the names of those whose results are not in the answers. "Not found" is an
// answer.
func (r *Results) ask(ctx context.Context, question func(ctx context.Context, o Member, conn *grpc.ClientConn) error) (missing []string) {
	ctx, end := context.WithTimeout(ctx, answerFor)
	defer end()
	members := r.others.Members()
	r.conns.keepOnly(members)
	missing = r.others.Absent()
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, o := range members {
		asked.Go(func() {
			conn, err := r.conns.to(o)
			if err == nil {
				err = inspection.Guard(func() error { return question(ctx, o, conn) })
			}
			if err != nil && status.Code(err) != codes.NotFound {
				mu.Lock()
				defer mu.Unlock()
				missing = append(missing, o.Name)
			}
		})
	}
	asked.Wait()
	slices.Sort(missing)
	return missing
}

// askAll puts a question that every node must answer. Whatever error one gives, it is no answer: ErrNotReady then names it and says why.
func (r *Results) askAll(ctx context.Context, question func(ctx context.Context, o Member, conn *grpc.ClientConn) error) error {
	var mu sync.Mutex
	why := map[string]string{}
	missing := r.ask(ctx, func(ctx context.Context, o Member, conn *grpc.ClientConn) error {
		err := question(ctx, o, conn)
		if err == nil {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		why[o.Name] = ": " + status.Convert(err).Message()
		return errors.New(why[o.Name])
	})
	if len(missing) == 0 {
		return nil
	}
	for i, name := range missing {
		missing[i] += why[name]
	}
	return fmt.Errorf("%w: nodes that may have frames of the part do not answer for it: %s", inspection.ErrNotReady, strings.Join(missing, "; "))
}

// List returns a page of the results of all nodes, in the order of inspection.Place. Missing names those that did not answer.
func (r *Results) List(ctx context.Context, q inspection.Query) (inspection.Page, error) {
	var left atomic.Int64
	all := pages[inspection.Result]{limit: q.Limit, ascending: q.Ascending, place: func(res inspection.Result) inspection.Place {
		return inspection.Place{Received: res.Received, Node: res.Node, Number: res.Number}
	}}
	err := all.gather(ctx, r, func() ([]inspection.Result, bool, error) {
		page, err := r.store.List(ctx, q)
		for i := range page.Results {
			page.Results[i].Node = r.name
		}
		left.Add(int64(page.Left))
		return page.Results, page.Next != "", err
	}, func(ctx context.Context, conn *grpc.ClientConn) (results []inspection.Result, more bool, err error) {
		req := proto.FromQuery(q)
		req.ThisNode = true
		resp, err := assayv1.NewResultServiceClient(conn).ListResults(ctx, req)
		for _, m := range resp.GetResults() {
			results = append(results, r.adopt(ctx, m))
		}
		left.Add(int64(resp.GetLeft()))
		return results, resp.GetNextCursor() != "", err
	})
	if err != nil {
		return inspection.Page{}, err
	}
	page := inspection.Page{Results: all.items, Left: int(left.Load()), Missing: all.missing}
	if all.more {
		page.Next = q.After(all.last())
	}
	return page, nil
}

// adopt reads another node's result. Its recipes get this node's revisions, by which they are asked for here; -1: there is none.
func (r *Results) adopt(ctx context.Context, m *assayv1.Result) inspection.Result {
	result := proto.ToResult(m)
	for i := range result.Judgements {
		if ref := &result.Judgements[i].Recipe; ref.Digest != "" {
			ref.Revision = r.revision(ctx, ref.Name, ref.Digest)
		}
	}
	return result
}

func (r *Results) revision(ctx context.Context, name, digest string) int {
	key := [2]string{name, digest}
	if known, ok := r.revisions.Load(key); ok {
		return known.(int) //nolint:forcetypeassert // nothing else is stored
	}
	revision, err := r.store.RevisionOf(ctx, name, digest)
	if err != nil {
		return -1
	}
	r.revisions.Store(key, revision) // a revision never changes
	return revision
}

// Get returns a result from the node that lists it. Where that one does not answer it is what this node knows of it, and else ErrNotReady,
// for nobody can say that there is none.
func (r *Results) Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error) {
	result, _, err := r.find(ctx, id)
	return result, err
}

// find returns a result and the member that lists it; nil: this node does, or the other one does not answer.
func (r *Results) find(ctx context.Context, id inspection.ResultID) (inspection.Result, *Member, error) {
	own, err := r.store.Get(ctx, id)
	if err == nil && (own.Node == "" || own.Node == r.name) || err != nil && !errors.Is(err, inspection.ErrNotFound) {
		return own, nil, err
	}
	var mu sync.Mutex
	var found inspection.Result
	var at *Member
	missing := r.ask(ctx, func(ctx context.Context, o Member, conn *grpc.ClientConn) error {
		resp, err := assayv1.NewResultServiceClient(conn).GetResult(ctx, &assayv1.GetResultRequest{Id: string(id), ThisNode: true})
		if err != nil {
			return err
		}
		if resp.GetResult().GetNode() != o.Name {
			return nil // it names who lists it, and that one is asked too
		}
		result := r.adopt(ctx, resp.GetResult())
		mu.Lock()
		defer mu.Unlock()
		if at == nil || o.Name == own.Node {
			found, at = result, &o
		}
		return nil
	})
	switch {
	case at != nil:
		return found, at, nil
	case err == nil:
		return own, nil, nil
	case len(missing) > 0:
		return own, nil, fmt.Errorf("%w: this node has no such result, and %s, which may have it, does not answer: ask again later", inspection.ErrNotReady, strings.Join(missing, ", "))
	}
	return own, nil, err
}

// Dispose records words of one person at the node that lists the result. Where that one does not answer, this node takes them if it has the
// frame too, and hands them over.
func (r *Results) Dispose(ctx context.Context, id inspection.ResultID, words ...inspection.Disposition) (inspection.Result, error) {
	_, at, err := r.find(ctx, id)
	if err != nil {
		return inspection.Result{}, err
	}
	if at == nil {
		return r.store.Dispose(ctx, id, words...)
	}
	conn, err := r.conns.to(*at)
	if err != nil {
		return inspection.Result{}, err
	}
	req := &assayv1.DisposeRequest{Id: string(id), ThisNode: true}
	req.Operator, req.Words = proto.FromWords(words)
	resp, err := assayv1.NewResultServiceClient(conn).Dispose(ctx, req)
	if err != nil {
		return inspection.Result{}, answered(at.Name, err)
	}
	return r.adopt(ctx, resp.GetResult()), nil
}

// answered turns what another node answered into an error of this one's callers.
func answered(node string, err error) error {
	kind, known := map[codes.Code]error{
		codes.InvalidArgument: inspection.ErrInvalid, codes.AlreadyExists: inspection.ErrExists, codes.NotFound: inspection.ErrNotFound, codes.Aborted: inspection.ErrStale,
		codes.FailedPrecondition: inspection.ErrRefused, codes.ResourceExhausted: inspection.ErrOverloaded, codes.DeadlineExceeded: inspection.ErrDeadline, codes.Unavailable: inspection.ErrNotReady,
	}[status.Code(err)]
	if !known {
		return fmt.Errorf("node %s: %w", node, err)
	}
	return fmt.Errorf("%w: node %s says: %s", kind, node, status.Convert(err).Message())
}

// Open returns a result's image from the node that has it.
func (r *Results) Open(ctx context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	content, info, err := r.images.Open(ctx, id)
	if !errors.Is(err, inspection.ErrNotFound) {
		return content, info, err
	}
	none := err
	_, at, err := r.find(ctx, id)
	if err != nil {
		return nil, info, err
	}
	if at == nil {
		return nil, info, none
	}
	conn, err := r.conns.to(*at)
	if err != nil {
		return nil, info, err
	}
	req := &assayv1.GetResultRequest{Id: string(id), WithImage: true, ThisNode: true}
	resp, err := assayv1.NewResultServiceClient(conn).GetResult(ctx, req, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return nil, info, answered(at.Name, err)
	}
	info = proto.ToImageInfo(resp.GetResult().GetImage())
	if len(resp.GetImage()) == 0 {
		return nil, info, none
	}
	return picture{bytes.NewReader(resp.GetImage())}, info, nil
}

// picture is an image in memory.
type picture struct{ *bytes.Reader }

// Close implements io.Closer.
func (picture) Close() error { return nil }
