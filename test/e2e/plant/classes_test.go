package plant

import (
	"fmt"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// In a cell with layout.sorts, a classifier gives each board one of these classes, by the board's mean grey level.
const (
	classFlawless = 1
	classFaint    = 2
	classDistinct = 3
)

// sorterLevels has the mean grey level of each class. A flaw covers a quarter of its board.
var sorterLevels = [3]float32{boardGrey, boardGrey + float32(faint)/4, boardGrey + float32(distinct)/4}

// sorterTool returns the settings of the classifier, which stops the same boards as the detector of the other cells.
func sorterTool(r revision) string {
	return fmt.Sprintf("{model: sorter, sort: [{name: flawless, number: %d, pass: true}, "+
		"{name: faint, number: %d, pass: %t}, {name: distinct-%d, number: %d}]}",
		classFlawless, classFaint, !r.isStrict, r.edit, classDistinct)
}

// giveClass gives a class to the board of the first call on the part's latest run. It leaves the kind of the decision
// to the node. A class that passes must clear that board alone, and a class that fails must clear nothing.
func (c *cell) giveClass(op operation) {
	r := c.latestRun(op.part)
	if r == nil {
		return
	}
	// The oracle cannot take back an earlier decision, so only an undecided run gets the class that fails.
	number := int32(classFlawless)
	if !r.isDecided && op.part%2 == 0 {
		number = classDistinct
	}
	decided := c.decideResult(op, r.id, &assayv1.NewDisposition{DefectId: 1, ClassNumber: number})
	if decided == nil {
		return
	}
	first := decided.GetResult().GetJudgements()[0].GetDefects()[0]
	if !c.sorts || first.GetTool() != "surface" {
		c.fail("a class clears no other defect", "%s got a class for its defect %s", r.serial, first.GetClass())
	}
	c.noteDecision(r)
	if number == classFlawless {
		r.isCleared = [2]bool{first.GetUnit() == "1", first.GetUnit() == "2"}
	}
}
