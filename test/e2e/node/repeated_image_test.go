package node_test

import (
	"fmt"
	"image"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// repeatCase is a series of frames that all have the same image. The first one must pass.
type repeatCase struct {
	name, recipe string
	atCarrier    bool
	frames       []repeatFrame
}

type repeatFrame struct {
	serial, view string
	passes       bool
}

func repeatCases() []repeatCase {
	passes := func(serial string) repeatFrame { return repeatFrame{serial: serial, passes: true} }
	refused := func(serial string) repeatFrame { return repeatFrame{serial: serial} }
	return []repeatCase{
		{name: "further parts", recipe: "silent", frames: []repeatFrame{passes("A"), refused("B"), refused("B")}},
		{name: "the same part", recipe: "silent", frames: []repeatFrame{passes("A"), passes("A"), passes("A")}},
		{name: "another view", recipe: "silent", frames: []repeatFrame{passes("A"), {serial: "A", view: "side"}}},
		{name: "no serial", recipe: "silent", frames: []repeatFrame{passes(""), refused("")}},
		{name: "a carrier", recipe: "silent", atCarrier: true, frames: []repeatFrame{passes("A"), refused("A")}},
		{name: "strict", recipe: "strict", frames: []repeatFrame{passes("A"), refused("A")}},
		{name: "switched off", recipe: "off", frames: []repeatFrame{passes("A"), passes("B"), passes("")}},
	}
}

// newRepeatsNode returns a node whose recipes pass the image of stillImage. They differ only in refuse_repeated.
func newRepeatsNode(t *testing.T) *testutil.Node {
	t.Helper()
	n := testutil.NewNode(t).UseTinyModel("tiny")
	for name, keys := range map[string]string{
		"silent": "", "strict": "image: {refuse_repeated: true}", "off": "image: {refuse_repeated: false}",
	} {
		const text = "name: %q\nmodel: tiny\nbudget: 1h\nclasses: {'*': {reject_at: 0.5}}\n%s\n"
		n.WriteRecipe(name+".yaml", fmt.Sprintf(text, name, keys))
	}
	return n
}

func stillImage() inspection.Image {
	im := image.NewGray(image.Rect(0, 0, 64, 64))
	for i := range im.Pix {
		im.Pix[i] = 50 + byte(i%7)
	}
	return codetest.Raw(im)
}

// repeatSender sends the frames of one case in one way. Each sender has a station and serials of its own.
type repeatSender struct {
	repeatCase
	n       *testutil.Node
	way     string
	station string
}

func (s repeatSender) newCamera() *camera.Stream {
	return s.n.NewCamera("top", func(c *camera.StreamConfig) {
		c.Station = s.station
		c.Recipe = s.recipe
	})
}

func (s repeatSender) serialOf(f repeatFrame) string {
	if f.serial == "" {
		return ""
	}
	return s.station + f.serial
}

func (s repeatSender) check(f repeatFrame, verdict inspection.Verdict, reason inspection.Reason) {
	if (verdict == inspection.Pass) != f.passes || (reason == inspection.ReasonRepeatedImage) == f.passes {
		s.n.T.Errorf("%s, %s: frame %+v got %v %s", s.name, s.way, f, verdict, reason)
	}
}

// burst sends the frames in a new session, without waiting for one answer before it sends the next frame.
func (s repeatSender) burst(frames ...repeatFrame) {
	stream := s.newCamera()
	var tickets []*camera.Ticket
	for _, f := range frames {
		frame := inspection.Frame{Serial: s.serialOf(f), View: f.view, Image: stillImage()}
		ticket, err := stream.Send(s.n.Context(), frame)
		testutil.NoError(s.n.T, err)
		tickets = append(tickets, ticket)
	}
	for i, o := range testutil.WaitSettled(s.n.T, tickets...) {
		s.check(frames[i], o.Verdict, o.Reason)
	}
	testutil.CloseCamera(s.n.T, stream)
}

func (s repeatSender) call(f repeatFrame) {
	got, err := inspectImage(s.n, &assayv1.InspectImageRequest{
		Line:    s.n.Line,
		Station: s.station,
		Camera:  "top",
		Recipe:  s.recipe,
		Serial:  s.serialOf(f),
		View:    f.view,
		Image:   testutil.Mono8ToPNG(s.n.T, stillImage()),
	})
	testutil.NoError(s.n.T, err)
	s.check(f, proto.ToVerdict(got.GetVerdict()), inspection.Reason(got.GetReason()))
}

func TestRepeatedImagePassesNoFurtherPart(t *testing.T) {
	t.Parallel()
	n := newRepeatsNode(t)
	var senders []repeatSender
	for _, way := range []string{"one session", "a session each", "calls", "across a restart"} {
		for _, c := range repeatCases() {
			s := repeatSender{repeatCase: c, n: n, way: way, station: fmt.Sprint("s", len(senders))}
			if c.atCarrier {
				n.Config.Parts.CarrierStations = append(n.Config.Parts.CarrierStations, n.Line+"/"+s.station)
			}
			senders = append(senders, s)
		}
	}
	n.Start().WaitReady()
	var waiting []repeatSender
	for _, s := range senders {
		switch s.way {
		case "one session":
			s.burst(s.frames...)
		case "a session each":
			for _, f := range s.frames {
				s.burst(f)
			}
		case "calls":
			for _, f := range s.frames {
				s.call(f)
			}
		default:
			s.burst(s.frames[0])
			waiting = append(waiting, s)
		}
	}
	n.Restart().WaitReady()
	for _, s := range waiting {
		s.burst(s.frames[1:]...)
	}
}

// Both nodes have already seen other images of the camera when it freezes, so neither remembers the previous one.
func TestCameraThatChangesItsNodeIsComparedWithTheRecord(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := joinCluster(newRepeatsNode(t), "a", db).Start().WaitReady()
	b := joinCluster(newRepeatsNode(t), "b", db, a).Start().WaitReady()
	at := func(n *testutil.Node) repeatSender {
		return repeatSender{repeatCase: repeatCase{recipe: "silent"}, n: n, station: "aoi"}
	}
	for i, n := range []*testutil.Node{a, b} {
		other := stillImage()
		other.Data.Bytes()[0] = byte(i)
		stream := at(n).newCamera()
		n.Judge(stream, inspection.Frame{Image: other})
		testutil.CloseCamera(t, stream)
	}
	at(a).burst(repeatFrame{serial: "A", passes: true})
	at(b).burst(repeatFrame{serial: "B"}, repeatFrame{serial: "B"})
}

func TestLoopRepeatsAreRealResultsUnlessTheRecipeIsStrict(t *testing.T) {
	t.Parallel()
	n := newRepeatsNode(t).Start().WaitReady()
	file := testutil.WriteFile(t, filepath.Join(t.TempDir(), "still.png"), testutil.Mono8ToPNG(t, stillImage()))
	for recipe, want := range map[string]int{"silent": 6, "strict": 1} {
		for range 2 {
			n.Assay("stream", "--recipe", recipe, "--station", recipe, "--no-serial", "--loop", "3", file)
		}
		results := n.ListResults(inspection.Query{Station: recipe}) // The list leaves simulated frames out.
		passed := 0
		for _, r := range results {
			if r.Effective.Verdict == inspection.Pass {
				passed++
			}
		}
		if len(results) != 6 || passed != want {
			t.Errorf("%s: %d of %d results pass, want %d of 6", recipe, passed, len(results), want)
		}
	}
}
