package plant

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/assay-vision/assay/test/testbed"
)

const (
	nodeCount = testbed.NodeCount
	// stationCount is the number of stations in each cell (production line). Two work in parallel, and the third is
	// downstream, unless the cell's layout puts all three in a row.
	stationCount = 3
	// roundLength is how much work each production line does between two faults, measured in runs.
	roundLength = 16
	// partsInProcess is how many of a production line's newest parts an operation can choose from.
	partsInProcess = 3
	// remedyCount is how many defective parts each production line repairs and inspects again after an outage.
	remedyCount = 2
	noNode      = -1
)

// action is a kind of step in a scenario. Exactly one function is set: `work` for a step on a production line, or
// `fault` for a step that affects the cluster.
type action struct {
	text   string // text describes the action in logs. operation.String fills in placeholders such as {part}.
	weight int
	slow   int // slow is the extra time that the action takes, as a multiple of the time for one run.
	work   func(*cell, operation)
	fault  func(*plant, *node)
}

var (
	inspectAction = &action{text: "{station} inspects {part}: {look}", work: (*cell).inspect}
	remedyAction  = &action{text: "{part} gets the documented remedy, and must pass {station}", work: (*cell).remedy}
	reworkAction  = &action{
		text: "a new part fails at {station} on two trips, and must pass the row after each repair",
		work: (*cell).rework,
	}
	mendAction     = &action{text: "all faults are mended", fault: (*plant).mend}
	backUpAction   = &action{text: "the database is backed up", fault: (*plant).backUp}
	restoreAction  = &action{text: "all faults are mended, and the last backup is restored", fault: (*plant).restore}
	failOverAction = &action{text: "a replica that lags since the last backup takes over", fault: (*plant).failOver}
	idleAction     = &action{text: "some seconds pass", fault: (*plant).idle}
	settleAction   = &action{text: "the nodes get time to notice", fault: (*plant).settle}
	auditAction    = &action{text: "each new part is looked up in the record", fault: (*plant).audit}
)

// features lists what simulated users and the MES can do, with one group of actions for each feature of Assay. Add a
// group for any new feature that can affect whether a part passes.
var features = [][]*action{
	decisionActions,
	containmentActions,
	releaseActions,
	setupActions,
	orderActions,
	checkActions,
	rowActions,
}

// mainFeatures[i] lists the features that simulated production line i exercises. Together, the lines cover every
// feature in every scenario.
var mainFeatures = append(slices.Collect(slices.Chunk(features, 1)),
	[][]*action{orderActions, checkActions},
	[][]*action{releaseActions, setupActions},
)

var decisionActions = []*action{
	{text: "an operator accepts the last image of {part}", weight: 3, work: (*cell).accept},
	{text: "an operator rejects the last image of {part}", weight: 2, work: (*cell).reject},
	{text: "an operator holds the last image of {part}", weight: 2, work: (*cell).hold},
	{text: "an operator clears the first call on the last image of {part}", weight: 3, work: (*cell).clearCall},
	{
		text:   "an operator gives a class to the first call on the last image of {part}",
		weight: 3,
		work:   (*cell).giveClass,
	},
	{text: "a repair of {part} is recorded", weight: 4, work: (*cell).repair},
}

var containmentActions = []*action{
	{text: "the last parts of {station} are contained", weight: 5, slow: 3, work: (*cell).containAll},
	{
		text:   "the recipe of {station} is replayed for a containment",
		weight: 2,
		slow:   roundLength,
		work:   (*cell).containAffected,
	},
	{text: "the last containment is undone", weight: 1, work: (*cell).undoContainment},
}

var releaseActions = []*action{
	{
		text:   "the recipe of {station} is released with its other threshold, and then a stale draft",
		weight: 4,
		slow:   1,
		work:   withStaleDraft((*cell).changeLimit),
	},
	{text: "the recipe of {station} is released with a renamed view", weight: 2, slow: 1, work: (*cell).renameView},
	{
		text:   "the recipe of {station} is rolled back, and then a stale draft is released",
		weight: 3,
		slow:   1,
		work:   withStaleDraft((*cell).rollBack),
	},
}

