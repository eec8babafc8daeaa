package server_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/server/api"
)

// fakePipeline is a fake inspection pipeline that records what it receives. By default it answers PASS, or UNDETERMINED
// if the recipe is unknown or the image is bad. Set the field `hook` to answer differently.
type fakePipeline struct {
	hook func(ctx context.Context, job inspection.Job) (inspection.Answer, error)
	fail func() error // supplies the error for Announce and Drop

	mu        sync.Mutex
	jobs      []inspection.Job // jobs contains the received jobs, with their image data removed.
	images    [][]byte
	announced map[inspection.FrameKey][]inspection.Announcement
	gaps      []inspection.Gap
}

// setHook sets p.hook while holding the lock. Use it if the client runs in another process, because the race detector
// then cannot see that the request comes after the assignment.
func (p *fakePipeline) setHook(hook func(context.Context, inspection.Job) (inspection.Answer, error)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hook = hook
}

func newAnswer(job inspection.Job, v inspection.Verdict, reason inspection.Reason) inspection.Answer {
	source := inspection.SourceModel
	if v != inspection.Pass && reason != inspection.ReasonDefect {
		source = inspection.SourceRule
	}
	j := inspection.Judgement{
		Verdict: v,
		Source:  source,
		Reason:  reason,
		Recipe:  job.Recipe.Ref(),
		Model:   job.Model,
		Node:    "fake",
	}
	e := inspection.EffectiveVerdict{Verdict: v, Source: source, Reason: reason}
	return inspection.Answer{
		ID:        job.Frame.Key.ID(),
		Key:       job.Frame.Key,
		Verdict:   v,
		Effective: e,
		Judgement: j,
		Recorded:  true,
	}
}

func (p *fakePipeline) Inspect(ctx context.Context, job inspection.Job) (inspection.Answer, error) {
	image := job.Frame.Image.Data.Bytes()
	imageErr := job.Frame.Image.Validate()
	kept := job
	kept.Frame.Image.Data = nil
	p.mu.Lock()
	p.jobs = append(p.jobs, kept)
	p.images = append(p.images, image)
	p.mu.Unlock()
	switch {
	case p.hook != nil:
		return p.hook(ctx, job)
	case job.Recipe == nil:
		return newAnswer(job, inspection.Undetermined, inspection.ReasonUnknownRecipe), nil
	case imageErr != nil:
		return newAnswer(job, inspection.Undetermined, inspection.ReasonImage), nil
	}
	return newAnswer(job, inspection.Pass, inspection.ReasonNone), nil
}

