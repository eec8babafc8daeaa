package plant

import (
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/internal/store"
)

// This file contains the test oracle, which predicts when Assay must refuse a part. It is an independent implementation
// of docs/explanation/interlock.md. Its inputs are what each image shows and what Assay answered. It makes no
// assumption about an unanswered call, which may or may not have taken effect.

const (
	challengeGrace = time.Second
	clockMargin    = 500 * time.Millisecond // allowed clock skew between the test and the nodes
	wholePanel     = -1                     // a board index that means both boards of a panel
)

type revision struct {
	isStrict bool
	view     int
	// edit varies the recipe's text slightly, because real edits rarely reproduce an earlier revision exactly.
	edit int
}

func (r revision) viewName() string { return fmt.Sprint("side", r.view) }

type recipe struct {
	name   string
	active revision
	// previous is the revision that a rollback should activate, or nil if a rollback should change nothing.
	previous     *revision
	number       int32 // number is the highest revision number that any node has reported.
	byDigest     map[string]revision
	replacedWhen map[revision]time.Time
	setsCamera   bool
	// exposureStep, in microseconds, makes the required exposure vary between recipe revisions. It grows by this much
	// with each revision that renames the camera view; see exposureOf.
	exposureStep int
}

// exposureOf returns the exposure time that a recipe revision requires, in microseconds, or 0 if the recipe sets none.
// Many revisions share an exposure time on purpose. If each had its own, an outdated image would always be refused for
// its exposure, which would hide bugs in comparing revisions.
func (r *recipe) exposureOf(rev revision) float64 {
	if !r.setsCamera {
		return 0
	}
	return float64(100 + r.exposureStep*rev.view)
}

// run records one inspection of a part, which consists of a single image.
type run struct {
	look
	station *station
	serial  string
	taken   time.Time
	id      string
	node    *node   // the node that answered, or nil
	recipe  *recipe // the recipe that judged the image, or nil if unknown
	judge   revision

	exposure float64 // exposure is the image's exposure time in microseconds, or 0 for the camera's own setting.

	toldPass   bool
	isCertain  bool // isCertain is true if a node has definitely recorded the run under this serial number.
	isShipped  bool // isShipped is true once the run is known to be in the shared database.
	inSetup    bool
	isOutdated bool
	isOverdue  bool
	// hasMoved is true if this run came after the station failed over from a dead node, but before the station was
	// challenged.
	hasMoved bool
	// mayHaveLostRetest is true while a node is lost that the station had called, if this run is from before the loss.
	mayHaveLostRetest bool
	// isDoubtful is true if a failed challenge may have stopped the station before this run, whether or not the
	// database knew of it yet.
	isDoubtful bool
	// stoppedBy is the failed run of a challenge part that had stopped the station before this run, or nil.
	stoppedBy *run
	// suspectBy is the later, misjudged run of a challenge part that makes this run suspect. It is nil if there is
	// none.
	suspectBy *run
	// withdrawal is the later setup-mode run that found a defect on this part, or nil. It cancels this run's PASS.
	withdrawal *run

	isDecided  bool
	isAccepted bool
	isCleared  [2]bool // isCleared records, for each board, whether an operator has dismissed the reported defect.
	isRepaired bool    // isRepaired is true if the part was repaired after this run.
}

// showsDefect reports whether Assay is expected to find a defect on the given board in this run. Defects that an
// operator has dismissed do not count.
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
	isLost      bool // isLost is true if a database restore may have erased this record.
	isRepaired  bool
	// isRetaken is true if, after its repair, the part was inspected in a way that may have verified the repair.
	isRetaken bool
}

// isUnresolved reports whether the finding f still applies in run r, and so keeps the board from passing.
func (f *finding) isUnresolved(r *run, board int) bool {
	isHold := (f.kind == held || f.kind == contained) && !f.isLost
	if f.serial != r.serial || f.isRetaken && !isHold || f.run != r && !f.run.isShipped {
		return false
	}
	if !isHold && f.run.station != r.station && (r.station.isIndependent || f.letsReturnThrough(r.station)) {
		return false
	}
	return f.kind != called || f.run.showsDefect(board)
}

// letsReturnThrough reports whether the part is repaired, and may have passed station s before it first came to the
// finding's station.
func (f *finding) letsReturnThrough(s *station) bool {
	first := f.run.taken
	for _, visit := range f.run.station.runs[f.serial] {
		if visit.isShipped && visit.taken.Before(first) {
			first = visit.taken
		}
	}
	return f.isRepaired && slices.ContainsFunc(s.runs[f.serial], func(r *run) bool {
		return r.taken.Before(first.Add(clockMargin)) && !r.showsDefect(wholePanel)
	})
}

// mayVerify reports whether run r may verify the repair of the finding. If a restore has lost the finding, any run does.
func (f *finding) mayVerify(r *run) bool {
	mayShareRecipe := r.recipe == nil || f.run.recipe == nil || r.recipe == f.run.recipe
	return f.isRepaired && f.serial == r.serial && (f.isLost || r.station == f.run.station || mayShareRecipe)
}

// dueChallenge predicts when a station must stop because a challenge is overdue. It tracks a lower bound on how long
// the station has kept producing since the challenge became due.
type dueChallenge struct {
	used time.Duration
	// since is when the station last started producing with the recipe that needs a challenge. It is zero while the
	// station runs another recipe.
	since     time.Time
	isOverdue bool
}

type oracle struct {
	// runs lists the runs of production parts. Challenge parts are not included.
	runs                []*run
	wrongChallengeParts []*run
	findings            []*finding
}

// objection is a reason why a part must not pass. The zero value means no objection.
type objection struct {
	promise string
	// needsDatabase is true if a node needs the database in order to raise this objection. The test stops expecting
	// such objections after an unplanned loss of the database.
	needsDatabase bool
}

