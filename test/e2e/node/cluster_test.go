package node_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// joinCluster configures an unstarted node as a cluster member. The node will find the cluster by contacting the seed
// nodes.
func joinCluster(n *testutil.Node, name string, db postgres.Config, seeds ...*testutil.Node) *testutil.Node {
	n.Config.Node.Name = name
	n.UseDatabase(db)
	n.ListenCluster()
	for _, seed := range seeds {
		n.Config.Cluster.Join = append(n.Config.Cluster.Join, seed.ClusterAddr())
	}
	return n
}

func members(t *testing.T, n *testutil.Node) []*assayv1.Member {
	t.Helper()
	resp, err := assayv1.NewClusterServiceClient(n.Conn()).ListMembers(t.Context(), &assayv1.ListMembersRequest{})
	testutil.NoError(t, err)
	return resp.GetMembers()
}

// waitMembers waits until the peers of node n are exactly those named in want, and n knows the load of each.
func waitMembers(t *testing.T, n *testutil.Node, want ...string) []*assayv1.Member {
	t.Helper()
	var got []*assayv1.Member
	testutil.Eventually(t, fmt.Sprintf("%s and %q are the members", n.Config.Node.Name, want), func() error {
		got = members(t, n)
		var names []string
		for _, m := range got[1:] {
			if names = append(names, m.GetName()); m.GetLoad().GetThreads() == 0 {
				return fmt.Errorf("%s has not said what it has to do", m.GetName())
			}
		}
		if !slices.Equal(names, want) {
			return fmt.Errorf("they are %q", names)
		}
		return nil
	})
	return got
}

func TestClusterMembersDiscoverEachOther(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := joinCluster(testutil.NewNode(t), "a", db).Start()
	b := joinCluster(testutil.NewNode(t), "b", db, a).Start()
	got := waitMembers(t, a, "b")
	if got[0].GetGrpc() != a.GRPCAddr() || got[1].GetGrpc() != b.GRPCAddr() || got[1].GetHttp() != b.HTTPAddr() ||
		got[1].GetVersion() != "test" {
		t.Errorf("got %v, want a and b with their addresses", got)
	}
	waitMembers(t, b, "a")
	metrics := a.Metrics()
	if !strings.Contains(metrics, "assay_cluster_members 1") ||
		!strings.Contains(metrics, `assay_cluster_member_info{member="b",version=`) {
		t.Error("/metrics does not say that there is one other node")
	}

	// A third node must refuse to start under the name "b", which is in use. The node has a different data directory,
	// so it does not count as a restart of "b".
	taken := joinCluster(testutil.NewNode(t), "b", db, a)
	started, err := node.New(t.Context(), taken.Config, "test", slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), "node.name") {
		t.Errorf("a second node called b: got %v, want an error that says what to set", err)
		if started != nil {
			_ = started.Close(context.Background())
		}
	}

	b.Stop() // A graceful stop tells the other node that b is leaving.
	waitMembers(t, a)
	b.Config.Listen.GRPC = testutil.LoopbackHost(t) + ":0"
	b.Start()
	if got := waitMembers(t, a, "b"); got[1].GetGrpc() != b.GRPCAddr() {
		t.Errorf("got %v, want b on its new port", got[1])
	}
}

// A job order sets a station's recipe and lot. It must reach every node, even a node that was down when the order was
// given.
func TestJobOrderAppliesToAllNodes(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := joinCluster(testutil.NewNode(t), "a", db).Start()
	b := joinCluster(testutil.NewNode(t), "b", db, a).Start()
	waitMembers(t, a, "b")
	waitMembers(t, b, "a")
	set := func(at *testutil.Node, lot string) {
		t.Helper()
		resp, err := assayv1.NewJobServiceClient(at.Conn()).SetJob(t.Context(),
			&assayv1.SetJobRequest{Line: "l", Station: "s", Lot: lot, By: "mes"})
		if err != nil {
			t.Fatalf("got %v, %v", resp, err)
		}
	}
	hold := func(at *testutil.Node, lot string) {
		t.Helper()
		resp, err := assayv1.NewJobServiceClient(at.Conn()).GetJob(t.Context(),
			&assayv1.GetJobRequest{Line: "l", Station: "s"})
		if err != nil || resp.GetJob().GetLot() != lot {
			t.Errorf("got %v, %v; want lot %s", resp, err, lot)
		}
		testutil.Eventually(t, "a frame gets lot "+lot, func() error {
			// The recipe does not exist, but the frame is still recorded with its lot.
			frame := inspection.Frame{Recipe: "none", Budget: time.Minute}
			if got := recordFrame(t, at, frame).GetFrame().GetLot(); got != lot {
				return fmt.Errorf("got %q", got)
			}
			return nil
		})
	}
	set(a, "L1")
	hold(b, "L1")
	set(b, "L2")
	hold(a, "L2")
	// Change the job order several times on b while a is down, and then swap the roles. The most recent order must win,
	// regardless of which node saw more changes.
	a.Stop()
	for _, lot := range []string{"L3", "L3b", "L3"} {
		set(b, lot)
	}
	b.Stop()
	a.Start()
	set(a, "L4")
	b.Start()
	hold(a, "L4")
	hold(b, "L4")
}

