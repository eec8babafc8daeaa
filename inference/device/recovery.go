package device

import (
	"context"
	"errors"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// Attempts to recover a failed device use exponential backoff. The delay doubles with each fault and each failed
// attempt, and is reset once the device has worked for stablePeriod.
const (
	minReturnDelay = time.Second
	maxReturnDelay = time.Minute
	stablePeriod   = 10 * time.Minute
)

// supervise brings an accelerator back after each fault, until the pool closes.
func (p *Pool) supervise(d *accelerator) {
	delay := minReturnDelay
	for {
		since := time.Now()
		select {
		case <-d.context().Done():
		case <-p.running.Done():
			return
		}
		if time.Since(since) > stablePeriod {
			delay = minReturnDelay
		}
		// Close the sessions first, because WebGPU cannot recreate a lost device while any of them is open.
		p.closeReplicasOn(d)
		if !d.awaitCalls(p.running) || !syncutil.Sleep(p.running, delay) {
			return
		}
		delay = min(2*delay, maxReturnDelay)
		p.tryReturn(d)
	}
}

// awaitCalls waits until all driver calls have returned, including hung calls.
func (d *accelerator) awaitCalls(ctx context.Context) bool {
	return d.await(ctx.Done(), func() bool {
		if d.calls == 0 && d.state == inspection.DeviceHung {
			d.setState(inspection.DeviceLost,
				"a call took too long, but has returned: its models run on the CPU until it has passed its check")
		}
		return d.calls == 0
	})
}

// closeReplicasOn closes all sessions on a device that has failed.
func (p *Pool) closeReplicasOn(d *accelerator) {
	retained, release := p.retainPlaced()
	defer release()
	for _, m := range retained {
		for _, r := range m.placement.Load().onLanes {
			if r.accelerator == d {
				r.close()
			}
		}
	}
}

// tryReturn tries to bring a failed device back into use. It reloads the models onto the device and runs their
// self-tests. The device becomes ready if any model passes, or if there are no models.
func (p *Pool) tryReturn(d *accelerator) {
	p.loading.Lock()
	defer p.loading.Unlock()
	// d's sessions were closed when it failed, but a model that was loading at the time may have opened another since.
	p.closeReplicasOn(d)
	retained, release := p.retainPlaced()
	defer release()
	d.beginAttempt()
	passed := false
	var failure error
	for _, m := range retained {
		delete(m.refusals, d)
		p.place(p.running, m)
		if m.placement.Load().liveReplicaOn(d) != nil {
			passed = d.markReady()
		}
		failure = errors.Join(failure, m.refusals[d])
	}
	switch {
	case passed || p.running.Err() != nil:
	case failure != nil:
		d.fail(inspection.DeviceLost, firstLine(failure))
	default:
		d.markReady()
	}
}
