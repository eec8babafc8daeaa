package plant

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/test/testbed"
)

const (
	lastStation       = 2
	goodChallengePart = "M-OK"
	badChallengePart  = "M-NG"
)

var stationNames = [stationCount]string{"aoi-1", "aoi-2", "final"}

// station is a simulated station. It contains the station's camera, and the state that the test expects Assay to report
// for it.
type station struct {
	line, name string
	isArmed    bool
	// isIndependent is true if the station is listed in parts.independent_stations.
	isIndependent bool
	camera        *camera.Stream
	// answeredBy maps a frame's sequence number to the *node that first answered the frame.
	answeredBy            sync.Map
	lastHeard, lastAnswer atomic.Pointer[node]

	runs       map[string][]*run // the station's runs, by serial number
	recipe     *recipe
	lot        string
	exposure   float64 // the exposure time of the camera's last image
	inSetup    bool
	wasInSetup bool // a node may still consider the station to be in setup mode
	// wrongChallengePart is the run in which the station misjudged a challenge part. It is nil unless the station is
	// stopped for that reason.
	wrongChallengePart *run
	// hasLateChallengePart is true if a challenge part's result may not have reached the database yet.
	hasLateChallengePart bool
	// deadNode is set if the node that served this station's camera has been killed. It is cleared when the node
	// restarts or the station passes a challenge.
	deadNode *node
	lastNode *node // the node that answered the most recent frame
	// hasChangedNode is true if the station may have failed over to another node since its last challenge.
	hasChangedNode bool
	unchecked      []*run
	due            map[*recipe]*dueChallenge
	lastCall       map[*node]time.Time // when each node last answered a unary call of this station
}

// connect starts the cell's cameras, and its `assay hermes hop` process if the cell uses the Hermes protocol.
func (c *cell) connect() {
	p := c.plant
	for i, s := range c.stations {
		cfg := camera.DefaultStream()
		cfg.Line = s.line
		cfg.Station = s.name
		cfg.Camera = "camera"
		cfg.Addrs = []string{c.homeOf(i).advertisedAddr(testbed.GRPCPort)}
		cfg.BackoffMax = time.Second
		cfg.ResendMax = time.Second
		cfg.HomeRetry = 3 * time.Second
		// The simulated camera always reports the settings that the node last asked for. A test can still send an image
		// taken with older settings, to simulate a buffered frame.
		var stream atomic.Pointer[camera.Stream]
		cfg.Settings = func() inspection.CameraSettings {
			if stream.Load() == nil {
				return ""
			}
			return stream.Load().CameraSettings()
		}
		cfg.DialOptions = p.cameraOptions(s)
		var err error
		s.camera, err = camera.NewStream(cfg, nil)
		testutil.NoError(p.t, err)
		stream.Store(s.camera)
		p.t.Cleanup(func() { _ = s.camera.Close(testutil.CanceledContext()) })
	}
	if c.hermes {
		c.hop = c.startHop()
	}
}

// cameraOptions returns dial options that record which node answers the station's camera. They also bypass the proxy
// between the nodes, so that a network partition does not affect the camera.
func (p *plant) cameraOptions(s *station) []grpc.DialOption {
	nodeAt := func(addr string) *node {
		isThere := func(n *node) bool { return strings.HasSuffix(addr, n.advertisedAddr(testbed.GRPCPort)) }
		return p.nodes[slices.IndexFunc(p.nodes, isThere)]
	}
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", nodeAt(addr).Addr(testbed.GRPCPort))
	}
	watch := func(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string,
		open grpc.Streamer, options ...grpc.CallOption,
	) (grpc.ClientStream, error) {
		stream, err := open(ctx, desc, conn, method, options...)
		return watchedStream{stream, s, nodeAt(conn.Target())}, err
	}
	return []grpc.DialOption{grpc.WithContextDialer(dial), grpc.WithChainStreamInterceptor(watch)}
}

type watchedStream struct {
	grpc.ClientStream
	station *station
	node    *node
}