// startPair starts a cluster of two nodes that judge boards, each with one inference thread.
func startPair(t *testing.T, recipeLines ...string) (a, b *testutil.Node) {
	t.Helper()
	db := pgtest.Database(t)
	start := func(name string, seeds ...*testutil.Node) *testutil.Node {
		n := testutil.NewNode(t, func(c *config.Config) { c.Inference.Threads = 1 })
		n.WriteRecipe("boards.yaml", testutil.BoardRecipe(testutil.Boards)+strings.Join(recipeLines, "\n"))
		return joinCluster(n, name, db, seeds...).Start()
	}
	a = start("a")
	b = start("b", a)
	waitMembers(t, a.WaitReady(), "b")
	waitMembers(t, b.WaitReady(), "a")
	return a, b
}

func TestForwardedFrameIsRecordedByTheReceivingNode(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	s := a.NewCamera("cam-1")
	var forwarded inspection.Judgement
	testutil.Eventually(t, "b judges frames of a", func() error {
		// Render all frames before sending any. Rendering can be slower than inspection, and then no queue would build
		// up.
		var burst []inspection.Frame
		for i := range 6 {
			burst = append(burst, a.Board(i, inspection.FormatPNG))
		}
		var tickets []*camera.Ticket
		for _, frame := range burst {
			tickets = append(tickets, a.Send(s, frame))
		}
		for _, ticket := range tickets {
			o := a.WaitAnswer(ticket)
			if o.Answer.Judgement.Node == "b" {
				forwarded = a.Result(o.Answer.ID).Primary()
			}
		}
		if forwarded.Node == "" {
			return errors.New("a judges all by itself")
		}
		return nil
	})
	want := a.Recipe(testutil.Boards).GetRef()
	if forwarded.Recipe != proto.ToRecipeRef(want) ||
		b.Recipe(testutil.Boards).GetRef().GetRevision() != want.GetRevision() {
		t.Errorf("judged by %+v, want a's %v", forwarded.Recipe, want)
	}
	if forwarded.Timings.Forward <= 0 || forwarded.Timings.ComputeInfer <= 0 ||
		forwarded.Source != inspection.SourceModel {
		t.Errorf("got %+v, want b's work and the way to it", forwarded)
	}
	if forwarded.Device != "cpu" {
		t.Errorf("judged on device %q, want cpu", forwarded.Device)
	}
	members, err := assayv1.NewClusterServiceClient(a.Conn()).ListMembers(t.Context(), &assayv1.ListMembersRequest{})
	testutil.NoError(t, err)
	for _, m := range members.GetMembers() {
		cpuReady := func(d *assayv1.Device) bool {
			return d.GetId() == "cpu" && d.GetState() == assayv1.DeviceState_DEVICE_STATE_READY
		}
		if m.GetLoad() != nil && !slices.ContainsFunc(m.GetDevices(), cpuReady) {
			t.Errorf("%s has the devices %v, want a ready CPU", m.GetName(), m.GetDevices())
		}
	}
	for _, r := range b.ListResults(inspection.Query{Simulated: inspection.SimulatedInclude}) {
		if r.Node != "a" {
			t.Errorf("result %s was recorded by %q, want a", r.ID, r.Node)
		}
	}
}

// A camera that loses an answer resends the frame to another node. Although two nodes received the frame, there must be
// only one result.
func TestFrameSentToTwoNodesHasOneResult(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	frame := a.GoodBoard(inspection.FormatPNG)
	first := newRawCamera(a, "cam-1", "01JD0000000000000000000000").deliver(frame, 1, 1)
	second := newRawCamera(b, "cam-1", "01JD0000000000000000000000").deliver(frame, 1, 2)
	if first.ID != second.ID || !first.Recorded || !second.Recorded {
		t.Fatalf("got %+v and %+v, want both recorded under one id", first, second)
	}
	for _, n := range []*testutil.Node{a, b} {
		if all := n.ListResults(inspection.Query{}); len(all) != 1 || all[0].ID != first.ID {
			t.Errorf("%s lists %+v, want the frame once", n.Config.Name(), all)
		}
	}
}

func TestEjectedFrameWaitsAtNoNode(t *testing.T) {
	t.Parallel()
	a, b := startPair(t, "eject_only: true")
	frame := a.BadBoard(inspection.FormatPNG)
	answer := newRawCamera(a, "cam-1", "01JD0000000000000000000000").deliver(frame, 1, 1)
	newRawCamera(b, "cam-1", "01JD0000000000000000000000").deliver(frame, 1, 2)
	for _, n := range []*testutil.Node{a, b} {
		if r := n.Result(answer.ID); r.Effective.Verdict != inspection.Fail || !r.Primary().EjectOnly {
			t.Errorf("%s has %+v, want an ejected frame", n.Config.Name(), r)
		}
		if open := n.ListResults(inspection.Query{Open: true}); len(open) > 0 {
			t.Errorf("%s has %+v in its queue, want nothing", n.Config.Name(), open)
		}
	}
}

