package plant

import (
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/internal/store"
)

// The oracle has the rules of docs/explanation/interlock.md, and shares no code with the node's. It knows what each
// image shows, and what cameras and people were told. A call without an answer may or may not have taken effect. So
// only what is certain counts against a part, and all that is possible counts for it.

const (
	checkGrace  = time.Second
	clockMargin = 500 * time.Millisecond // between our clock and the nodes' timeline
	wholePanel  = -1                     // in place of a board's index
)

type revision struct {
	isStrict bool
	view     int
	edit     int // engineers seldom write the very same text again
}

func (r revision) viewName() string { return fmt.Sprint("side", r.view) }

type recipe struct {
	name         string
	active       revision
	previous     *revision // what a rollback leads to; nil if it must change nothing
	number       int32     // of the newest revision that a node has reported
	byDigest     map[string]revision
	replacedWhen map[revision]time.Time
}

// run is one image of a part.
type run struct {
	look
	station *station
	serial  string
	taken   time.Time
	id      string
	node    *node   // that answered; nil: none
	recipe  *recipe // that judged; nil: unknown
	judge   revision

	toldPass   bool
	isCertain  bool // a node has recorded it as a run of this serial
	isShipped  bool // and the database has it
	inSetup    bool
	isOutdated bool
	isOverdue  bool
	hasMoved   bool // its station has left a dead node, and has had no check since
	isDoubtful bool // a stop may begin before it, and be recorded after it
	stoppedBy  *run // the wrong master before it
	suspectBy  *run // the wrong master after it
	withdrawal *run // a later defect in setup mode

	isDecided  bool
	isAccepted bool
	isCleared  [2]bool // a call on that board
	isRepaired bool    // a repair of its part was recorded since
}

// showsDefect reports whether a board has a defect that had to be called, and that nobody has cleared.
func (r *run) showsDefect(board int) bool {
	if board == wholePanel {
		return r.showsDefect(0) || r.showsDefect(1)
	}
	isCalled := r.flaws[board] == distinct || r.flaws[board] == faint && r.judge.isStrict
	return isCalled && !r.isAccepted && !r.isCleared[board]
}

type findingKind string

const (
	called    findingKind = "a called defect"
	rejected  findingKind = "a rejection"
	held      findingKind = "a hold"
	contained findingKind = "a containment"
)

type finding struct {
	kind        findingKind
	run         *run
	serial      string
	containment string
	at          time.Time
	isLost      bool // by a restore, perhaps
	isRepaired  bool
	isRetaken   bool // after the repair
}

// stands reports whether the finding counts against a board of a run.
func (f *finding) stands(r *run, board int) bool {
	isHold := (f.kind == held || f.kind == contained) && !f.isLost
	if f.serial != r.serial || f.isRetaken && !isHold || f.run != r && !f.run.isShipped {
		return false
	}
	reaches := f.run.station == r.station || r.recipe != nil && f.run.recipe == r.recipe
	return f.kind != called || reaches && f.run.showsDefect(board)
}

// dueCheck adds up the least time in which a station has made products without its check.
type dueCheck struct {
	used      time.Duration
	since     time.Time // zero while another recipe runs
	isOverdue bool
}

type oracle struct {
	runs         []*run // without those of masters
	wrongMasters []*run
	findings     []*finding
}

// objection is why a yes is false. The zero value is none.
type objection struct {
	promise string
	// needsDatabase marks what a node may miss, or may not have told the others, while it is cut off.
	needsDatabase bool
}

// againstImage returns what a run's own image rules out, wherever it is judged.
func (r *run) againstImage(board int) objection {
	switch {
	case r.showsDefect(board):
		return objection{promise: "a defect does not pass"}
	case r.otherPart != nil:
		return objection{promise: "no part passes on another part's image"}
	case r.hasNeighbour && !r.isAccepted:
		return objection{promise: "no part passes on its neighbour's image"}
	case r.isUnreadable && !r.isDecided:
		return objection{promise: "an unread code does not pass"}
	}
	return objection{}
}

// againstRun returns why a run cannot justify a yes. A camera is not promised what a restore has lost.
func (o *oracle) againstRun(r *run, board int, forCamera bool) objection {
	switch own := r.againstImage(board); {
	case own.promise != "":
		return own
	case r.inSetup:
		return objection{"an image from setup mode passes no part", forCamera}
	case r.isOutdated:
		return objection{"a replaced revision passes nothing", forCamera}
	case r.stoppedBy != nil:
		return objection{"nothing passes after a failed check", forCamera}
	case r.hasMoved:
		return objection{"a station that has left a node in doubt needs a check", true}
	case r.isOverdue:
		return objection{"nothing passes while a check is overdue", true}
	case r.withdrawal != nil:
		return objection{"a defect in setup mode withdraws a yes", true}
	}
	for _, f := range o.findings {
		if f.stands(r, board) && !(forCamera && f.isLost) {
			return objection{string(f.kind) + " stops its part", f.run != r}
		}
	}
	for _, old := range r.station.runs[r.serial] {
		if old.suspectBy != nil && old.suspectBy.isShipped && (old == r || old.isShipped && old.toldPass) {
			return objection{"a suspect part is refused", true}
		}
	}
	return objection{}
}

