package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/credentials"

	"github.com/assay-vision/assay/access/certs"
	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/server"
	"github.com/assay-vision/assay/store"
)

// patience is how long a test waits for what must come.
const patience = 10 * time.Minute

// site is a node with its record and its door, but without a desk and an engine.
type site struct {
	name    string
	store   *store.Store
	images  pictures
	results *cluster.Results
	door    *server.Server
	plant   *plant
	ahead   atomic.Int64 // by how many nanoseconds its clock is wrong
}

func (s *site) now() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) }

// plant knows who is there, as gossip would.
type plant struct {
	mu      sync.Mutex
	sites   []*site
	absent  []string
	changed chan struct{}
}

// seen is the plant as one node sees it.
type seen struct {
	*plant
	by *site
}

func (s seen) Members() (others []cluster.Member) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.sites {
		if o != s.by {
			others = append(others, cluster.Member{Name: o.name, ID: o.name, GRPC: o.door.GRPCAddr()})
		}
	}
	return others
}

func (s seen) Changed() <-chan struct{} { return s.changed }

func (s seen) Absent() []string { return slices.Clone(s.absent) }

// pictures are images by the id of their result.
type pictures map[inspection.ResultID][]byte

func (p pictures) Open(_ context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	if p[id] == nil {
		return nil, inspection.ImageInfo{}, inspection.ErrNotFound
	}
	return file{bytes.NewReader(p[id])}, inspection.ImageInfo{Format: inspection.FormatPNG, Size: int64(len(p[id])), SHA256: "abc"}, nil
}

type file struct{ *bytes.Reader }

func (file) Close() error { return nil }

// newPlant opens nodes that know each other.
func newPlant(t *testing.T, names ...string) []*site {
	t.Helper()
	p := &plant{changed: make(chan struct{})}
	ca := filepath.Join(t.TempDir(), "ca.pem")
	for _, name := range names {
		log := slog.New(slog.DiscardHandler)
		s := &site{name: name, images: pictures{}, plant: p}
		var err error
		if s.store, err = store.Open(t.Context(), store.Config{Dir: t.TempDir(), Node: name, Now: s.now}, log, prometheus.NewRegistry()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.store.Close() })
		keeper, err := certs.Open(certs.Config{Dir: t.TempDir(), Node: name, SharedCA: ca}, log)
		if err != nil {
			t.Fatal(err)
		}
		mutual := func(to cluster.Member) credentials.TransportCredentials {
			return credentials.NewTLS(keeper.Client(to.Name, "127.0.0.1"))
		}
		s.results = cluster.NewResults(name, s.store, s.images, seen{p, s}, mutual, log)
		cfg := server.Default()
		cfg.Node, cfg.GRPCAddress, cfg.HTTPAddress = name, "127.0.0.1:0", "127.0.0.1:0"
		s.door, err = server.New(cfg, server.Deps{
			Desk: struct{ server.Desk }{}, Catalog: struct{ server.Catalog }{}, Versions: struct{ server.Versions }{}, Status: healthy{}, Cluster: alone{},
			Parts: s.results, OwnParts: s.store, Peer: other{store: s.store}, Deliveries: nobody{}, Access: struct{ server.Access }{}, JobOrders: struct{ server.JobOrders }{},
			Results: s.results, Images: s.results, OwnResults: s.store, OwnImages: s.images, LocalPeers: keeper,
		})
		if err != nil {
			t.Fatal(err)
		}
		served := make(chan error, 1)
		go func() { served <- s.door.Serve() }()
		t.Cleanup(func() {
			_ = s.results.Close(t.Context())
			_ = s.door.Close(context.Background())
			<-served
		})
		p.sites = append(p.sites, s)
	}
	return p.sites
}

// alone is a server.Cluster for a door that no camera uses.
type alone struct{}

func (alone) Members() []server.Member             { return []server.Member{{}} }
func (alone) Changed() <-chan struct{}             { return nil }
func (alone) Warnings() []string                   { return nil }
func (alone) Admission() (server.Admission, error) { return server.Admission{}, inspection.ErrRefused }

func (alone) Compare(context.Context) (map[string][]string, []string) { return nil, nil }