func (p *fakePipeline) Announce(_ context.Context, key inspection.FrameKey, a inspection.Announcement, _ bool) error {
	if p.fail != nil {
		if err := p.fail(); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.announced == nil {
		p.announced = map[inspection.FrameKey][]inspection.Announcement{}
	}
	p.announced[key] = append(p.announced[key], a)
	return nil
}

func (p *fakePipeline) RecordGap(_ context.Context, gap inspection.Gap) error {
	if p.fail != nil {
		if err := p.fail(); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gaps = append(p.gaps, gap)
	return nil
}

// receivedJobs returns the received jobs, sorted by sequence number.
func (p *fakePipeline) receivedJobs() []inspection.Job {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := slices.Clone(p.jobs)
	slices.SortFunc(out, func(a, b inspection.Job) int { return cmp.Compare(a.Frame.Key.Seq, b.Frame.Key.Seq) })
	return out
}

// fakeCatalog has two recipes. The model of "pcb" is ready, and the model of "cold" is not.
type fakeCatalog struct {
	mu       sync.Mutex
	ready    bool
	template []byte // the template of recipe pcb; may be nil
}

func (c *fakeCatalog) recipes() []inspection.RecipeStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	recipe := func(name string) *inspection.Recipe {
		return &inspection.Recipe{
			Name:      name,
			Revision:  3,
			Digest:    "d-" + name,
			Model:     inspection.ModelSelector{Name: "pcb-pair"},
			Budget:    2 * time.Second,
			Fallback:  inspection.Review,
			Views:     []string{"top"},
			Reference: inspection.ReferenceSpec{Templates: map[string]inspection.Template{"b": {}, "a": {}}},
			PxPerMM:   map[string]float64{"*": 20},
			Regions:   []inspection.Region{{Name: "edge", Exclude: true, Polygon: []inspection.Point{{X: 1, Y: 2}}}},
			Classes: map[string]inspection.ClassRule{"open": {
				ReviewAt: 0.3,
				RejectAt: 0.6,
				Severity: 4,
				Code:     "E7",
				Labels:   map[string]string{"zh-CN": "开路"},
			}},
		}
	}
	ref := inspection.ModelRef{Name: "pcb-pair", Version: "1", Digest: "m"}
	return []inspection.RecipeStatus{
		{
			Recipe:   recipe("pcb"),
			Model:    ref,
			Ready:    c.ready,
			Revision: inspection.ConfigRevision{Number: 3, Author: "ann"},
		},
		{Recipe: recipe("cold"), Message: "model is loading"},
	}
}

func (c *fakeCatalog) setReady(ready bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ready = ready
}

func (*fakeCatalog) Fresh() bool { return false }

func (c *fakeCatalog) Problems() []inspection.Problem { return problems("y.yaml: not taken") }

func (*fakeCatalog) Need(string) {}

func (c *fakeCatalog) Recipes() []inspection.RecipeStatus { return c.recipes() }

func (c *fakeCatalog) Resolve(name string) (*inspection.Recipe, inspection.ModelRef, error) {
	for _, r := range c.recipes() {
		if r.Recipe.Name == name {
			if name == "cold" {
				return r.Recipe, r.Model, fmt.Errorf("model of recipe cold: %w", inspection.ErrNotReady)
			}
			return r.Recipe, r.Model, nil
		}
	}
	return nil, inspection.ModelRef{}, fmt.Errorf("%w %q", inspection.ErrUnknownRecipe, name)
}

func (c *fakeCatalog) Recipe(_ context.Context, name string, revision int) (inspection.RecipeStatus, string, error) {
	for _, r := range c.recipes() {
		if r.Recipe.Name == name && (revision == 0 || revision == 3) {
			return r, "name: " + name + "\n", nil
		}
	}
	return inspection.RecipeStatus{}, "", inspection.ErrNotFound
}

func (c *fakeCatalog) Template(_ context.Context, name string, revision int, key string) (inspection.Template, error) {
	if name != "pcb" || revision == 7 || key != "a/b" {
		return inspection.Template{}, inspection.ErrNotFound
	}
	return inspection.Template{
		Key:    key,
		Format: inspection.FormatPNG,
		Data:   append([]byte{}, cmp.Or(string(c.template), "image")...),
		Digest: "abc",
	}, nil
}

func (*fakeCatalog) RecipeHistory(string) ([]inspection.ConfigRevision, error) { return nil, nil }

func (*fakeCatalog) Revision(context.Context, string, int) (inspection.ConfigRevision, error) {
	return inspection.ConfigRevision{}, inspection.ErrNotFound
}

// ApplyRecipe stores nothing. It copies the change's author and templates into the returned revision, so that tests can
// check them.
func (*fakeCatalog) ApplyRecipe(_ context.Context, c inspection.RecipeChange) (inspection.ConfigRevision, bool, error) {
	r := inspection.ConfigRevision{Number: c.Base + 1, Author: c.By}
	for _, t := range c.Templates {
		r.Reason += fmt.Sprintf("%s=%s;", t.Key, t.Data)
	}
	return r, true, nil
}

func (*fakeCatalog) RetireRecipe(
	context.Context,
	inspection.RecipeRequest,
	bool,
) (inspection.ConfigRevision, bool, error) {
	return inspection.ConfigRevision{}, false, inspection.ErrStale
}

func (c *fakeCatalog) Models() []inspection.ModelStatus {
	return []inspection.ModelStatus{
		{
			Ref:    inspection.ModelRef{Name: "pcb-pair", Version: "1", Digest: "m"},
			Task:   "detect",
			Labels: []string{"open", "short"},
			Inputs: []inspection.ModelInput{
				{Name: "pair", Layout: "NCHW", Type: "float32", Width: 640, Height: 640, Channels: 3},
			},
			BatchSizes: []int{1, 4},
			Active:     true,
			State:      inspection.ModelReady,
			Devices:    []string{"cuda:0", "cpu"},
		},
	}
}

func (c *fakeCatalog) Model(name, version string) (inspection.ModelStatus, string, error) {
	if m := c.Models()[0]; name == m.Ref.Name && (version == "" || version == m.Ref.Version) {
		return m, "task: detect\n", nil
	}
	return inspection.ModelStatus{}, "", inspection.ErrUnknownModel
}

func (c *fakeCatalog) ProfileModel(
	_ context.Context,
	name, version string,
	again bool,
) (inspection.ModelProfile, error) {
	m, _, err := c.Model(name, version)
	if err != nil {
		return inspection.ModelProfile{}, err
	}
	one := inspection.ProfilePoint{
		Variant: "default",
		Threads: 1,
		Callers: 2,
		Batch:   1,
		Median:  20 * time.Millisecond,
		P99:     30 * time.Millisecond,
		Rate:    100,
		Runs:    7,
	}
	all := inspection.ProfilePoint{
		Variant: "default",
		Threads: 2,
		Callers: 1,
		Batch:   1,
		Median:  11 * time.Millisecond,
		P99:     12 * time.Millisecond,
		Rate:    91,
		Runs:    8,
	}
	p := inspection.ModelProfile{
		Model:      m.Ref,
		Device:     "cpu",
		Surface:    []inspection.ProfilePoint{one, all},
		Throughput: one,
		Measured:   time.Unix(1000, 0),
		Took:       2 * time.Second,
		Cached:     !again,
		Complete:   true,
		Loaded:     true,
		DriftRatio: 1.3,
		Drifted:    true,
		Narrow:     inspection.RunEstimate{Runs: 9, Mean: 26 * time.Millisecond, P99: 40 * time.Millisecond},
	}
	if again {
		p.Idle = &all
		p.Waits = true
	}
	return p, nil
}

// fakeResults is a fake store that lists the results in `rows` in order. Its page cursor is the index of the next
// result.
type fakeResults struct {
	rows      []inspection.Result
	err       error
	lastQuery inspection.Query
}

func (r *fakeResults) Get(_ context.Context, id inspection.ResultID) (inspection.Result, error) {
	if r.err != nil {
		return inspection.Result{}, r.err
	}
	for _, row := range r.rows {
		if row.ID == id {
			return row, nil
		}
	}
	return inspection.Result{}, inspection.ErrNotFound
}

func (r *fakeResults) List(_ context.Context, q inspection.Query) (inspection.Page, error) {
	if r.err != nil {
		return inspection.Page{}, r.err
	}
	r.lastQuery = q
	start, err := strconv.Atoi(cmp.Or(q.Cursor, "0"))
	if err != nil || start > len(r.rows) {
		return inspection.Page{}, fmt.Errorf("%w: page_token is not of this query", inspection.ErrInvalid)
	}
	end := min(len(r.rows), start+cmp.Or(q.Limit, 100))
	page := inspection.Page{Results: r.rows[start:end]}
	if q.Open {
		page.Left = len(r.rows)
	}
	if end < len(r.rows) {
		page.Next = strconv.Itoa(end)
	}
	return page, nil
}

func (r *fakeResults) Dispose(
	ctx context.Context,
	id inspection.ResultID,
	dispositions ...inspection.Disposition,
) (inspection.Result, error) {
	res, err := r.Get(ctx, id)
	for _, w := range dispositions {
		if w.ID == "known" {
			return res, inspection.ErrExists
		}
	}
	res.Dispositions = dispositions
	return res, err
}

func (r *fakeResults) Watch(
	ctx context.Context,
	after string,
	_ inspection.Query,
	send func(inspection.Result, string) error,
) error {
	if r.err != nil {
		return r.err
	}
	start, err := strconv.Atoi(cmp.Or(after, strconv.Itoa(len(r.rows))))
	if err != nil {
		return fmt.Errorf("%w: cursor %q", inspection.ErrInvalid, after)
	}
	for i := start; i < len(r.rows); i++ {
		if err := send(r.rows[i], strconv.Itoa(i+1)); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return ctx.Err()
}

// fakeImages opens images from memory.
type fakeImages map[inspection.ResultID]storedImage

type storedImage struct {
	data []byte
	info inspection.ImageInfo
	err  error
}

type nopSeekCloser struct{ io.ReadSeeker }

func (nopSeekCloser) Close() error { return nil }

func (p fakeImages) Open(_ context.Context, id inspection.ResultID) (io.ReadSeekCloser, inspection.ImageInfo, error) {
	stored, ok := p[id]
	switch {
	case !ok:
		return nil, inspection.ImageInfo{}, inspection.ErrNotFound
	case stored.err != nil:
		return nil, stored.info, stored.err
	}
	sum := sha256.Sum256(stored.data)
	stored.info.SHA256 = hex.EncodeToString(sum[:])
	return nopSeekCloser{bytes.NewReader(stored.data)}, stored.info, nil
}

// fakeStatus returns a fixed status.
type fakeStatus struct{ api.NodeStatus }

func (s *fakeStatus) Status(context.Context) api.NodeStatus { return s.NodeStatus }

// fakeCluster is a list of cluster members. The first member is the server under test.
type fakeCluster struct {
	mu      sync.Mutex
	all     []inspection.MemberStatus
	changed chan struct{}
}

func (m *fakeCluster) Members() []inspection.MemberStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.all
}

func (m *fakeCluster) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

func (m *fakeCluster) Warnings() []inspection.Problem { return problems("nobody answers") }
func (m *fakeCluster) Admission(context.Context) (api.JoinSecrets, error) {
	return api.JoinSecrets{CA: []byte("CA"), Cluster: "assay", Gossip: "127.0.0.1:7072"}, nil
}

func (m *fakeCluster) OtherNodes(context.Context) ([]inspection.NodeAddresses, error) {
	return nil, nil
}

// set replaces the members.
func (m *fakeCluster) set(all ...inspection.MemberStatus) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = all
	close(m.changed)
	m.changed = make(chan struct{})
}

func (*fakeParts) Repair(context.Context, trace.Repair) (trace.RepairOutcome, error) {
	return trace.RepairOutcome{}, inspection.ErrNotFound
}

func (*fakeCluster) Connect(string) (grpc.ClientConnInterface, error) {
	return nil, inspection.ErrNotReady
}

func problems(text string) []inspection.Problem {
	return []inspection.Problem{{Code: "TEST", Text: text}}
}
