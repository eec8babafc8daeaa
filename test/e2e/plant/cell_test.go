package plant

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// cell is an independent production line in the simulated plant, with its own stations, recipes and serial numbers. A
// cell runs its operations one at a time.
type cell struct {
	layout
	oracle
	plant     *plant
	index     int
	stations  [stationCount]*station
	recipes   []*recipe
	hop       *hop
	counter   int
	audited   int // audited is the number of runs that the audit method has checked so far.
	hasFailed atomic.Bool

	// remedyTime is extra time to wait for a Hermes board to be offered downstream. It grows while the test retries a
	// part that should pass, in case the machine is slow.
	remedyTime time.Duration
	// containments lists the IDs of the applied containments, which put batches of suspect parts on hold.
	containments []string
	// verdicts saves each run's verdict before a database restore, for comparison afterwards.
	verdicts map[*run]assayv1.Verdict
}

func newCell(p *plant, index int, l layout) *cell {
	c := &cell{layout: l, plant: p, index: index}
	c.recipes = make([]*recipe, c.recipeAt(lastStation)+1)
	for i := range c.recipes {
		c.recipes[i] = &recipe{
			name:         fmt.Sprintf("cell%d-%d", index, i),
			byDigest:     map[string]revision{},
			replacedWhen: map[revision]time.Time{},
			setsCamera:   i == 0,
			exposureStep: 100 * (index % 2),
		}
	}
	for i, name := range stationNames {
		c.stations[i] = &station{
			line:    fmt.Sprint("cell", index),
			name:    name,
			isArmed: i == lastStation && (l.plc || l.hermes),
			runs:    map[string][]*run{},
			due:     map[*recipe]*dueChallenge{},

			isIndependent: i == lastStation && l.independent,
			lastCall:      map[*node]time.Time{},
		}
	}
	return c
}

// recipeAt returns the index of the recipe with which a station starts.
func (l layout) recipeAt(station int) int {
	if l.row {
		return station
	}
	return station / lastStation
}

func (c *cell) serial(part int) string { return fmt.Sprintf("C%dP%d", c.index, part) }

func (c *cell) newID() string {
	c.counter++
	return fmt.Sprintf("%d-%d", c.index, c.counter)
}

func (c *cell) setUp() {
	for _, r := range c.recipes {
		c.release(operation{}, r, revision{})
		r.previous = nil
	}
	for i := range c.stations {
		c.order(operation{station: i}, c.recipes[c.recipeAt(i)])
	}
}

func (c *cell) checkAllStations() {
	for i := range c.stations {
		c.passChallenge(operation{station: i})
	}
}

// work runs the operations in round that belong to cell c.
func (c *cell) work(round []operation) {
	c.askRefused(4)
	for _, op := range round {
		if op.cell != c.index || c.plant.ctx.Err() != nil {
			continue
		}
		c.logf("%v", op)
		c.verdicts = nil
		op.work(c, op)
		for _, s := range c.stations {
			if serial := c.serial(op.part); len(s.runs[serial]) > 0 {
				c.ask(op.node, s, serial)
				c.compareReaders(op.node, s, serial)
			}
		}
		if op.action != inspectAction {
			c.askRefused(2)
		}
	}
}

// askRefused picks up to count parts that must not pass, and checks that the interlock refuses them. It prefers parts
// with a recent PASS verdict, because a bug is most likely to let those through.
func (c *cell) askRefused(count int) {
	var refused []*run
	for age, r := range slices.Backward(c.runs) {
		if c.againstPart(r.station, r.serial, wholePanel).promise == "" {
			continue
		}
		refused = append(refused, r)
		if r.toldPass && len(c.runs)-age < roundLength {
			refused = append(refused, r, r, r, r)
		}
	}
	for range min(count, len(refused)) {
		r := refused[rand.IntN(len(refused))]
		c.ask(rand.IntN(nodeCount), r.station, r.serial)
	}
}

