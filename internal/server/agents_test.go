package server_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/capture/agent"
	"github.com/assay-vision/assay/internal/localport/porttest"
	"github.com/assay-vision/assay/internal/server"
	"github.com/assay-vision/assay/internal/server/agents"
	"github.com/assay-vision/assay/internal/testutil/poll"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// attachAgent connects a fake camera agent, which reports one camera for each "LINE/STATION" in places. The test must
// answer any commands itself, on the returned stream.
func attachAgent(
	ctx context.Context,
	t *testing.T,
	conn *grpc.ClientConn,
	places ...string,
) assayv1.AgentService_AttachClient {
	t.Helper()
	stream, err := assayv1.NewAgentServiceClient(conn).Attach(ctx)
	if err != nil {
		t.Fatal(err)
	}
	announced := &assayv1.Agent{Id: "chosen", CanAdd: true, Problem: "a typo"}
	for _, place := range places {
		line, station, _ := strings.Cut(place, "/")
		announced.Cameras = append(announced.Cameras,
			&assayv1.AgentCamera{Name: line + station, Line: line, Station: station})
	}
	stream.Send(&assayv1.AttachRequest{Message: &assayv1.AttachRequest_Announcement{Announcement: announced}})
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	return stream
}

func nextCommand(stream assayv1.AgentService_AttachClient) *assayv1.AgentCommand {
	for {
		if m, err := stream.Recv(); err != nil || m.GetCommand() != nil {
			return m.GetCommand()
		}
	}
}

// awaitAgent polls list until it contains one agent, and returns that agent.
func awaitAgent(t *testing.T, list func() string) *assayv1.Agent {
	t.Helper()
	var resp assayv1.ListAgentsResponse
	poll.Until(t, "the agent", func() error {
		if body := list(); protojson.Unmarshal([]byte(body), &resp) != nil || len(resp.Agents) != 1 {
			return fmt.Errorf("the list is %s", body)
		}
		return nil
	})
	return resp.Agents[0]
}

func TestAgentsAndCallersStayWithinTheirLines(t *testing.T) {
	secure := startSecureServer(t)
	as := func(key, method, path, body string) (int, string) {
		resp, text := secure.request(t, method, "https://"+secure.HTTPAddr()+path, key, body)
		return resp.StatusCode, text
	}
	listAs := func(key string) *assayv1.Agent {
		return awaitAgent(t, func() string {
			_, body := as(key, "GET", "/v1/agents", "")
			return body
		})
	}
	camera := access.Principal{Name: "pc", Role: access.Camera, Lines: []string{"L1", "L2"}, Station: "aoi"}
	attachAgent(withKey(testContext(t), secure.createKey(t, camera)), t, secure.tlsConn, "L1/aoi", "L2/aoi", "L3/aoi",
		"L1/ict")
	all := secure.createKey(t, access.Principal{Name: "all", Role: access.Engineer})
	one := secure.createKey(t, access.Principal{Name: "one", Role: access.Engineer, Lines: []string{"L1"}})

	a := listAs(all)
	if len(a.Cameras) != 2 || a.Cameras[1].Name != "L2aoi" || a.Id == "chosen" || !a.CanAdd {
		t.Fatalf("got %v, want the two cameras that its credential covers", a)
	}
	if got := listAs(one); len(got.Cameras) != 1 || got.CanAdd || got.Problem != "" {
		t.Errorf("an engineer of L1 got %v", got)
	}
	const confirmed = `"inProduction": true, "reason": "r"}`
	add := func(line, station string) string {
		return fmt.Sprintf(`{"name": "n", "line": %q, "station": %q, "source": {}, `, line, station) + confirmed
	}
	for _, tc := range []struct {
		key, method, path, body string
		want                    int
	}{
		{one, "GET", "/cameras/L2aoi/preview", "", 404},
		{one, "POST", "/cameras/L2aoi/remove", "{" + confirmed, 404},
		{one, "GET", "/devices", "", 403},
		{one, "POST", "/cameras", add("L1", "aoi"), 403},
		{all, "GET", "/cameras/L3aoi/preview", "", 404},
		{all, "POST", "/cameras", add("L3", "aoi"), 403},
		{all, "POST", "/cameras", add("L1", "ict"), 403},
	} {
		if got, body := as(tc.key, tc.method, "/v1/agents/"+a.Id+tc.path, tc.body); got != tc.want {
			t.Errorf("%s %s %s: got %d %s, want %d", tc.method, tc.path, tc.body, got, body, tc.want)
		}
	}
}