// againstImage returns a reason to refuse the board, if any, considering only this image and not the part's history.
func (r *run) againstImage(board int) objection {
	switch {
	case r.showsDefect(board):
		return objection{promise: "a defect does not pass"}
	case r.otherPart != nil:
		return objection{promise: "no part passes on another part's image"}
	case r.hasNeighbour && !r.isAccepted:
		return objection{promise: "no part passes on its neighbour's image"}
	case r.isCrowded && board != 0 && !r.isAccepted:
		return objection{promise: "objects that were not checked do not pass"}
	case r.recipe != nil && r.exposure != r.recipe.exposureOf(r.judge) && !r.isAccepted:
		return objection{promise: "no part passes with another product's exposure"}
	case r.isUnreadable && !r.isDecided:
		return objection{promise: "an unread code does not pass"}
	}
	return objection{}
}

// againstRun returns a reason, if any, why the board must not pass in run r. Set forCamera to check the verdict sent to
// the camera, which is not required to reflect facts lost in a database restore.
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
	case r.mayHaveLostRetest:
		return objection{promise: "a run from before a called node was lost is in doubt"}
	case r.isOverdue:
		return objection{"nothing passes while a check is overdue", true}
	case r.withdrawal != nil:
		return objection{"a defect in setup mode withdraws a yes", true}
	}
	for _, f := range o.findings {
		if f.isUnresolved(r, board) && !(forCamera && f.isLost) {
			return objection{string(f.kind) + " stops its part", f.run != r}
		}
	}
	for _, old := range o.runs {
		if old.makesSuspect(r, forCamera) {
			return objection{"a suspect part is refused", true}
		}
	}
	return objection{}
}

// makesSuspect reports whether run r makes the part of run `asked` suspect.
func (r *run) makesSuspect(asked *run, forCamera bool) bool {
	switch {
	case r.serial != asked.serial || r.suspectBy == nil || !r.suspectBy.isShipped:
		return false
	case r.station != asked.station:
		// Cameras are answered from each node's cache of the suspect ranges, which follows the database with a delay.
		isKnown := !forCamera || time.Since(r.suspectBy.taken) > store.ChangeGrace+clockMargin
		return r.isShipped && r.toldPass && isKnown && !asked.station.isIndependent
	}
	return r == asked || r.isShipped && r.toldPass
}

// againstCamera returns the reason why it would be wrong for the camera to receive PASS for r. The result is empty if
// PASS is allowed.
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

// againstPart returns why the interlock must refuse a part, or no objection if the part may pass. The test does not
// know whether Assay recorded the most recent runs. So it works backwards to one that was certainly recorded, and
// objects only if they all forbid the part to pass.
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

// noteRun tells the oracle that a production part was inspected.
func (o *oracle) noteRun(r *run) {
	s := r.station
	r.stoppedBy = s.wrongChallengePart
	r.isDoubtful = s.hasChangedNode || s.hasLateChallengePart || r.stoppedBy != nil
	if r.recipe != nil && r.judge != r.recipe.active {
		r.isOutdated = r.taken.Sub(r.recipe.replacedWhen[r.judge]) > store.ChangeGrace+clockMargin
	}
	if due := s.due[s.recipe]; due != nil && r.recipe == s.recipe {
		if !s.hasLateChallengePart && r.isShipped {
			due.notePart(r.taken)
		}
		r.isOverdue = due.isOverdue
	}
	for _, f := range o.findings {
		f.isRetaken = f.isRetaken || f.mayVerify(r)
	}
	o.runs = append(o.runs, r)
	s.runs[r.serial] = append(s.runs[r.serial], r)
	s.unchecked = append(s.unchecked, r)
}

func (d *dueChallenge) notePart(taken time.Time) {
	used := d.used
	if d.since.IsZero() {
		d.since = time.Now()
	} else {
		used += taken.Sub(d.since)
	}
	d.isOverdue = d.isOverdue || used > challengeGrace+clockMargin
}

// noteDecision tells the oracle that an operator has decided on run r. The disposition replaces all earlier
// dispositions and holds on r.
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

// noteOrder tells the oracle that a job order has set the station's recipe to `next`. The argument `sent` is when the
// order was sent.
func (s *station) noteOrder(next *recipe, sent time.Time, hasChallengeParts bool) {
	if due := s.due[s.recipe]; due != nil && next != s.recipe {
		if !due.since.IsZero() {
			due.used += sent.Sub(due.since)
		}
		*due = dueChallenge{used: due.used}
	}
	if s.due[next] == nil && hasChallengeParts {
		s.due[next] = &dueChallenge{}
	}
	s.recipe = next
}

// noteResume clears the test's expectation that the station is stopped. Call it whenever the station may have passed a
// challenge or been resumed by an engineer.
func (s *station) noteResume() {
	s.wrongChallengePart = nil
	s.deadNode = nil
	s.hasChangedNode = false
	s.unchecked = nil
	clear(s.due)
}

func (o *oracle) noteWrongChallengePart(challengePart *run) {
	s := challengePart.station
	o.wrongChallengeParts = append(o.wrongChallengeParts, challengePart)
	if s.wrongChallengePart != nil {
		return
	}
	s.wrongChallengePart = challengePart
	for _, r := range s.unchecked {
		r.suspectBy = challengePart
	}
}

// noteFreed tells the oracle that the parts that became suspect when s failed a challenge are no longer so. An engineer
// has freed them or put them on hold.
func (o *oracle) noteFreed(s *station) {
	for _, r := range o.runs {
		if r.station == s {
			r.suspectBy = nil
		}
	}
	s.unchecked = nil
}
