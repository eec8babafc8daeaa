package server_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access/certs"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakePipeline answers from memory. hook, if set, answers each job. Otherwise a frame is PASS, or UNDETERMINED without
// a recipe or with a bad image.
type fakePipeline struct {
	hook func(ctx context.Context, job inspection.Job) (inspection.Answer, error)
	fail func() error // of Announce and Drop

	mu        sync.Mutex
	jobs      []inspection.Job // without their image
	images    [][]byte
	announced map[inspection.FrameKey][]inspection.Announcement
	drops     []inspection.Drop
}

// setHook is for a client in another process: the race detector does not see that its calls come later.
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
	e := inspection.Effect{Verdict: v, Source: source, Reason: reason}
	return inspection.Answer{
		ID:        job.Frame.Key.ID(),
		Key:       job.Frame.Key,
		Verdict:   v,
		Effect:    e,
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

func (p *fakePipeline) Drop(_ context.Context, drop inspection.Drop) error {
	if p.fail != nil {
		if err := p.fail(); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drops = append(p.drops, drop)
	return nil
}

// receivedJobs returns the jobs that came, by seq.
func (p *fakePipeline) receivedJobs() []inspection.Job {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := slices.Clone(p.jobs)
	slices.SortFunc(out, func(a, b inspection.Job) int { return cmp.Compare(a.Frame.Key.Seq, b.Frame.Key.Seq) })
	return out
}

// fakeCatalog has the recipe pcb, whose model is ready, and cold, whose model is not.
type fakeCatalog struct {
	mu       sync.Mutex
	ready    bool
	template []byte // of pcb; nil: no image at all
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
		{Recipe: recipe("pcb"), Model: ref, Ready: c.ready, Imported: time.Unix(1000, 0)},
		{Recipe: recipe("cold"), Message: "model is loading"},
	}
}

func (c *fakeCatalog) setReady(ready bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ready = ready
}

func (c *fakeCatalog) Problems() []string { return []string{"y.yaml: not taken"} }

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

func (c *fakeCatalog) Models() []inspection.ModelStatus {
	return []inspection.ModelStatus{
		{
			Ref:    inspection.ModelRef{Name: "pcb-pair", Version: "1", Digest: "m"},
			Task:   "detect",
			Labels: []string{"open", "short"},
			Inputs: []inspection.ModelInput{
				{Name: "pair", Layout: "NCHW", Type: "float32", Width: 640, Height: 640, Channels: 3},
			},
			BatchSizes:      []int{1, 4},
			Active:          true,
			State:           inspection.ModelReady,
			Provider:        "cpu",
			ProvidersWanted: []string{"cuda", "cpu"},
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

// fakeResults holds rows in their order; a cursor is the index of the next one.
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
type fakeStatus struct{ inspection.NodeStatus }

func (s *fakeStatus) Status(context.Context) inspection.NodeStatus { return s.NodeStatus }

// fakeCluster are the nodes of a cluster, of which the first is the server's.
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

func (m *fakeCluster) Compare(context.Context) (map[string][]string, []string) {
	return map[string][]string{"node-1": {"board by m@1"}}, []string{"they differ"}
}

func (m *fakeCluster) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

func (m *fakeCluster) Warnings() []string { return []string{"nobody answers"} }
func (m *fakeCluster) Admission() (inspection.JoinSecrets, error) {
	return inspection.JoinSecrets{CA: []byte("CA"), Cluster: "assay", Join: []string{"127.0.0.1:7072"}}, nil
}

// set replaces the members.
func (m *fakeCluster) set(all ...inspection.MemberStatus) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = all
	close(m.changed)
	m.changed = make(chan struct{})
}

// testServer is a server with fakes behind it.
type testServer struct {
	*server.Server
	pipeline *fakePipeline
	catalog  *fakeCatalog
	versions *fakeVersions
	results  *fakeResults
	parts    fakeParts
	orders   *fakeJobOrders
	images   fakeImages
	status   *fakeStatus
	peer     fakeEngine
	members  *fakeCluster
	reg      *prometheus.Registry
	conn     *grpc.ClientConn
	nodeConn *grpc.ClientConn // with the certificate of a node
	log      *logBuffer
}

// logBuffer is what the server logged, as text.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// lines returns the log's lines that hold what is wanted.
func (l *logBuffer) lines(what string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(
		strings.Split(l.text.String(), "\n"),
		func(line string) bool { return !strings.Contains(line, what) },
	)
}

// startServer starts a server on loopback; configure may change its config. It is closed with the test.
func startServer(t *testing.T, configure func(*server.Config)) *testServer {
	t.Helper()
	return startServerWith(t, configure, nil)
}

// loopbackConfig is the default configuration on free ports.
func loopbackConfig() server.Config {
	cfg := server.Default()
	cfg.Node = "node-1"
	cfg.GRPCAddress = "127.0.0.1:0"
	cfg.HTTPAddress = "127.0.0.1:0"
	return cfg
}

// minimalDeps is what a server needs to start, with nothing to do.
func minimalDeps() server.Deps {
	return server.Deps{
		Pipeline:   &fakePipeline{},
		Catalog:    &fakeCatalog{},
		Versions:   &fakeVersions{},
		Results:    &fakeResults{},
		Parts:      &fakeParts{},
		Deliveries: fakeDeliveries{},
		Alarms:     fakeAlarms{},
		JobOrders:  &fakeJobOrders{},
		Images:     fakeImages{},
		Status:     &fakeStatus{},
		Cluster:    &fakeCluster{},
		Access:     noKeys{},
	}
}

// startServerWith is startServer with a function that replaces dependencies. It may be nil.
func startServerWith(t *testing.T, configure func(*server.Config), replace func(*server.Deps)) *testServer {
	t.Helper()
	ts := &testServer{
		pipeline: &fakePipeline{},
		catalog:  &fakeCatalog{ready: true},
		versions: &fakeVersions{},
		results:  &fakeResults{},
		images:   fakeImages{},
		reg:      prometheus.NewRegistry(),
		log:      &logBuffer{},
		status:   &fakeStatus{inspection.NodeStatus{Version: "test", Ready: true}},
		members:  &fakeCluster{all: []inspection.MemberStatus{{Name: "node-1"}}, changed: make(chan struct{})},
		orders:   &fakeJobOrders{changed: make(chan struct{})},
	}
	cfg := loopbackConfig()
	cfg.PollInterval = time.Millisecond
	if configure != nil {
		configure(&cfg)
	}
	deps := server.Deps{
		Pipeline:   ts.pipeline,
		Catalog:    ts.catalog,
		Versions:   ts.versions,
		Results:    ts.results,
		Parts:      &ts.parts,
		Deliveries: fakeDeliveries{},
		Alarms:     fakeAlarms{},
		JobOrders:  ts.orders,
		Images:     ts.images,
		Status:     ts.status,
		PeerEngine: &ts.peer,
		Cluster:    ts.members,
		Access:     noKeys{},
		Registerer: ts.reg,
		Gatherer:   ts.reg,
		Log:        slog.New(slog.NewTextHandler(ts.log, nil)),
	}
	peers, err := certs.Open(certs.Config{Dir: t.TempDir(), Node: "node-1"}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	deps.LocalPeers = peers
	if replace != nil {
		replace(&deps)
	}
	srv, err := server.New(cfg, deps)
	if err != nil {
		t.Fatal(err)
	}
	ts.Server = srv
	served := make(chan error, 1)
	go func() { served <- srv.Serve() }()
	options := proto.DialOptions()
	ts.conn, err = grpc.NewClient(
		srv.GRPCAddr(),
		append(options, grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	if err != nil {
		t.Fatal(err)
	}
	mutual := grpc.WithTransportCredentials(credentials.NewTLS(peers.ClientTLSConfig("node-1", "127.0.0.1")))
	if ts.nodeConn, err = proto.Connect(srv.GRPCAddr(), append(proto.DialOptions(), mutual)...); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = ts.nodeConn.Close()
		_ = ts.conn.Close()
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		if err := srv.Close(ctx); err != nil {
			t.Errorf("Close: %v", err)
		}
		if err := <-served; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return ts
}

// cameraClient is a client's stream.
type cameraClient struct {
	t *testing.T
	grpc.BidiStreamingClient[assayv1.InspectRequest, assayv1.InspectResponse]
	welcome *assayv1.Welcome
}

// waitTimeout is how long a test waits for what must come. It is long because a machine may be busy, and no test
// measures by it.
const waitTimeout = 10 * time.Minute

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	t.Cleanup(cancel)
	return ctx
}

// dial opens a stream and says Hello.
func (ts *testServer) dial(t *testing.T, name string) *cameraClient {
	t.Helper()
	return ts.dialWithHello(t, newHello(name))
}

// dialWithHello opens a stream and says this Hello.
func (ts *testServer) dialWithHello(t *testing.T, h *assayv1.Hello) *cameraClient {
	t.Helper()
	c := ts.dialWithoutHello(t)
	c.send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: h}})
	c.welcome = c.recv().GetWelcome()
	if c.welcome == nil {
		t.Fatal("got no Welcome after Hello")
	}
	return c
}

func (ts *testServer) dialWithoutHello(t *testing.T) *cameraClient {
	t.Helper()
	stream, err := assayv1.NewInspectionServiceClient(ts.conn).Inspect(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	return &cameraClient{t: t, BidiStreamingClient: stream}
}

func newHello(camera string) *assayv1.Hello {
	return &assayv1.Hello{
		Line:    "l1",
		Station: "s1",
		Camera:  camera,
		Session: "01J0000000000000000000000A",
		Recipe:  "pcb",
		Client:  "test/1",
	}
}

func (c *cameraClient) send(m *assayv1.InspectRequest) {
	c.t.Helper()
	if err := c.Send(m); err != nil {
		c.t.Fatalf("send: %v", err)
	}
}

// sendFrame sends a JPEG-like frame whose header change may alter.
func (c *cameraClient) sendFrame(seq uint64, image []byte, change ...func(*assayv1.FrameHeader)) {
	c.t.Helper()
	h := &assayv1.FrameHeader{
		Seq:     seq,
		Attempt: 1,
		View:    "top",
		Serial:  fmt.Sprintf("SN-%d", seq),
		Format:  assayv1.ImageFormat_IMAGE_FORMAT_JPEG,
	}
	for _, f := range change {
		f(h)
	}
	msg := &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Frame{Frame: &assayv1.Frame{Header: h}}}
	err := c.SendMsg(&proto.Upstream{Msg: msg, Image: inspection.NewBuffer(nil, image)})
	if err != nil && !errors.Is(err, io.EOF) { // EOF: the stream is over, recv says why
		c.t.Fatalf("send frame %d: %v", seq, err)
	}
}

// Recv is the next message that is more than a heartbeat.
func (c *cameraClient) Recv() (*assayv1.InspectResponse, error) {
	for {
		if m, err := c.BidiStreamingClient.Recv(); m.GetHeartbeat() == nil {
			return m, err
		}
	}
}

func (c *cameraClient) recv() *assayv1.InspectResponse {
	c.t.Helper()
	m, err := c.Recv()
	if err != nil {
		c.t.Fatalf("recv: %v", err)
	}
	return m
}

func (c *cameraClient) recvAnswer() *assayv1.Answer {
	c.t.Helper()
	a := c.recv().GetAnswer()
	if a == nil {
		c.t.Fatal("got another message, want an Answer")
	}
	return a
}

// awaitEnd reads on until the stream ends and returns its error.
func (c *cameraClient) awaitEnd() error {
	for {
		if _, err := c.Recv(); err != nil {
			return err
		}
	}
}

// metricValue sums the series of a metric that have all the labels given as name=value.
func metricValue(t *testing.T, ts *testServer, name string, labels ...string) float64 {
	t.Helper()
	families, err := ts.reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	sum := 0.0
	for _, f := range families {
		for _, m := range f.GetMetric() {
			var has []string
			for _, l := range m.GetLabel() {
				has = append(has, l.GetName()+"="+l.GetValue())
			}
			missing := slices.ContainsFunc(labels, func(l string) bool { return !slices.Contains(has, l) })
			if f.GetName() == name && !missing {
				sum += m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	return sum
}

// waitFor waits until ok holds.
func waitFor(t *testing.T, what string, ok func() bool) {
	t.Helper()
	deadline := time.After(waitTimeout)
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("timed out: %s", what)
		}
	}
}

func (*fakeParts) Repair(context.Context, inspection.Repair, ...string) ([]inspection.Part, error) {
	return nil, inspection.ErrNotFound
}
