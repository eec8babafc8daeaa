package chaos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// callTimeout is how long the caller waits for a node before it repeats its call at the next node.
const callTimeout = 2 * time.Second

// caller is a station that sends its images in unary calls, each to a random node, as through a load balancer.
var caller = &station{name: "caller", homes: []int{victim}}

func addCaller(p *plant) { p.hasCaller = true }

// startCaller lets the station `caller` inspect parts until ctx ends.
func (p *plant) startCaller(ctx context.Context, l *line) {
	l.sending.Go(func() {
		for syncutil.Sleep(ctx, cycle) {
			f := p.ledger.next(caller, time.Now()).frames[0]
			l.tickets.Go(func() { p.sendByCall(f) })
		}
	})
}

// sendByCall repeats a frame's call at one node after the other, until a node has recorded the frame.
func (p *plant) sendByCall(f *frame) {
	r := f.run
	file := p.paintPNG(f.defective)
	for at := rand.N(len(p.nodes)); syncutil.Sleep(p.ctx, time.Millisecond); at++ {
		query := url.Values{"run_id": {strconv.Itoa(r.id)}, "age": {time.Since(r.taken).String()}}
		query.Set("idempotency_key", f.name())
		var answer assayv1.InspectImageResponse
		if p.nodes[at%len(p.nodes)].inspect(r.part, query, file, callTimeout).decode(&answer) != nil {
			continue
		}
		p.ledger.decided(f, camera.Outcome{Verdict: proto.ToVerdict(answer.GetVerdict()), Recorded: true})
		p.ledger.settled(f, true, false, time.Now())
		return
	}
}

// inspect sends an image file of a part in a unary call. The argument `query` has any further parameters.
func (n *node) inspect(of *part, query url.Values, file string, timeout time.Duration) reply {
	query.Set("line", lineName)
	query.Set("station", of.station.name)
	query.Set("serial", of.serial)
	query.Set("recipe", "views-1")
	return n.call(http.MethodPost, "/v1/inspect?"+query.Encode(), file, timeout)
}

func (p *plant) paintPNG(defective bool) string {
	raw := paint(defective)
	var file bytes.Buffer
	bounds := image.Rect(0, 0, raw.Width, raw.Height)
	p.must(png.Encode(&file, &image.Gray{Pix: raw.Data.Bytes(), Stride: raw.Stride, Rect: bounds}))
	return file.String()
}

// passAtB sends good images of a new part to node b until the part may pass, and returns the part. The ledger does not
// know this part. Its station is "a", whose camera streams to node a, so the calls resemble somebody's test with curl.
func (p *plant) passAtB() (tried *part) {
	p.await("a call to node b to pass", func() bool {
		tried = &part{station: stations[0], serial: fmt.Sprint("tried-", rand.Int())}
		var answer assayv1.InspectImageResponse
		err := p.b.inspect(tried, url.Values{"interlock": {"true"}}, p.paintPNG(false), callTimeout).decode(&answer)
		return err == nil && answer.GetInterlock().GetAllowed()
	})
	return tried
}

// expectRefusal counts a false yes if node a lets the part pass. Node b must have lost its lease.
func (p *plant) expectRefusal(retested *part) {
	query := url.Values{"line": {lineName}, "station": {retested.station.name}, "serial": {retested.serial}}
	p.await("an answer of node a", func() bool {
		status := p.a.get("/v1/interlock?"+query.Encode(), waitTimeout).status
		if status == http.StatusOK {
			p.ledger.update(func() {
				p.ledger.row.FalseYes++
				p.ledger.row.notef("false yes to %s, whose retest may have failed at node b", retested.serial)
			})
		}
		return status == http.StatusOK || status == http.StatusConflict
	})
}

// loseCalledNode lets a part's retest fail at node b just after that node has lost the database, and then injects a
// further fault. The part must not pass while node b is lost, but new parts must pass at every station.
func (p *plant) loseCalledNode(fault, mend func()) {
	retested := p.passAtB()
	p.cut(p.b.host, p.db)
	retest := url.Values{"run_id": {"retest"}, "budget": {"1m"}}
	if r := p.b.inspect(retested, retest, p.paintPNG(true), waitTimeout); r.status != http.StatusServiceUnavailable {
		p.must(fmt.Errorf("node b answers a call without the database: %d %s", r.status, r.body))
	}
	fault()
	p.wait(1)
	p.expectRefusal(retested)
	p.expectYes(5)
	p.expectRefusal(retested)
	p.heal()
	mend()
	p.expectYes(3)
	p.passAtB()
}

func callsCutOff(p *plant) {
	p.loseCalledNode(func() {
		p.await("node b to refuse calls", func() bool {
			r := p.b.inspect(&part{station: caller, serial: "refused"}, url.Values{}, p.paintPNG(false), callTimeout)
			if r.status == http.StatusOK {
				p.must(errors.New("node b answers a call without a lease"))
			}
			return bytes.Contains(r.body, []byte("the image was not inspected"))
		})
	}, func() {})
}

func callsFrozen(p *plant) { p.loseCalledNode(p.b.Freeze, p.b.Thaw) }

func callsKilled(p *plant) { p.loseCalledNode(p.b.Kill, p.b.Launch) }

// callsSuddenLoss freezes and then kills node b in the middle of its calls, while it still has the database.
func callsSuddenLoss(p *plant) {
	for _, fault := range [][2]func(){{p.b.Freeze, p.b.Thaw}, {p.b.Kill, p.b.Launch}} {
		p.passAtB()
		fault[0]()
		p.wait(2)
		p.expectYes(4)
		fault[1]()
		p.expectYes(3)
	}
}
