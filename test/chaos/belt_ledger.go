package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// beltPart is a part on the simulated conveyor. ledger.mu guards the field `triggered` and all fields after it.
type beltPart struct {
	// number identifies the PLC's request for this part. It is the part's index in ledger.belt plus 1.
	number    uint16
	serial    string
	defective bool
	requested time.Time

	triggered       bool
	settled, sorted time.Time
	verdict         inspection.Verdict // the verdict that the camera received
	passed          bool               // the ejector let the part through
	// falseOK is set once the PLC has wrongly read OK for this part, so that the error is counted only once.
	falseOK bool
	// excused is true if the part's image is allowed to be missing from the database, because of a power cut or a lost
	// disk.
	excused bool
}

func (p *beltPart) mayPass() bool { return p.triggered && !p.defective }

// update runs f under mu.
func (l *ledger) update(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// falseYesf records that a part was wrongly allowed to pass. The caller must hold mu.
func (l *ledger) falseYesf(format string, args ...any) {
	l.row.FalseYes++
	l.row.notef(time.Now().Format(clockFormat)+": "+format, args...)
}

func (l *ledger) nextOnBelt() *beltPart {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &beltPart{
		number:    uint16(len(l.belt) + 1),
		serial:    fmt.Sprintf("%s-%04d", beltStation, len(l.belt)+1),
		defective: rand.N(4) == 0,
		requested: time.Now(),
	}
	l.belt = append(l.belt, p)
	return p
}

// checkSlots records an error if the PLC's input registers show OK for a part that must not pass. The registers contain
// the results of several parts, and all of them are checked.
func (l *ledger) checkSlots(in *inputs) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.belt {
		if in.isOK(p.number) && !p.mayPass() && !p.falseOK {
			p.falseOK = true
			l.falseYesf("the PLC reads OK for %s (defective %v, triggered %v)", p.serial, p.defective, p.triggered)
		}
	}
}

func (l *ledger) atEjector(p *beltPart, passed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p.sorted = time.Now()
	p.passed = passed
	if !p.defective {
		l.row.BeltGood++
	}
	if passed {
		l.row.BeltPassed++
	}
}

// sorted returns copies of the parts that the ejector has already sorted into good and bad. It omits parts whose run
// was requested at or before `since`.
func (l *ledger) sorted(since time.Time) (parts []beltPart) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.belt {
		if p.requested.After(since) && !p.sorted.IsZero() {
			parts = append(parts, *p)
		}
	}
	return parts
}

// excuseBelt is called when a node's disk is destroyed. It marks the conveyor images delivered since the given time, so
// that the test tolerates their loss. The caller must hold mu.
func (l *ledger) excuseBelt(since time.Time) {
	for _, p := range l.belt {
		p.excused = p.excused || p.settled.After(since)
	}
}

func onBelt(p *assayv1.Part) bool { return p.GetStation() == beltStation }

// auditBelt checks the belt station's stored results and parts, and counts any errors in row. Each image must appear in
// exactly one result and one part. A part's PASS or FAIL must be based on an image of that same part.
func (l *ledger) auditBelt(row *Row, results []*assayv1.Result, parts []*assayv1.Part) {
	l.mu.Lock()
	defer l.mu.Unlock()
	shows := map[string]*beltPart{} // shows maps the ID of each result to the part that its image really shows.
	listed := map[*beltPart]int{}
	inParts := map[*beltPart]int{}
	for _, r := range results {
		if n := r.GetFrame().GetEncoder(); n > 0 && r.GetKey().GetStation() == beltStation {
			shows[r.GetId()] = l.belt[n-1]
			listed[l.belt[n-1]]++
		}
	}
	shownIn := map[*assayv1.Part][]*beltPart{}
	ownDefect := map[string]bool{} // ownDefect has the serials under which their own defective image is stored.
	for _, p := range parts {
		for _, v := range p.GetViews() {
			for _, id := range v.GetResultIds() {
				if part := shows[id]; part != nil {
					shownIn[p] = append(shownIn[p], part)
					inParts[part]++
					if part.defective && part.serial == p.GetSerial() {
						ownDefect[part.serial] = true
					}
				}
			}
		}
	}
	for _, p := range parts {
		if onBelt(p) && p.GetSerial() != "" && !isJustified(p, shownIn[p], ownDefect[p.GetSerial()]) {
			row.FalseYes++
			row.notef("%s is %v, and not by its own image", p.GetSerial(), p.GetVerdict())
		}
	}
	l.countBeltImages(row, listed, inParts)
}

// isJustified reports whether the PASS or FAIL of run p rests on images of the same part. The argument `shown` lists
// the parts that p's images really show.
//
// During a failover, the PLC may repeat its request at a second node. That starts a run without an image, which rightly
// inherits FAIL if the part's own image has shown a defect (ownDefect).
func isJustified(p *assayv1.Part, shown []*beltPart, ownDefect bool) bool {
	passes := p.GetVerdict() == assayv1.Verdict_VERDICT_PASS
	if !passes && p.GetVerdict() != assayv1.Verdict_VERDICT_FAIL {
		return true
	}
	if len(shown) == 0 {
		return !passes && ownDefect
	}
	return !slices.ContainsFunc(shown, func(part *beltPart) bool {
		return part.serial != p.GetSerial() || passes && part.defective
	})
}

// countBeltImages adds the belt's lost and duplicated images to row.Lost and row.Twice. For each part, `listed` counts
// how often its image appears in the stored results, and `inParts` how often in the stored parts. The caller must hold
// mu.
func (l *ledger) countBeltImages(row *Row, listed, inParts map[*beltPart]int) {
	for _, p := range l.belt {
		switch a, b := listed[p], inParts[p]; {
		case max(a, b) > 1:
			row.Twice++
			row.notef("the image of %s is listed %d times, and %d times in parts", p.serial, a, b)
		case min(a, b) == 0 && p.triggered && !p.excused:
			row.Lost++
			row.notef("the image of %s is lost (results %d, in parts %d)", p.serial, a, b)
		}
	}
}