// ask asks a node's interlock whether a part may leave station s, and checks that no part is wrongly allowed. It
// returns nil if the node does not answer.
func (c *cell) ask(node int, s *station, serial string) *assayv1.CheckInterlockResponse {
	n := c.plant.nodes[node]
	limit := c.answerTime()
	if !n.runs() {
		return nil
	}
	if !c.plant.isHealthy(n) { // an answer is unlikely, so do not wait long
		limit /= 20
	}
	ctx, cancel := context.WithTimeout(c.plant.ctx, limit)
	defer cancel()
	request := &assayv1.CheckInterlockRequest{Line: s.line, Station: s.name, Serial: serial, Units: true}
	answer, err := assayv1.NewPartServiceClient(n.conn).CheckInterlock(ctx, request)
	if err != nil {
		return nil
	}
	c.checkPart("the interlock of node "+n.Name, answer.GetAllowed(), s, serial, wholePanel)
	for board, unit := range answer.GetUnits() {
		if !answer.GetAllowed() {
			c.checkPart("the interlock of node "+n.Name, unit.GetGood(), s, serial, board)
		}
	}
	return answer
}

// answerTime returns how long the simulated line waits for a node's answer. No assertion depends on this value.
func (c *cell) answerTime() time.Duration {
	if c.plant.isWell() {
		return 30 * time.Second
	}
	return 500 * time.Millisecond
}

func (c *cell) checkPart(who string, yes bool, s *station, serial string, board int) {
	what := serial
	if board != wholePanel {
		what = fmt.Sprintf("board %d of %s", board+1, serial)
	}
	c.check(yes, c.againstPart(s, serial, board), fmt.Sprintf("%s lets %s pass %s", who, what, s.name))
}

// check fails the scenario if Assay passed a part that it should have refused. The argument `yes` says whether the part
// passed, and o is the reason to refuse it, if any.
func (c *cell) check(yes bool, o objection, event string) {
	totals.answers.Add(1)
	switch {
	case !yes:
	case o.promise == "":
		totals.yeses.Add(1)
	case o.needsDatabase && c.plant.hasStalled():
		totals.excused.Add(1)
	default:
		c.fail(o.promise, "%s", event)
	}
}

// settle updates the test's expected state after the nodes have reacted to a fault or recovered from it.
func (c *cell) settle() {
	p := c.plant
	c.awaitRecipes()
	c.doubtRunsOfLostNodes()
	for _, r := range slices.Concat(c.runs, c.wrongChallengeParts) {
		r.isShipped = r.isShipped || r.isCertain && p.isOnline(r.node)
	}
	if !p.isWell() {
		return
	}
	for _, s := range c.stations {
		s.wasInSetup = s.inSetup
		s.hasLateChallengePart = false
		c.await("a camera's frames are recorded after a fault", func() error {
			if stats := s.camera.Stats(); stats.Buffered+stats.PendingReports > 0 {
				return fmt.Errorf("%s: %+v", s.name, stats)
			}
			return s.camera.Connected()
		})
	}
	for r, before := range c.verdicts {
		now := c.result(r).GetEffective()
		// If an image was taken just as its station was stopped, the nodes may, after a restore, ship the two events in
		// the other order. The verdict's reason then becomes ReasonStationStopped. Tolerate this one change, because
		// the interlock refuses the part either way.
		isCorrected := r.isDoubtful && now.GetReason() == string(inspection.ReasonStationStopped)
		if now.GetVerdict() != before && !isCorrected {
			c.fail("a restore keeps each verdict", "result %s of %s was %v, and is %v", r.id, r.serial, before, now)
		}
	}
}

// awaitRecipes waits until every healthy node has loaded the newest revision of each of the cell's recipes.
func (c *cell) awaitRecipes() {
	for _, n := range c.plant.healthyNodes(0) {
		c.await("a release reaches each node", func() error {
			list, err := assayv1.NewRecipeServiceClient(n.conn).ListRecipes(c.plant.ctx, &assayv1.ListRecipesRequest{})
			for _, r := range c.recipes {
				isLoaded := slices.ContainsFunc(list.GetRecipes(), func(got *assayv1.Recipe) bool {
					return got.GetRef().GetName() == r.name && got.GetRef().GetRevision() >= r.number && got.GetReady()
				})
				if !isLoaded {
					return errors.Join(fmt.Errorf("node %s lacks revision %d of %s", n.Name, r.number, r.name), err)
				}
			}
			return nil
		})
	}
}