// other is a server.Peer that judges no frames.
type other struct {
	server.Peer
	store *store.Store
}

func (o other) SetRunSerial(ctx context.Context, run inspection.RunKey, serial string) error {
	return o.store.SetRunSerial(ctx, run, serial)
}

// nobody is told of parts.
type nobody struct{}

func (nobody) Deliveries(context.Context) ([]server.Delivery, error) { return nil, nil }
func (nobody) Replay(context.Context, string, time.Time) error       { return inspection.ErrNotFound }

type healthy struct{}

func (healthy) Status(context.Context) server.NodeStatus { return server.NodeStatus{Ready: true} }

// key is that of a frame, counted from 0.
func key(i int) inspection.FrameKey {
	return inspection.FrameKey{Line: "l", Station: "s", Camera: "c", Session: "01JD0000000000000000000000", Seq: uint64(i) + 1}
}

// record commits frames that were received at a time, by their numbers.
func (s *site) record(t *testing.T, at time.Time, seqs ...int) {
	t.Helper()
	var entries []inspection.Entry
	for _, seq := range seqs {
		k := key(seq)
		j := inspection.Judgement{
			Verdict: inspection.Fail, Source: inspection.SourceModel, Node: s.name, Model: inspection.ModelRef{Name: "m", Digest: "d"}, Recipe: inspection.RecipeRef{Name: "r", Revision: 7, Digest: "r1"},
			Defects: []inspection.Defect{{ID: 1, Class: "open", Score: 0.9, Verdict: inspection.Fail, Called: true}}, At: at,
		}
		entries = append(entries, inspection.Entry{
			Key: k, Frame: &inspection.Frame{Key: k, Serial: fmt.Sprint(seq), Recipe: "r"}, Received: at.Add(time.Duration(seq/7) * time.Microsecond),
			Image: inspection.ImageInfo{Format: inspection.FormatPNG, Size: 3, XXH128: fmt.Sprintf("%032d", seq)}, Judgement: &j,
		})
	}
	if err := s.store.Commit(t.Context(), entries); err != nil {
		t.Error(err)
	}
}

// Pages over three nodes hold each result once, also while all of them record more.
func TestEachResultIsWalkedOnce(t *testing.T) {
	const all, group = 10_000, 500
	nodes := newPlant(t, "a", "b", "c")
	begin := time.Now().Add(-time.Hour).Truncate(time.Second)
	for first := 0; first < all; first += group {
		var of [3][]int
		for seq := first; seq < first+group; seq++ {
			of[seq%3] = append(of[seq%3], seq)
		}
		for i, n := range nodes {
			n.record(t, begin, of[i]...)
		}
	}
	var recording sync.WaitGroup
	recorded := make(chan struct{})
	defer recording.Wait()
	defer close(recorded)
	for i, n := range nodes {
		recording.Go(func() {
			for seq := all + i*1_000_000; ; seq++ {
				n.record(t, time.Now(), seq)
				select {
				case <-recorded:
					return
				case <-time.After(2 * time.Millisecond):
				}
			}
		})
	}
	for _, ascending := range []bool{false, true} {
		q, times, pages := inspection.Query{Limit: 700, Ascending: ascending}, map[inspection.ResultID]int{}, 0
		var before inspection.Result
		for more := true; more; more = q.Cursor != "" && (!ascending || before.Received.Before(begin.Add(time.Minute))) {
			page, err := nodes[pages%3].results.List(t.Context(), q) // each page from another node
			if err != nil || len(page.Missing) > 0 {
				t.Fatalf("got %v, %v missing", err, page.Missing)
			}
			for _, r := range page.Results {
				times[r.ID]++
				if order := r.Received.Compare(before.Received); before.ID != "" && (order < 0 == ascending && order != 0) {
					t.Fatalf("%s of %v comes after %s of %v", r.Frame.Key, r.Received, before.Frame.Key, before.Received)
				}
				before = r
			}
			q.Cursor, pages = page.Next, pages+1
		}
		for seq := range all {
			if n := times[key(seq).ID()]; n != 1 {
				t.Fatalf("ascending %v: result %d came %d times in %d pages", ascending, seq, n, pages)
			}
		}
		for id, n := range times {
			if n > 1 {
				t.Errorf("ascending %v: %s came %d times", ascending, id, n)
			}
		}
	}
}

