package teach_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/draw"
	"image/jpeg"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/sim/slowlink"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/testutil"
)

// slowPC is a camera's node whose model is far slower than that of a server, which lies behind a slow link.
type slowPC struct {
	line
	server line
	link   *slowlink.Link
	// camera sends to the PC, and serverCamera sends the same images straight to the server.
	camera, serverCamera *camera.Stream
	sent                 int
}

// startSlowPC starts both nodes. The function `teach` gives the server its product.
func startSlowPC(t *testing.T, teach func(server line)) *slowPC {
	t.Helper()
	db := pgtest.Database(t)
	server := newLine(t)
	server.Config.Node.Name = "server"
	server.UseDatabase(db)
	server.Config.Cluster.Advertise = testutil.LoopbackHost(t)
	server.Config.Listen.Cluster = server.Config.Cluster.Advertise + ":0"
	server.start()
	link := must(slowlink.Start(t.Context(), server.Config.Cluster.Advertise, server.GRPCAddr(), 50))
	t.Cleanup(link.Close)
	teach(server)

	pc := line{testutil.NewEmptyChildNode(t, "node.name=pc"), t}
	pc.Config.Models.Dir = ""
	pc.Config.Recipes.Dir = ""
	pc.UseDatabase(db)
	pc.ListenCluster(server.ClusterAddr())
	pc.StartWithFailpoint("sleep:3s").WaitReady()
	atOtherStation := func(c *camera.StreamConfig) { c.Station = "direct" }
	return &slowPC{
		line: pc, server: server, link: link,
		camera: pc.NewCamera("top"), serverCamera: server.NewCamera("top", atOtherStation),
	}
}

// rawColour returns an image as raw RGB pixels, whose brightness is multiplied by `light`.
func rawColour(source image.Image, light float64) inspection.Image {
	size := source.Bounds().Size()
	rgba := image.NewRGBA(image.Rectangle{Max: size})
	draw.Draw(rgba, rgba.Rect, source, source.Bounds().Min, draw.Src)
	var pixels []byte
	for i, v := range rgba.Pix {
		if i%4 < 3 {
			pixels = append(pixels, byte(float64(v)*light))
		}
	}
	return inspection.Image{
		Format: inspection.FormatRaw, PixelFormat: inspection.RGB8, Width: size.X, Height: size.Y, Stride: 3 * size.X,
		Data: inspection.NewBuffer(nil, pixels),
	}
}

// compare has an image judged whole by the server, and then sends it to the PC. The test fails if the judgements differ.
// The result isReduced is true if the server judged it for the PC from less than half of its bytes.
func (p *slowPC) compare(name string, im inspection.Image) (a *inspection.Answer, isReduced bool) {
	p.t.Helper()
	p.sent++
	f := inspection.Frame{Recipe: "cover", Serial: fmt.Sprint("P", p.sent), Budget: testutil.LongBudget, Image: im}
	im.Data.Ref()
	want := p.server.Judge(p.serverCamera, f).Answer.Judgement
	before := p.link.Bytes()
	a = p.Judge(p.camera, f).Answer
	got := a.Judgement
	isReduced = got.Node == "server" && p.link.Bytes()-before < int64(im.Data.Len()/2)
	for _, j := range []*inspection.Judgement{&got, &want} {
		j.Node = ""
		j.SpotCheck = false // The recording node draws this at random.
		j.SpotCheckChance = 0
		j.At = time.Time{}
		j.Timings = inspection.Timings{}
	}
	if !reflect.DeepEqual(got, want) {
		p.t.Errorf("%s: through the PC, got\n%s, want\n%s", name, must(json.Marshal(got)), must(json.Marshal(want)))
	}
	return a, isReduced
}

func TestSlowPCForwardsWhatTheModelSeesAndKeepsTheImages(t *testing.T) {
	t.Parallel()
	p := startSlowPC(t, func(server line) {
		recipe := must(server.create(goodCovers(8), "size=128", "ignore_colour=true")).GetYaml()
		check(server.apply(strings.NewReplacer("review_at: 0.5", "review_at: 0.7", "spot_check:", "#").Replace(recipe)))
	})
	number := 100
	// forward sends parts until one travels reduced. On a busy machine, a frame may stay at the PC or travel whole.
	forward := func(what string, kind parts.Defect, light float64) inspection.Result {
		var a *inspection.Answer
		testutil.WaitFor(t, what+" travels reduced", func() (isReduced bool) {
			number++
			a, isReduced = p.compare(
				what,
				rawColour(must(jpeg.Decode(bytes.NewReader(must(parts.JPEG(number, kind))))), light),
			)
			return isReduced
		})
		p.WaitImageKept(a.ID)
		return p.Result(a.ID)
	}
	if r := forward("a good part", parts.Good, 1); r.Image.Format != inspection.FormatReduced {
		t.Errorf("got %+v for a part with %v, want the PC's reduced image", r.Image, r.Primary().Verdict)
	}
	if r := forward("a bad part", parts.MissingPlate, 1); r.Image.Format != inspection.FormatRaw {
		t.Errorf("got %+v for a part with %v, want the whole frame", r.Image, r.Primary().Verdict)
	}
	testutil.WantText(t, forward("a dim part", parts.Good, 0.75).Primary().Detail, "darker than the training images")
}