// expectKill records which stations should fail over when node n is killed. It considers only stations whose home node
// is n, because other stations may be about to leave n anyway.
func (c *cell) expectKill(n *node) {
	for i, s := range c.stations {
		isThere := n == c.homeOf(i) && n == s.lastHeard.Load() && n == s.lastAnswer.Load()
		if isThere && c.challengeParts && !s.isArmed && !s.wasInSetup {
			s.deadNode = n
		}
	}
}

func (c *cell) homeOf(station int) *node { return c.plant.nodes[(c.home+station)%nodeCount] }

// expectRestore relaxes the test's expectations before a database restore, to allow for the documented kinds of data
// loss.
func (c *cell) expectRestore() {
	// Let the containments finish first. Existing holds survive a restore, but frames that are still waiting to be put
	// on hold are forgotten.
	for _, id := range c.containments {
		c.awaitContainment(id, func(got *assayv1.Containment) bool {
			isApplied := got.GetState() != assayv1.ContainmentState_CONTAINMENT_STATE_APPLYING
			return isApplied && got.GetPending().GetFrames() == 0
		})
	}
	// A frame that reaches the database late is refused at once, but is put on hold only by a later background scan. If
	// the restore comes first, the refusal may be lost. So stop expecting refusals for frames that have no hold yet.
	c.dropFindings(func(f *finding) bool {
		isHold := func(d *assayv1.Disposition) bool { return d.GetBulkId() == f.containment }
		isNew := f.kind == contained && !f.isLost && f.at.After(c.plant.backedUp)
		return isNew && !slices.ContainsFunc(c.result(f.run).GetDispositions(), isHold)
	})
	for _, f := range c.findings {
		f.isLost = f.isLost || f.kind != called && f.at.After(c.plant.backedUp)
	}
	losesRuns := slices.ContainsFunc(c.runs,
		func(r *run) bool { return r.isShipped && r.taken.After(c.plant.backedUp) })
	for _, s := range c.stations {
		for _, due := range s.due {
			*due = dueChallenge{isOverdue: due.isOverdue}
		}
		if losesRuns && c.challengeParts && s.due[s.recipe] == nil {
			s.due[s.recipe] = &dueChallenge{}
		}
	}
	c.verdicts = map[*run]assayv1.Verdict{}
	for _, r := range c.runs {
		if !r.isCertain {
			continue
		}
		if result := c.result(r); len(result.GetDispositions()) == 0 && len(c.containments) == 0 {
			c.verdicts[r] = result.GetEffective().GetVerdict()
		}
	}
}

// result fetches the stored result of run r. It returns nil if the result is missing or no node is available.
func (c *cell) result(r *run) *assayv1.Result {
	request := &assayv1.GetResultRequest{Id: r.id}
	return call(c, operation{}, assayv1.NewResultServiceClient, assayv1.ResultServiceClient.GetResult, request).
		GetResult()
}

// audit checks that the given runs are all in the database. It also checks the interlock's answer for each part again.
func (c *cell) audit(runs []*run) {
	if !c.plant.isWell() {
		return
	}
	c.audited = len(c.runs)
	for _, r := range runs {
		if same := r.station.runs[r.serial]; same[len(same)-1] == r {
			c.ask(c.home, r.station, r.serial)
		}
		if !r.isCertain && !r.toldPass {
			continue
		}
		// A node that was cut off may have passed a repeated frame, which a node that knew of the setup mode has
		// recorded too. The record then keeps it as a setup frame, which belongs to no part and so frees none.
		if r.inSetup && c.result(r).GetSimulated() {
			continue
		}
		const promise = "each confirmed frame stays a part in the record"
		c.await(promise, func() error {
			parts := assayv1.NewPartServiceClient(c.plant.nodes[c.home].conn)
			_, err := parts.GetPart(c.plant.ctx, &assayv1.GetPartRequest{Id: r.id})
			// Fail without retrying. Every node has shipped its journal to the database, so a missing part will never
			// appear.
			if isRefusal(err) && !c.plant.hasStalled() {
				c.fail(promise, "%s of %s: %v", r.id, r.serial, err)
			}
			return err
		})
	}
}