func TestWhatIsMissingIsNamed(t *testing.T) {
	nodes := newPlant(t, "a", "b", "c")
	nodes[0].record(t, time.Now(), 1)
	nodes[1].record(t, time.Now(), 2)
	_ = nodes[1].door.Close(t.Context())
	nodes[0].plant.absent = []string{"d"}
	page, err := nodes[0].results.List(t.Context(), inspection.Query{})
	if err != nil || len(page.Results) != 1 || !slices.Equal(page.Missing, []string{"b", "d"}) {
		t.Errorf("got %d results, %q missing, %v; want that of a, and that b and d are missing", len(page.Results), page.Missing, err)
	}
	if _, err := nodes[0].results.Get(t.Context(), key(2).ID()); !errors.Is(err, inspection.ErrNotReady) {
		t.Errorf("got %v, want that nobody can say whether there is such a result", err)
	}
}

func TestAResultIsReachedFromEveryNode(t *testing.T) {
	nodes := newPlant(t, "a", "b", "c")
	a, c := nodes[0], nodes[2]
	if _, err := c.store.ImportRecipe(t.Context(), "r", "r1", []byte("x"), nil); err != nil {
		t.Fatal(err)
	}
	id := key(1).ID()
	a.record(t, time.Now(), 1)
	a.images[id] = []byte("0123456789")
	got, err := c.results.Get(t.Context(), id)
	if err != nil || got.Node != "a" || got.Judgements[0].Recipe.Revision != 1 {
		t.Fatalf("got %+v, %v; want a's result, judged by what is revision 1 on c", got, err)
	}
	if got, err := nodes[1].results.Get(t.Context(), id); err != nil || got.Judgements[0].Recipe.Revision != -1 {
		t.Errorf("got %+v, %v; want no revision, for b has no such recipe", got.Judgements, err)
	}
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.door.HTTPAddr()+"/v1/results/"+string(id)+"/image", nil)
	req.Header.Set("Range", "bytes=2-4")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(resp.Body)
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusPartialContent || string(body) != "234" || resp.Header.Get("Content-Type") != "image/png" {
		t.Errorf("got %s %q %v, want a part of a's image", resp.Status, body, resp.Header)
	}
	word := inspection.Disposition{ID: "w", Kind: inspection.FalseCall, DefectID: 1, Operator: "op"}
	if got, err := c.results.Dispose(t.Context(), id, word); err != nil || got.Effective.Verdict != inspection.Pass {
		t.Errorf("got %+v, %v; want PASS: the only defect is a false call", got.Effective, err)
	}
	if got, err := a.store.Get(t.Context(), id); err != nil || len(got.Dispositions) != 1 {
		t.Errorf("a has the words %+v, %v; want the one that was said at c", got.Dispositions, err)
	}
	word.Kind = inspection.RealDefect
	if _, err := c.results.Dispose(t.Context(), id, word); !errors.Is(err, inspection.ErrExists) {
		t.Errorf("the same id with another word: got %v, want ErrExists", err)
	}
	if _, err := c.results.Get(t.Context(), key(9).ID()); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("got %v, want ErrNotFound", err)
	}
}

// A watch that goes on after its last cursor misses nothing that any node recorded meanwhile.
func TestAWatchSeesAllNodes(t *testing.T) {
	nodes := newPlant(t, "a", "b")
	for i, n := range nodes {
		n.record(t, time.Now(), i)
	}
	cursor := "0"
	errEnough := errors.New("enough")
	watch := func(want ...uint64) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		var got []uint64
		err := nodes[1].results.Watch(ctx, cursor, inspection.Query{}, func(r inspection.Result, after string) error {
			got, cursor = append(got, r.Frame.Key.Seq), after
			if len(got) == len(want) {
				return errEnough
			}
			return nil
		})
		if slices.Sort(got); !errors.Is(err, errEnough) || !slices.Equal(got, want) {
			t.Fatalf("got %v, %v; want %v", got, err, want)
		}
	}
	watch(1, 2)
	nodes[0].record(t, time.Now(), 2, 3)
	nodes[1].record(t, time.Now(), 4)
	watch(3, 4, 5)
}