func TestGreedyViewersAreBoundedAndLockNobodyOut(t *testing.T) {
	ts := startServer(t, nil)
	ctx, hangUp := context.WithCancel(testContext(t))
	stream := attachAgent(ctx, t, ts.conn, "l/s")
	camera := "/v1/agents/" + awaitAgent(t, ts.listAgents(t)).Id + "/cameras/ls"
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer hangUp()
	expect := func(method, path, body string, want int) {
		if got, text := ts.do(t, method, camera+path, body); got != want {
			t.Errorf("%s: got %d %s, want %d", path, got, text, want)
		}
	}
	// This request stays pending, and fails when the agent disconnects.
	waiting.Go(func() { expect("GET", "/preview", "", http.StatusServiceUnavailable) })
	nextCommand(stream)
	// Fill the remaining slots for pending commands with preview requests. Each request keeps its slot even after the
	// viewer disconnects.
	for range agents.MaxPending - 1 {
		viewer, err := net.Dial("tcp", ts.HTTPAddr())
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(viewer, "GET %s/preview HTTP/1.1\r\nHost: localhost\r\n\r\n", camera)
		nextCommand(stream)
		viewer.Close()
	}
	expect("GET", "/preview", "", http.StatusServiceUnavailable)

	// Triggers are not limited by MaxPending, because a station may have more cameras than that.
	var triggered sync.WaitGroup
	var replies []*assayv1.AgentReply
	for range agents.MaxPending + 1 {
		triggered.Go(func() { expect("POST", "/trigger", `{"inProduction": true, "reason": "r"}`, http.StatusOK) })
		command := nextCommand(stream)
		if !command.GetTrigger() {
			t.Errorf("got %v, want the trigger", command)
		}
		replies = append(replies, &assayv1.AgentReply{Id: command.GetId()})
	}
	for _, reply := range replies {
		stream.Send(&assayv1.AttachRequest{Message: &assayv1.AttachRequest_Reply{Reply: reply}})
	}
	triggered.Wait()
}

func (ts *testServer) listAgents(t *testing.T) func() string {
	return func() string {
		_, body := ts.get(t, "/v1/agents")
		return body
	}
}

// startAgentBehindPeer starts two nodes and a real camera agent. The agent connects to the node `home`, so the node
// `front` has to forward requests for the agent.
func startAgentBehindPeer(t *testing.T, file string, replace func(*server.Deps)) (front, home *testServer) {
	home = startServer(t, nil)
	front = startServerWith(t, func(c *server.Config) { c.Node = "node-2" }, func(deps *server.Deps) {
		deps.Cluster = &fakeCluster{all: []inspection.MemberStatus{{Name: "node-2"}, {Name: "node-1", Verified: true}}}
		deps.Stations.Connect = func(string) (grpc.ClientConnInterface, error) { return home.nodeConn, nil }
		replace(deps)
	})
	cfg, err := agent.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	a := agent.New(cfg, agent.Client{Nodes: []string{home.GRPCAddr()}}, slog.New(slog.NewTextHandler(home.log, nil)))
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { a.Run(ctx) })
	t.Cleanup(running.Wait)
	t.Cleanup(stop)
	return front, home
}

func TestAnyNodeChangesACameraAndNoneShowsItsPassword(t *testing.T) {
	const password = "s3cret/@%41 #"
	closed := porttest.Addr(t)
	url := "rtsp://" + closed + "/stream"
	file := filepath.Join(t.TempDir(), "cameras.yaml")
	entry := "cameras:\n  door: {line: l, station: s, rtsp: {url: '" + strings.Replace(url, "//", "//u:s3cret@",
		1) + "'}}"
	os.WriteFile(file, []byte(entry), 0o644)
	audit := &fakeAudit{}
	var setup atomic.Bool
	front, home := startAgentBehindPeer(t, file, func(deps *server.Deps) {
		deps.Audit = audit
		deps.Modes = switchedModes{setup: &setup}
	})
	a := awaitAgent(t, front.listAgents(t))
	seen := a.String()
	post := func(path, body string, want int, text string) {
		t.Helper()
		code, answer := front.do(t, "POST", "/v1/agents/"+a.Id+"/cameras"+path, body)
		seen += answer
		if code != want || !strings.Contains(answer, text) {
			t.Fatalf("%s %s: got %d %s, want %d %s", path, body, code, answer, want, text)
		}
	}

	post("/door/settings", `{}`, 409, "parts that pass while the camera restarts are not inspected")
	post("/door/remove", `{"inProduction": true}`, 409, "and a reason")
	setup.Store(true)
	add := fmt.Sprintf(
		`{"name": "n", "line": "l", "station": "s", "source": {"kind": "rtsp", "user": "u", "password": %q, `, password,
	)
	post("", add+`"device": "`+url+`"}}`, 409, "connection refused")
	post("", add+`"device": "http://h/x"}}`, 400, "url is not of the form")
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v, want a file that only its owner reads, for it has held a password", info.Mode(), err)
	}
	setup.Store(false)
	post("/door/remove", `{"inProduction": true, "reason": "ECO-7", "by": "eve"}`, 200, "")

	if len(audit.entries) != 1 || audit.entries[0].Subject != "l/s/door" || audit.entries[0].Actor.Name != "eve" ||
		!strings.Contains(audit.entries[0].Before, closed) {
		t.Errorf("got %+v, want the removal alone", audit.entries)
	}
	if got := awaitAgent(t, front.listAgents(t)); got.Node != "node-1" || len(got.Cameras) != 0 {
		t.Errorf("got %v", got)
	}
	all := fmt.Sprint(seen, audit.entries, front.log.lines(""), home.log.lines(""))
	if strings.Contains(all, "s3cret") {
		t.Errorf("a password was shown: %s", all)
	}
}

// switchedModes is a fake server.Modes. While its flag is set, all stations are in setup mode.
type switchedModes struct {
	server.Modes
	setup *atomic.Bool
}

func (m switchedModes) InSetup(_, _ string) bool { return m.setup.Load() }