func (w watchedStream) RecvMsg(m any) error {
	err := w.ClientStream.RecvMsg(m)
	response, _ := m.(*assayv1.InspectResponse)
	// Ignore Welcome messages, because a node also sends them when the camera is only probing it.
	if err == nil && response.GetWelcome() == nil {
		w.station.lastHeard.Store(w.node)
	}
	if err == nil && response.GetAnswer() != nil {
		w.station.lastAnswer.Store(w.node)
		w.station.answeredBy.LoadOrStore(response.GetAnswer().GetSeq(), w.node)
	}
	return err
}

func (c *cell) inspect(op operation) { c.convey(op, c.serial(op.part), op.look) }

func (c *cell) passChallenge(op operation) {
	if c.challengeParts {
		c.stations[op.station].noteResume()
		c.convey(op, goodChallengePart, look{})
		c.convey(op, badChallengePart, look{flaws: [2]flaw{distinct}})
	}
}

func (c *cell) failChallenge(op operation) { c.convey(op, badChallengePart, look{}) }

// convey takes a part through a station, and reports whether the part passed. The answer comes from the station's PLC
// or Hermes interface if there is one, and otherwise from the camera.
func (c *cell) convey(op operation, serial string, l look) bool {
	s := c.stations[op.station]
	trigger := func() *run { return c.trigger(s, serial, l) }
	switch {
	case !s.isArmed:
		return trigger().toldPass
	case c.hermes:
		return c.conveyByHermes(serial, trigger)
	}
	return c.conveyByPLC(op, serial, trigger)
}

// trigger sends one image of a part, updates the test's expected state, and checks the verdict that the camera
// receives.
func (c *cell) trigger(s *station, serial string, l look) *run {
	p := c.plant
	r := &run{look: l, station: s, serial: serial, inSetup: s.inSetup}
	answer := c.send(r)
	if answer.Recorded && answer.Judgement.Reason == inspection.ReasonUnconfirmed && l == (look{}) {
		defer c.confirmTools(r)
	}
	s.hasChangedNode = s.hasChangedNode || r.node == nil || s.lastNode != nil && r.node != s.lastNode
	s.lastNode = cmp.Or(r.node, s.lastNode)
	isJudged := answer.Recorded && (r.toldPass || answer.Effective.Reason == inspection.ReasonDefect)
	// isCertain means that the image was definitely recorded under this serial. At an armed station, answer.Recorded
	// does not prove that, because the node may have failed to match the image to the PLC request that carries the
	// serial.
	r.isCertain = !s.wasInSetup && (isJudged || answer.Recorded && !s.isArmed)
	r.isShipped = r.isCertain && (p.isOnline(r.node) || r.calledNode != nil)
	if serial == goodChallengePart || serial == badChallengePart {
		s.hasLateChallengePart = s.hasLateChallengePart || !r.isShipped
		// The station should stop if it passes the bad challenge part, but only once the run is complete. If this image
		// has the wrong view, the node is still waiting for another image, which could show the defect.
		isComplete := r.judge.view == s.recipe.active.view
		if serial == badChallengePart && r.isCertain && r.toldPass && isComplete {
			c.noteWrongChallengePart(r)
		}
		return r
	}
	r.hasMoved = r.calledNode == nil && s.deadNode != nil && p.isOnline(r.node)
	c.noteRun(r)
	if isJudged && r.showsDefect(wholePanel) {
		c.noteDefect(r)
	}
	if r.node != nil {
		event := fmt.Sprintf("node %s tells the camera of %s PASS for %s", r.node.Name, s.name, serial)
		c.check(r.toldPass, c.againstCamera(r, p), event)
	}
	return r
}

func (c *cell) noteDefect(r *run) {
	if r.inSetup && c.plant.isOnline(r.node) && !r.station.isArmed {
		for _, old := range r.station.runs[r.serial] {
			old.withdrawal = r
		}
	}
	if !r.isCertain {
		return
	}
	c.addFinding(called, r, r.serial)
	if r.otherPart != nil {
		c.addFinding(called, r, c.serial(*r.otherPart))
	}
}