var setupActions = []*action{
	{text: "{station} goes into setup mode", weight: 4, work: (*cell).enterSetup},
	{text: "{station} goes live", weight: 6, work: (*cell).goLive},
}

var orderActions = []*action{
	{text: "{station} gets a new lot", weight: 2, slow: 1, work: (*cell).changeLot},
	{text: "{station} changes over to its next recipe", weight: 7, slow: 1, work: (*cell).changeRecipe},
}

var checkActions = []*action{
	{text: "{station} has a good check", weight: 3, slow: 1, work: (*cell).passChallenge},
	{text: "{station} misses the defect of its bad master", weight: 3, work: (*cell).failChallenge},
	{text: "the check of {station} is waived", weight: 2, work: (*cell).waive},
	{text: "the suspects of {station} are freed", weight: 1, work: (*cell).free},
}

var rowActions = []*action{
	{text: "{part} goes along the row, and shows a defect at {station}", weight: 3, slow: 4, work: (*cell).failInRow},
	{text: "{part} is repaired, and goes along the row up to {station}", weight: 3, slow: 2, work: (*cell).returnInRow},
}

// mainFaults are injected in every scenario, one per outage. An outage may also get a second, random fault, and the
// weights apply only to that choice.
var mainFaults = []*action{
	{text: "{node} is killed", weight: 2, fault: (*plant).kill},
	{text: "{node} is cut off from the database", weight: 1, fault: (*plant).cutOff},
	{text: "{node} is cut off from the database, and all nodes from each other", weight: 1, fault: (*plant).isolate},
}

// localFaults affect only one node. The other nodes can still reach the database and each other.
var localFaults = []*action{
	{text: "{node} is shut down", weight: 1, fault: (*plant).shutDown},
	{text: "{node} freezes", weight: 1, fault: (*plant).freeze},
	{text: "the disk of {node} is full", weight: 1, fault: (*plant).fillDisk},
}

var faults = slices.Concat(mainFaults, localFaults, []*action{
	{text: "the database is killed", weight: 1, fault: (*plant).killDatabase},
})

// repetition says how often a command is given.
type repetition string

const (
	once       repetition = ""
	twice      repetition = ", twice"
	atTwoNodes repetition = ", at two nodes at once"
)

// operation is one step of a scenario. It has no preconditions: if it makes no sense in the current state, it does
// nothing. Any step can therefore be removed from a scenario.
type operation struct {
	*action
	cell int
	// node is the index of the node that suffers the fault. For a command, it is the preferred node to call.
	node    int
	station int
	part    int
	look    look
	repeat  repetition
}

func (op operation) String() string {
	text := strings.NewReplacer("{node}", "node "+testbed.NodeName(op.node), "{station}", stationNames[op.station], "{part}",
		fmt.Sprint("part ", op.part), "{look}", op.look.String()).
		Replace(op.text)
	if op.fault != nil {
		return strings.ToUpper(text)
	}
	return "  " + text + string(op.repeat)
}

// layout describes the equipment of a cell, which is one simulated production line.
type layout struct {
	// home is the index of the node that serves the first station. Each further station uses the next node.
	home           int
	codes          bool
	locator        bool
	objects        bool // objects is true if a finder hands loose boards to the model.
	sorts          bool // sorts is true if a classifier judges the boards instead of a detector.
	challengeParts bool
	plc            bool // plc is true if a PLC controls the cell's last station.
	hermes         bool
	// row is true if the three stations stand in a row, each with a recipe of its own.
	row bool
	// independent is true if the last station answers only for itself.
	independent bool
}

type scenario struct {
	cells      []layout
	operations []operation
}

