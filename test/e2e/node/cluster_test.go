//go:build gocv_specific_modules

package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
	"github.com/assay-vision/assay/internal/node/nodetest"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// freeAddress is host:port on which nothing listens.
func freeAddress(t *testing.T) string {
	t.Helper()
	addrs, err := childnode.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	return addrs[0]
}

// databases has the database of each running test's cluster.
var databases sync.Map

// inCluster names a node of the test's cluster, and the one address at which it looks for the others.
func inCluster(t *testing.T, name, join string) func(*config.Config) {
	t.Helper()
	db, ok := databases.Load(t)
	if !ok {
		db = recordIn(pgtest.Database(t))
		databases.Store(t, db)
		t.Cleanup(func() { databases.Delete(t) })
	}
	return func(c *config.Config) {
		c.Record, _ = db.(config.Record)
		c.Node.Name = name
		c.Listen.Cluster = "127.0.0.1:0"
		c.Cluster.Join = []string{join}
	}
}

func members(t *testing.T, n *nodetest.Node) []*assayv1.Member {
	t.Helper()
	resp, err := assayv1.NewClusterServiceClient(n.Conn()).ListMembers(t.Context(), &assayv1.ListMembersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	return resp.GetMembers()
}

// waitMembers waits until a node knows these others, and what they have to do.
func waitMembers(t *testing.T, n *nodetest.Node, want ...string) []*assayv1.Member {
	t.Helper()
	var got []*assayv1.Member
	nodetest.Until(t, fmt.Sprintf("%s and %q are the members", n.Config.Node.Name, want), func() error {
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

func TestNodesKnowEachOther(t *testing.T) {
	seed := freeAddress(t)
	a := nodetest.Start(t, func(c *config.Config) {
		inCluster(t, "a", seed)(c)
		c.Listen.Cluster = seed
	})
	b := nodetest.Start(t, inCluster(t, "b", seed))
	if got := waitMembers(
		t,
		a,
		"b",
	); got[0].GetGrpc() != a.GRPCAddr() || got[1].GetGrpc() != b.GRPCAddr() || got[1].GetHttp() != b.HTTPAddr() ||
		got[1].GetVersion() != "test" {
		t.Errorf("got %v, want a and b with their addresses", got)
	}
	waitMembers(t, b, "a")
	if _, _, metrics := a.Get(
		"/metrics",
		nil,
	); !strings.Contains(string(metrics), "assay_cluster_members 1") ||
		!strings.Contains(string(metrics), `assay_cluster_member_info{member="b",version=`) {
		t.Error("/metrics does not say that there is one other node")
	}

	// A third one of a name that runs already does not start. Its data directory says that it is another node.
	taken := nodetest.Prepare(t, inCluster(t, "b", seed))
	if n, err := node.New(
		t.Context(),
		taken.Config,
		"test",
		slog.New(slog.DiscardHandler),
	); err == nil ||
		!strings.Contains(err.Error(), "node.name") {
		t.Errorf("a second node called b: got %v, want an error that says what to set", err)
		if n != nil {
			_ = n.Close(context.Background())
		}
	}

	b.Stop() // and says so
	waitMembers(t, a)
	b.Config.Listen.GRPC = "127.0.0.1:0"
	b.Start()
	if got := waitMembers(t, a, "b"); got[1].GetGrpc() != b.GRPCAddr() {
		t.Errorf("got %v, want b on its new port", got[1])
	}
}

// A job order that one node was given holds at all, and at one that was away as soon as it takes frames again.
func TestAJobOrderHoldsAtAllNodes(t *testing.T) {
	seed := freeAddress(t)
	a := nodetest.Start(t, func(c *config.Config) {
		inCluster(t, "a", seed)(c)
		c.Listen.Cluster = seed
	})
	b := nodetest.Start(t, inCluster(t, "b", seed))
	waitMembers(t, a, "b")
	waitMembers(t, b, "a")
	set := func(at *nodetest.Node, lot string) {
		t.Helper()
		resp, err := assayv1.NewJobServiceClient(at.Conn()).
			SetJob(t.Context(), &assayv1.SetJobRequest{Line: "l", Station: "s", Lot: lot, By: "mes"})
		if err != nil {
			t.Fatalf("got %v, %v", resp, err)
		}
	}
	hold := func(at *nodetest.Node, lot string) {
		t.Helper()
		resp, err := assayv1.NewJobServiceClient(at.Conn()).
			GetJob(t.Context(), &assayv1.GetJobRequest{Line: "l", Station: "s"})
		if err != nil || resp.GetJob().GetLot() != lot {
			t.Errorf("got %v, %v; want lot %s", resp, err, lot)
		}
		nodetest.Until(t, "a frame gets lot "+lot, func() error {
			frame := inspection.Frame{Recipe: "none", Budget: time.Minute} // it is recorded all the same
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
	// Each node is off while the other one gets orders. The last order holds, not that of the node which got more.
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

// together is a cluster of nodes that judge boards.
func together(t *testing.T, names ...string) []*testNode {
	t.Helper()
	seed := freeAddress(t)
	var all []*testNode
	for i, name := range names {
		h := prepare(t, func(c *config.Config) {
			inCluster(t, name, seed)(c)
			if i == 0 {
				c.Listen.Cluster = seed
			}
			c.Inference.Threads = 1
		})
		h.WriteRecipe("boards.yaml", nodetest.BoardRecipe(boards))
		h.Start()
		h.WaitReady()
		all = append(all, h)
	}
	for i, h := range all {
		others := slices.Delete(slices.Clone(names), i, i+1)
		waitMembers(t, h.Node, others...)
	}
	return all
}

func TestAnotherNodeJudgesAndHomeRecords(t *testing.T) {
	nodes := together(t, "a", "b")
	a, b := nodes[0], nodes[1]
	s := a.camera("cam-1", nil)
	var forwarded inspection.Judgement
	nodetest.Until(t, "b judges frames of a", func() error {
		var burst []inspection.Frame // rendered first: that may take longer than judging, and then no frame would wait
		for i := range 6 {
			burst = append(burst, a.board(i, inspection.FormatPNG))
		}
		var tickets []*camera.Ticket
		for _, frame := range burst {
			tickets = append(tickets, a.send(s, frame))
		}
		for _, ticket := range tickets {
			o := a.settled(ticket)
			if o.Answer.Judgement.Node == "b" {
				forwarded = a.get(o.Answer.ID).Primary()
			}
		}
		if forwarded.Node == "" {
			return errors.New("a judges all by itself")
		}
		return nil
	})
	if want := a.recipe(boards).
		GetRef(); forwarded.Recipe != proto.ToRecipeRef(want) ||
		b.recipe(boards).GetRef().GetRevision() != want.GetRevision() {
		t.Errorf("judged by %+v, want a's %v", forwarded.Recipe, want)
	}
	if forwarded.Timings.Forward <= 0 || forwarded.Timings.ComputeInfer <= 0 ||
		forwarded.Source != inspection.SourceModel {
		t.Errorf("got %+v, want b's work and the way to it", forwarded)
	}
	for _, r := range b.list(inspection.Query{Simulated: inspection.SimulatedInclude}) {
		if r.Node != "a" {
			t.Errorf("result %s was recorded by %q, want a", r.ID, r.Node)
		}
	}
}

// A camera that lost its node's answer sends the frame to another one, and both have it.
func TestAFrameOnTwoNodesIsOneResult(t *testing.T) {
	nodes := together(t, "a", "b")
	a, b := nodes[0], nodes[1]
	frame := a.board(a.good(), inspection.FormatPNG)
	first := a.raw("cam-1", "01JD0000000000000000000000").deliver(frame, 1, 1)
	second := b.raw("cam-1", "01JD0000000000000000000000").deliver(frame, 1, 2)
	if first.ID != second.ID || !first.Recorded || !second.Recorded {
		t.Fatalf("got %+v and %+v, want both recorded under one id", first, second)
	}
	for _, n := range nodes {
		if all := n.list(inspection.Query{}); len(all) != 1 || all[0].ID != first.ID {
			t.Errorf("%s lists %+v, want the frame once", n.Config.Name(), all)
		}
	}
}

// What a browser gets of a result is the same at every node: the bytes, a part of them, and by what it knows that
// nothing changed.
func TestImagesAreTheSameAtEveryNode(t *testing.T) {
	seed := freeAddress(t)
	a := evidenceNode(
		t,
		"anomaly",
		"output: {decoder: anomaly, tensors: {map: anomaly_map, score: pred_score}}\nlabels: [anomaly]",
		inCluster(t, "a", seed),
		func(c *config.Config) { c.Listen.Cluster = seed },
	)
	b := nodetest.Start(t, inCluster(t, "b", seed))
	waitMembers(t, b, "a")
	at := "/v1/results/" + string(a.judge(a.camera("cam-1", nil), dark(t, true)).Answer.ID)
	var tag string
	nodetest.Until(t, "the image is kept", func() error {
		status, header, _ := a.Get(at+"/image", nil)
		if tag = header.Get("ETag"); status != 200 || tag == "" {
			return fmt.Errorf("status %d, ETag %q", status, tag)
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
		status, header, body := b.Get(at+ask.path, ask.header)
		_, own, same := a.Get(at+ask.path, ask.header)
		header.Del("Date")
		own.Del("Date")
		if status != ask.want || !bytes.Equal(body, same) || !reflect.DeepEqual(header, own) {
			t.Errorf(
				"%s with %v: got %d, %d bytes and %v; want %d, %d bytes and %v",
				ask.path,
				ask.header,
				status,
				len(body),
				header,
				ask.want,
				len(same),
				own,
			)
		}
	}
	a.Stop()
	if status, _, body := b.Get(
		at+"/image",
		nil,
	); status != 503 ||
		!strings.Contains(string(body), "the image is on node a") {
		t.Errorf("the image of a node that is away: got %d %s, want 503 and its name", status, body)
	}
	if status, _, body := b.Get(at, nil); status != 200 {
		t.Errorf("the result of a node that is away: got %d %s", status, body)
	}
}

func TestANodeWithoutClusterIsAlone(t *testing.T) {
	n := nodetest.Start(t, nil)
	if got := members(t, n); len(got) != 1 || got[0].GetGrpc() != n.GRPCAddr() || got[0].GetLoad().GetThreads() == 0 {
		t.Errorf("got %v, want the node itself with its load", got)
	}
	if _, err := os.Stat(filepath.Join(n.Config.Node.DataDir, "ID")); err == nil {
		t.Error("it has made an ID for its store, which nobody asks for")
	}
}

func TestClusterConfiguration(t *testing.T) {
	key := filepath.Join(t.TempDir(), "cluster.key")
	if err := os.WriteFile(key, []byte("no key"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		set  []string
		want []string // empty: it is fine
	}{
		"all on this machine": {[]string{"cluster.join=127.0.0.1:7072, localhost:7073"}, nil},
		"no key":              {[]string{"cluster.join=10.0.0.5:7072,10.0.0.6:7072", "listen.grpc=10.0.0.5:7070"}, []string{"cluster.key_file", "openssl rand"}},
		"with a key":          {[]string{"cluster.join=10.0.0.5:7072", "listen.grpc=10.0.0.5:7070", "cluster.key_file=" + key}, nil},
		"out of reach":        {[]string{"cluster.join=10.0.0.6:7072", "cluster.key_file=" + key}, []string{"listen.grpc", "cannot be reached"}},
		"found by others":     {[]string{"listen.cluster=0.0.0.0:7072"}, []string{"cluster.key_file", "listen.grpc"}},
		"no port":             {[]string{"cluster.join=10.0.0.5"}, []string{"cluster.join", "host:port"}},
	} {
		_, err := config.Load("", nil, append(tc.set, "record.url=postgres://assay@localhost/assay"))
		if (err == nil) != (tc.want == nil) {
			t.Errorf("%s: got %v", name, err)
		}
		for _, w := range tc.want {
			if err != nil && !strings.Contains(err.Error(), w) {
				t.Errorf("%s: got %v, want it to say %q", name, err, w)
			}
		}
	}
	cfg := nodetest.Prepare(t, inCluster(t, "a", freeAddress(t))).Config
	cfg.Cluster.KeyFile = key
	if _, err := node.New(
		t.Context(),
		cfg,
		"test",
		slog.New(slog.DiscardHandler),
	); err == nil ||
		!strings.Contains(err.Error(), "cluster.key_file") {
		t.Errorf("a file without a key: got %v", err)
	}
}

// DHCP, or another network card. The old address stays in the other node's cluster.join.
func TestANodeRejoinsUnderAnotherAddress(t *testing.T) {
	seed := freeAddress(t)
	old := strings.Replace(freeAddress(t), "127.0.0.1", "127.0.0.2", 1)
	a := nodetest.Start(t, func(c *config.Config) {
		inCluster(t, "a", old)(c)
		c.Listen.Cluster = seed
	})
	b := open(t, func(c *config.Config) {
		inCluster(t, "b", seed)(c)
		c.Listen.Cluster = old
		c.Listen.GRPC = "127.0.0.2:0"
	})
	waitMembers(t, a, "b")
	good := b.board(b.good(), inspection.FormatPNG)
	cam := b.camera("cam-1", nil)
	good.Serial = "SN-1"
	b.judge(cam, good)
	noError(t, cam.Close(b.ctx()))
	b.Restart(func(c *config.Config) {
		c.Listen.Cluster = "127.0.0.3:0"
		c.Listen.GRPC = "127.0.0.3:0"
	})
	waitMembers(t, b.Node, "a")
	nodetest.Until(t, "b is back, and its good part passes at both nodes", func() error {
		if got := members(t, a); len(got) != 2 || got[1].GetGrpc() != b.GRPCAddr() {
			return fmt.Errorf("the members are %v", got)
		}
		for _, n := range []*nodetest.Node{a, b.Node} {
			if status, _, body := n.Get(
				"/v1/interlock?line=line-1&station=aoi&serial=SN-1",
				nil,
			); status != http.StatusOK {
				return fmt.Errorf("%d %s", status, body)
			}
		}
		return nil
	})
}
