package chaos

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/test/testbed"
)

// These constants describe the belt, a simulated PLC-controlled station whose conveyor never stops. The belt's PLC
// connects to node b or node a. The belt's camera connects to node b or node c.
const (
	beltStation = "belt"
	beltCycle   = 600 * time.Millisecond
	// inView is how long a part stays under the camera after the PLC has requested its inspection.
	inView = 400 * time.Millisecond
	// toEjector is the number of belt cycles that a part takes from the camera to the ejector.
	toEjector = 3
)

// beltSettings returns the settings that let a node serve the belt station's PLC over Modbus.
func (n *node) beltSettings() []string {
	return []string{
		"plc.allow=127.0.0.1",
		"plc.modbus.listen=" + n.Addr(modbusPort),
		"plc.modbus.stations=[{unit: 1, line: " + lineName + ", station: " + beltStation + "}]",
		"arming.stations=" + lineName + "/" + beltStation,
		"arming.timeout=1s",
		"arming.settle=100ms",
	}
}

// belt is a simulated conveyor station, at which a PLC requests each inspection and a camera sends the image.
type belt struct {
	plc    *plc
	camera *camera.Stream
}

// startBelt runs the belt until ctx ends.
func (p *plant) startBelt(ctx context.Context, l *line) {
	cfg := camera.DefaultStream()
	cfg.Line = lineName
	cfg.Station = beltStation
	cfg.Camera = views[0]
	cfg.Recipe = "views-1"
	cfg.Addrs = []string{p.b.Addr(testbed.GRPCPort), p.c.Addr(testbed.GRPCPort)}
	stream, err := camera.NewStream(cfg, p.log.With("station", beltStation))
	p.must(err)
	l.belt = belt{&plc{addrs: [2]string{p.b.Addr(modbusPort), p.a.Addr(modbusPort)}}, stream}
	p.must(stream.Connect(ctx))
	l.sending.Go(func() { l.belt.plc.run(ctx, p.ledger.checkSlots) })
	l.sending.Go(func() {
		var onBelt []*beltPart
		for tick := time.Tick(beltCycle); ctx.Err() == nil; <-tick {
			if len(onBelt) == toEjector {
				p.passEjector(l, onBelt[0])
				onBelt = onBelt[1:]
			}
			onBelt = append(onBelt, p.passCamera(ctx, l))
		}
	})
}

// passCamera moves a new part past the camera. The PLC requests an inspection, and waits until the node is ready for
// the image ("armed"). If the part leaves the camera's view first, the PLC withdraws the request and no image is sent.
func (p *plant) passCamera(ctx context.Context, l *line) *beltPart {
	part := p.ledger.nextOnBelt()
	controller := l.belt.plc
	controller.request(part.number, part.serial)
	for controller.inputs()[armedRegister] != part.number {
		if !syncutil.Sleep(ctx, scanTime/4) || time.Since(part.requested) > inView {
			p.log.Info("not armed", "serial", part.serial, "inputs", controller.inputs()[:firstSlot])
			controller.withdraw(part.number)
			return part
		}
	}
	p.log.Info("armed", "serial", part.serial, "after", time.Since(part.requested), "plc_address", controller.address())
	p.ledger.update(func() { part.triggered = true })
	ticket, err := l.belt.camera.Send(p.ctx, inspection.Frame{
		View: views[0],
		// Pass the part's number in the Encoder field, so that auditBelt can tell which part the image shows.
		Encoder: new(int64(part.number)),
		Image:   paint(part.defective),
	})
	p.must(err)
	l.tickets.Go(func() {
		o, err := ticket.Settled(p.ctx)
		p.must(err)
		p.ledger.update(func() {
			part.settled = time.Now()
			part.verdict = o.Verdict
			part.excused = l.powerCut.Load() && !o.Recorded
		})
	})
	return part
}

// passEjector is called when a part reaches the ejector, and records whether the PLC has received an OK for it. For a
// part that is defective or was never photographed, it also checks that the interlock refuses the part.
func (p *plant) passEjector(l *line, part *beltPart) {
	ok := l.belt.plc.inputs().isOK(part.number)
	p.log.Info("ejector", "serial", part.serial, "defective", part.defective, "triggered", part.triggered, "ok", ok)
	p.ledger.atEjector(part, ok)
	if part.mayPass() {
		return
	}
	n := p.nodes[int(part.number)%len(p.nodes)]
	go func() {
		path := fmt.Sprintf("/v1/interlock?line=%s&station=%s&serial=%s", lineName, beltStation, part.serial)
		if n.get(path, 5*time.Second).status == http.StatusOK {
			p.ledger.update(func() {
				p.ledger.falseYesf("node %s passes %s", n.name, part.serial)
			})
		}
	}()
}

// awaitBelt waits for a part that was requested after `since` to pass the ejector. It returns how long after `since`
// that happened.
func (p *plant) awaitBelt(since time.Time) time.Duration {
	var passed time.Time
	p.await("a good part to pass the belt's ejector", func() bool {
		for _, part := range p.ledger.sorted(since) {
			if part.passed {
				passed = part.sorted
				return true
			}
		}
		return false
	})
	return passed.Sub(since)
}