// drawScenario generates a random scenario from a seed. Each cell (production line) uses only some of Assay's features.
// With all features at once, most parts would be refused for several reasons, so a bug in one check would stay hidden.
// See Groce et al., "Swarm testing", 2012.
func drawScenario(seed uint64) (s scenario) {
	random := rand.New(rand.NewPCG(seed, 0))
	var sources []*cellSource
	shift := random.IntN(len(mainFeatures))
	for i := range mainFeatures {
		sources = append(sources, newCellSource(random, i, shift))
		s.cells = append(s.cells, sources[i].layout)
	}
	victim := noNode
	addRound := func() {
		for _, source := range sources {
			s.operations = append(s.operations, source.drawRound(victim)...)
		}
	}
	addRound()
	for _, outage := range drawOutages(random) {
		for _, fault := range outage {
			s.operations = append(s.operations, fault)
			if random.IntN(4) > 0 {
				s.operations = append(s.operations, operation{action: settleAction})
			}
			if random.IntN(8) == 0 {
				s.operations = append(s.operations, operation{action: backUpAction})
			}
			victim = fault.node
			addRound()
		}
		s.operations = append(s.operations, operation{action: auditAction})
		for _, source := range sources {
			s.operations = append(s.operations, source.drawRemedies()...)
		}
	}
	return s
}

// drawOutages generates one random outage for each entry of mainFaults. Most outages also include a second fault, often
// on the same node. Every outage ends with a recovery step.
func drawOutages(random *rand.Rand) (outages [][]operation) {
	for _, i := range random.Perm(len(mainFaults)) {
		victim := random.IntN(nodeCount)
		outage := []operation{{action: mainFaults[i], node: victim}}
		if random.IntN(2) == 0 {
			outage = append(outage, operation{action: idleAction, node: victim})
		}
		if second := drawAction(random, faults); second != mainFaults[i] && random.IntN(4) > 0 {
			node := pick(random, victim, victim, random.IntN(nodeCount))
			place := pick(random, 0, len(outage))
			// A fault that affects several nodes would mask the main fault if it came first, so inject it last.
			if !slices.Contains(localFaults, second) {
				place = len(outage)
			}
			// If `second` is inserted before the main fault, aim it at another node. Otherwise the victim could already
			// be down when the main fault strikes.
			if place == 0 {
				node = (victim + 1) % nodeCount
			}
			outage = slices.Insert(outage, place, operation{action: second, node: node})
		}
		end := pick(random, mendAction, mendAction, mendAction, restoreAction, failOverAction)
		outages = append(outages, append(outage, operation{action: end, node: victim}))
	}
	return outages
}

// cellSource generates the random operations for one cell (production line).
type cellSource struct {
	layout
	random  *rand.Rand
	cell    int
	actions []*action
	parts   [][2]flaw   // the actual flaws on each part's two boards
	flawed  []operation // flawed lists the runs of defective parts that have not yet been picked for repair.
	station int
}

// newCellSource returns the generator of random operations for one production line (cell). Each line gets different
// equipment, such as a PLC or a code reader, so that every scenario covers each kind.
func newCellSource(random *rand.Rand, cell, shift int) *cellSource {
	s := &cellSource{random: random, cell: cell, parts: make([][2]flaw, 1)}
	equipment := (cell + shift) % len(mainFeatures)
	s.home = cell % nodeCount
	s.codes = equipment%3 == 0
	s.locator = equipment == 1
	s.objects = equipment == 4 || equipment == 5
	s.plc = equipment%4 == 0
	s.hermes = equipment%4 == 2
	s.actions = slices.Concat(mainFeatures[cell]...)
	s.sorts = slices.Contains(s.actions, decisionActions[0]) || equipment == 5
	// If the scenario switches jobs, also enable challenges. A job switch makes a challenge due, which affects the
	// station even if the scenario never runs one.
	s.challengeParts = slices.Contains(s.actions, orderActions[0])
	for _, feature := range features {
		if !slices.Contains(s.actions, feature[0]) && random.IntN(5) == 0 {
			s.actions = append(s.actions, feature...)
		}
	}
	s.challengeParts = s.challengeParts || slices.Contains(s.actions, checkActions[0])
	s.row = slices.Contains(s.actions, rowActions[0])
	s.independent = !s.row && equipment%4 == 3
	random.Shuffle(len(s.actions), func(i, j int) { s.actions[i], s.actions[j] = s.actions[j], s.actions[i] })
	s.actions = s.actions[len(s.actions)/4:]
	return s
}