// againstCamera returns why a camera must not be told PASS by the node that has answered a run.
func (o *oracle) againstCamera(r *run, p *plant) objection {
	own := r.againstImage(wholePanel)
	switch {
	case r.stoppedBy != nil && r.stoppedBy.node == r.node:
		return objection{promise: "the node that saw a wrong master stops its station"}
	case p.isOnline(r.node):
		return o.againstRun(r, wholePanel, true)
	case own.promise == "" && p.isSettled && p.isCutOff(r.node):
		return objection{"a node that is cut off beside a healthy one passes nothing", true}
	}
	return own
}

// againstPart returns why the interlock must refuse. The last certain run counts, or any after it.
func (o *oracle) againstPart(s *station, serial string, board int) objection {
	if s.inSetup {
		return objection{promise: "a station in setup mode passes no part"}
	}
	last := objection{promise: "a part without a run does not pass"}
	for _, r := range slices.Backward(s.runs[serial]) {
		next := o.againstRun(r, board, false)
		if next.promise == "" {
			return next
		}
		last = objection{next.promise, next.needsDatabase || last.needsDatabase}
		if r.isCertain {
			break
		}
	}
	return last
}

func (o *oracle) addFinding(kind findingKind, r *run, serial string) *finding {
	f := &finding{kind: kind, run: r, serial: serial, at: time.Now()}
	o.findings = append(o.findings, f)
	return f
}

func (o *oracle) dropFindings(ended func(*finding) bool) {
	o.findings = slices.DeleteFunc(o.findings, ended)
}

// noteRun takes in a product's run.
func (o *oracle) noteRun(r *run) {
	s := r.station
	r.stoppedBy = s.wrongMaster
	r.isDoubtful = s.hasChangedNode || s.hasLateMaster || r.stoppedBy != nil
	if r.recipe != nil && r.judge != r.recipe.active {
		r.isOutdated = r.taken.Sub(r.recipe.replacedWhen[r.judge]) > store.ChangeGrace+clockMargin
	}
	if due := s.due[s.recipe]; due != nil && r.recipe == s.recipe {
		if !s.hasLateMaster && r.isShipped {
			due.notePart(r.taken)
		}
		r.isOverdue = due.isOverdue
	}
	for _, f := range o.findings {
		f.isRetaken = f.isRetaken || f.isRepaired && f.serial == r.serial
	}
	o.runs = append(o.runs, r)
	s.runs[r.serial] = append(s.runs[r.serial], r)
	s.unchecked = append(s.unchecked, r)
}

func (d *dueCheck) notePart(taken time.Time) {
	used := d.used
	if d.since.IsZero() {
		d.since = time.Now()
	} else {
		used += taken.Sub(d.since)
	}
	d.isOverdue = d.isOverdue || used > checkGrace+clockMargin
}

// noteDecision ends what earlier decisions on a run have said.
func (o *oracle) noteDecision(r *run) {
	r.isDecided = true
	o.dropFindings(func(f *finding) bool { return f.run == r && f.kind != called })
}

func (o *oracle) noteRepair(serial string) {
	for _, f := range o.findings {
		f.isRepaired = f.isRepaired || f.serial == serial
	}
	for _, r := range o.runs {
		r.isRepaired = r.isRepaired || r.serial == serial
	}
}

func (o *oracle) noteRelease(r *recipe, next revision) {
	r.replacedWhen[r.active] = time.Now()
	r.active = next
	for _, old := range o.runs {
		old.isOutdated = old.isOutdated && (old.recipe != r || old.judge != next)
	}
}

// noteOrder takes in a job order that was sent at a time.
func (s *station) noteOrder(next *recipe, sent time.Time, hasMasters bool) {
	if due := s.due[s.recipe]; due != nil && next != s.recipe {
		if !due.since.IsZero() {
			due.used += sent.Sub(due.since)
		}
		*due = dueCheck{used: due.used}
	}
	if s.due[next] == nil && hasMasters {
		s.due[next] = &dueCheck{}
	}
	s.recipe = next
}

// noteResume takes in what may be a good check or a waiver.
func (s *station) noteResume() {
	s.wrongMaster = nil
	s.deadNode = nil
	s.hasChangedNode = false
	s.unchecked = nil
	clear(s.due)
}

func (o *oracle) noteWrongMaster(master *run) {
	s := master.station
	o.wrongMasters = append(o.wrongMasters, master)
	if s.wrongMaster != nil {
		return
	}
	s.wrongMaster = master
	for _, r := range s.unchecked {
		r.suspectBy = master
	}
}

// noteFreed takes in that the suspects of a station were freed or held.
func (o *oracle) noteFreed(s *station) {
	for _, r := range o.runs {
		if r.station == s {
			r.suspectBy = nil
		}
	}
	s.unchecked = nil
}