// send sends the image for run r, and stores the camera's verdict in r. It returns the zero Answer if no node answers
// in time.
func (c *cell) send(r *run) (answer inspection.Answer) {
	s := r.station
	code := r.serial + "/" + s.lot
	if r.otherPart != nil {
		code = c.serial(*r.otherPart) + "/" + s.lot
	}
	if r.serial == goodChallengePart || r.serial == badChallengePart {
		code = r.serial + "/0"
	}
	frame := inspection.Frame{Serial: r.serial, View: s.recipe.active.viewName(), Budget: c.answerTime()}
	frame.Image = c.paint(r.look, code)
	if !r.isLagging {
		s.exposure = s.recipe.exposureOf(s.recipe.active)
	}
	r.exposure = s.exposure
	frame.CameraSettings = inspection.CameraValues{ExposureUS: r.exposure}.Settings()
	if !s.isArmed {
		frame.RunID = c.newID()
	}
	r.taken = time.Now()
	if r.calledNode != nil {
		return c.sendByCall(r, frame)
	}
	ticket, err := s.camera.Send(c.plant.ctx, frame)
	if err != nil {
		c.fail("a camera's stream takes each frame", "%v", err)
	}
	outcome, err := ticket.Verdict(c.plant.ctx)
	if err != nil {
		runtime.Goexit() // The scenario was cancelled, because another production line has failed.
	}
	r.id = string(outcome.Frame.Key.ID())
	r.toldPass = outcome.Verdict == inspection.Pass
	if outcome.FellBack || outcome.Answer == nil {
		c.logf("    %s %s: no answer in time", r.serial, r.id)
		return answer
	}
	answer = *outcome.Answer
	by, _ := s.answeredBy.Load(outcome.Frame.Key.Seq)
	r.node = by.(*node)
	c.noteJudge(r, answer.Judgement.Recipe.Digest)
	c.logf("    %s %s: node %s: %v %s, recorded: %v, %+v %s", r.serial, r.id, r.node.Name, outcome.Verdict,
		outcome.Reason, answer.Recorded, r.judge, answer.Judgement.Detail)
	return answer
}

// noteJudge stores in r which recipe and revision judged its image.
func (c *cell) noteJudge(r *run, digest string) {
	for _, known := range c.recipes {
		if judge, ok := known.byDigest[digest]; ok {
			r.recipe = known
			r.judge = judge
		}
	}
}

func (c *cell) plcAddr(n *node) string { return fmt.Sprint(n.Host, ":", firstPLCPort+c.index) }

// conveyByPLC takes a part through the last station, acting as a well-behaved PLC that uses the text protocol. PLCs
// that violate the handshake are covered by the separate station simulation.
func (c *cell) conveyByPLC(op operation, serial string, trigger func() *run) bool {
	s := c.stations[lastStation]
	conn, err := new(net.Dialer).DialContext(c.plant.ctx, "tcp", c.plcAddr(c.plant.nodes[op.node]))
	if err != nil {
		return false
	}
	defer conn.Close()
	lines := bufio.NewScanner(conn)
	hears := func(want string) bool {
		_ = conn.SetDeadline(time.Now().Add(c.answerTime()))
		lines.Scan()
		c.logf("    the PLC hears %q", lines.Text())
		return lines.Text() == want
	}
	fmt.Fprintln(conn, "TRIG", serial)
	if !hears("ARMED " + serial) {
		return false
	}
	r := trigger()
	passes := hears("RESULT " + serial + " PASS")
	c.check(passes, r.againstImage(wholePanel), "the PLC gets the result PASS for "+serial)
	fmt.Fprintln(conn, "ASK", serial)
	isOK := hears("OK " + serial)
	c.checkPart("the PLC", isOK, s, serial, wholePanel)
	return r.toldPass && passes && isOK
}