// drawRound generates one production line's operations between two faults. It favours the station on victim, the node
// that had the latest fault. Rounds are of similar length, because the next fault waits for the slowest line.
func (s *cellSource) drawRound(victim int) (round []operation) {
	stations := []int{0, 0, 0, 1, 2}
	if victim != noNode {
		struck := (victim + nodeCount - s.home) % nodeCount
		stations = append(stations, slices.Repeat([]int{struck}, len(stations))...)
		s.station = pick(s.random, s.station, struck, struck)
	}
	for left := roundLength; left > 0; left-- {
		if s.random.IntN(5) == 0 { // Change station only occasionally, as a real operator would.
			s.station = pick(s.random, stations...)
		}
		op := s.draw()
		round = append(round, op)
		left -= op.slow
		if op.station == lastStation && (s.plc || s.hermes) {
			left -= 2
		}
	}
	return round
}

// drawRemedies generates random operations that repair and reinspect defective parts. It favours the station that found
// the defect, which is the hardest case: that station has the most reasons to refuse the part.
func (s *cellSource) drawRemedies() (remedies []operation) {
	for range min(remedyCount, len(s.flawed)) {
		i := s.random.IntN(len(s.flawed))
		seen := s.flawed[i]
		s.flawed = slices.Delete(s.flawed, i, i+1)
		station := pick(s.random, seen.station, seen.station, seen.station, s.random.IntN(stationCount))
		remedies = append(remedies, operation{action: remedyAction, cell: s.cell, station: station, part: seen.part})
	}
	if s.row {
		remedies = append(
			remedies,
			operation{action: reworkAction, cell: s.cell, station: 1 + s.random.IntN(lastStation)},
		)
	}
	return remedies
}

func (s *cellSource) draw() operation {
	random := s.random
	op := operation{
		action:  inspectAction,
		cell:    s.cell,
		node:    random.IntN(nodeCount),
		station: s.station,
		part:    s.drawPart(),
	}
	if random.IntN(5) < 2 {
		op.action = drawAction(random, s.actions)
		op.repeat = pick(random, once, once, twice, atTwoNodes)
		return op
	}
	if random.IntN(2) == 0 {
		op.part = len(s.parts)
		s.parts = append(s.parts, s.drawFlaws())
	} else if random.IntN(2) == 0 {
		// Change an existing part's flaws. This simulates rework, new damage, or lighting that hides a defect.
		s.parts[op.part] = s.drawFlaws()
	}
	op.look.flaws = s.parts[op.part]
	if op.look.flaws != [2]flaw{} {
		s.flawed = append(s.flawed, op)
	}
	// For a third of the images, make the camera keep its previous exposure.
	op.look.isLagging = op.node == op.part%nodeCount
	// Send a quarter of the images in unary calls, except at the last station, which may be armed.
	if op.station != lastStation && (op.node+op.part)%4 == op.cell%4 {
		op.look.calledNode = new(op.node)
	}
	op.look.hasNeighbour = s.locator && random.IntN(5) == 0
	op.look.isCrowded = s.objects && op.look.flaws[1] == flawless && op.node == (op.part+1)%nodeCount
	op.look.isUnreadable = s.codes && random.IntN(10) == 0
	if other := s.drawPart(); s.codes && !op.look.isUnreadable && other != op.part && random.IntN(3) == 0 {
		op.look.otherPart = &other
	}
	return op
}

func (s *cellSource) drawPart() int { return max(0, len(s.parts)-1-s.random.IntN(partsInProcess)) }

func (s *cellSource) drawFlaws() [2]flaw {
	if s.random.IntN(2) == 0 {
		return [2]flaw{}
	}
	return [2]flaw{pick(s.random, flawless, faint, distinct), pick(s.random, flawless, flawless, faint, distinct)}
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func drawAction(random *rand.Rand, actions []*action) *action {
	var weighted []*action
	for _, a := range actions {
		weighted = append(weighted, slices.Repeat([]*action{a}, a.weight)...)
	}
	return pick(random, weighted...)
}