// A result's images must be the same from every node, including HTTP range responses and ETags.
func TestImagesAreServedAlikeByEveryNode(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	const output = "output: {decoder: anomaly, tensors: {map: anomaly_map, score: pred_score}}\nlabels: [anomaly]"
	a := joinCluster(evidenceNode(t, "anomaly", output), "a", db).Start().WaitReady()
	b := joinCluster(testutil.NewNode(t), "b", db, a).Start()
	waitMembers(t, b, "a")
	at := "/v1/results/" + string(a.Judge(a.NewCamera("cam-1"), darkFrame(t, true)).Answer.ID)
	var tag string
	testutil.Eventually(t, "the image is kept", func() error {
		resp := a.GetWithHeader(at+"/image", nil)
		tag = resp.Header.Get("ETag")
		if resp.Status != http.StatusOK || tag == "" {
			return fmt.Errorf("status %d, ETag %q", resp.Status, tag)
		}
		return nil
	})
	for _, ask := range []struct {
		path   string
		header http.Header
		want   int
	}{
		{"/image", nil, 200},
		{"/image", http.Header{"Range": {"bytes=8-15"}}, 206},
		{"/image", http.Header{"If-None-Match": {tag}}, 304},
		{"/heatmap", nil, 200},
		{"/view?width=64", nil, 200},
	} {
		remote := b.GetWithHeader(at+ask.path, ask.header)
		local := a.GetWithHeader(at+ask.path, ask.header)
		remote.Header.Del("Date")
		local.Header.Del("Date")
		if remote.Status != ask.want || !reflect.DeepEqual(remote, local) {
			t.Errorf("%s with %v: got %d, %d bytes and %v; want %d, %d bytes and %v",
				ask.path, ask.header, remote.Status, len(remote.Body), remote.Header, ask.want, len(local.Body),
				local.Header)
		}
	}
	a.Stop()
	status, body := b.Get(at + "/image")
	if status != 503 || !strings.Contains(body, "the image is on node a") {
		t.Errorf("the image of a node that is away: got %d %s, want 503 and its name", status, body)
	}
	if status, body := b.Get(at); status != 200 {
		t.Errorf("the result of a node that is away: got %d %s", status, body)
	}
}

func TestStandaloneNodeListsOnlyItself(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t).Start()
	if got := members(t, n); len(got) != 1 || got[0].GetGrpc() != n.GRPCAddr() || got[0].GetLoad().GetThreads() == 0 {
		t.Errorf("got %v, want the node itself with its load", got)
	}
	if _, err := os.Stat(n.DataPath("ID")); err == nil {
		t.Error("it has made an ID for its store, which nobody asks for")
	}
}

func TestNodeRefusesInvalidClusterKeyFile(t *testing.T) {
	t.Parallel()
	cfg := joinCluster(testutil.NewNode(t), "a", pgtest.Database(t)).Config
	cfg.Cluster.KeyFile = testutil.TempFile(t, "cluster.key", "no key")
	_, err := node.New(t.Context(), cfg, "test", slog.New(slog.DiscardHandler))
	testutil.WantText(t, fmt.Sprint(err), "cluster.key_file")
}

// A node must rejoin the cluster after its address changes, for example through DHCP or a new network card. The other
// node's cluster.join setting still has the old address.
func TestNodeRejoinsUnderAnotherAddress(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	b := joinCluster(testutil.NewNode(t), "b", db)
	b.WriteRecipe("boards.yaml", testutil.BoardRecipe(testutil.Boards))
	b.Start().WaitReady()
	a := joinCluster(testutil.NewNode(t), "a", db, b).Start()
	waitMembers(t, a, "b")
	good := b.GoodBoard(inspection.FormatPNG)
	cam := b.NewCamera("cam-1")
	good.Serial = "SN-1"
	b.Judge(cam, good)
	testutil.NoError(t, cam.Close(b.Context()))
	b.Restart(func(c *config.Config) {
		elsewhere := testutil.LoopbackHost(t) + ":0"
		c.Listen.Cluster = elsewhere
		c.Listen.GRPC = elsewhere
		c.Cluster.Join = []string{a.ClusterAddr()}
	})
	waitMembers(t, b, "a")
	testutil.Eventually(t, "b is back, and its good part passes at both nodes", func() error {
		if got := members(t, a); len(got) != 2 || got[1].GetGrpc() != b.GRPCAddr() {
			return fmt.Errorf("the members are %v", got)
		}
		for _, n := range []*testutil.Node{a, b} {
			if status, body := n.Get("/v1/interlock?line=line-1&station=aoi&serial=SN-1"); status != http.StatusOK {
				return fmt.Errorf("%d %s", status, body)
			}
		}
		return nil
	})
}
