package chaos

import (
	"fmt"
	"strings"
	"time"
)

const (
	// maxTimeToPass is the longest that a good part may have to wait before the interlock allows it.
	maxTimeToPass = 10 * time.Second
	maxNotes      = 8
	clockFormat   = "15:04:05.000"
	rowFormat     = "%-20v %6v %4v %9v %5v %9v %9v %11v %7v %10v %9v %10v %7v %7v %7v  %v"
)

// Row is the result of a scenario. benchmarks/README.md explains the columns.
type Row struct {
	Scenario string `json:"Scenario"`
	// Control marks a negative control: a scenario that disables a safety rule on purpose, to prove that the test
	// notices. It succeeds only if a defective part is seen to pass.
	Control bool `json:"Control"`

	Frames       int `json:"Frames"`
	Lost         int `json:"Lost"`
	LostWithDisk int `json:"LostWithDisk"`
	Twice        int `json:"Twice"`
	Questions    int `json:"Questions"`
	FalseYes     int `json:"FalseYes"`
	Missed       int `json:"Missed"`
	Fallbacks    int `json:"Fallbacks"`
	Remeasured   int `json:"Remeasured"`
	Repairs      int `json:"Repairs"`
	// Timed is the number of good parts for which the test measured how long the interlock took to let them pass.
	Timed int `json:"Timed"`
	// RecipeChanges counts the recipe changes that a node acknowledged.
	RecipeChanges int `json:"RecipeChanges"`
	// BeltGood and BeltPassed count parts on the simulated conveyor belt. BeltGood counts the good parts that reached
	// the ejector. BeltPassed counts the parts that were not ejected.
	BeltGood     int           `json:"BeltGood"`
	BeltPassed   int           `json:"BeltPassed"`
	SlowestYes   time.Duration `json:"SlowestYes"`
	SlowestOther time.Duration `json:"SlowestOther"`

	// Remark is optional text with a measurement that is specific to the scenario.
	Remark string `json:"Remark"`
	// Error says why the scenario was aborted. It is empty if the scenario ran to its end.
	Error string `json:"Error"`
	// Notes describes the first maxNotes problems that were found.
	Notes []string `json:"Notes"`
}

func (r *Row) notef(format string, args ...any) {
	if len(r.Notes) < maxNotes {
		r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
	}
}

// Failure returns the reason why the scenario failed, or "" if it passed.
func (r Row) Failure() string {
	switch {
	case r.Error != "":
		return r.Error
	case r.Control && r.FalseYes == 0:
		return "no false yes was found without this part of the rule"
	case r.Control:
		return ""
	case r.FalseYes > 0:
		return "a defective part passed"
	case r.Lost+r.Twice > 0:
		return "frames or recipe revisions were lost or recorded twice"
	case r.Missed > 0:
		return "the MES missed changes"
	case r.SlowestYes > maxTimeToPass || r.Timed == 0:
		return fmt.Sprintf("good parts got no yes within %v", maxTimeToPass)
	}
	return ""
}

// Header returns the column headings of the results table.
func Header() string {
	return fmt.Sprintf(rowFormat, "scenario", "frames", "lost", "with disk", "twice", "questions", "false yes",
		"slowest yes", "others", "MES missed", "fallbacks", "remeasured", "repairs", "belt", "recipes", "result")
}

// String formats r as a line of the results table. If the scenario failed, its notes follow on further lines.
func (r Row) String() string {
	result := "ok"
	if r.Remark != "" {
		result += ": " + r.Remark
	}
	if failure := r.Failure(); failure != "" {
		result = strings.Join(append([]string{"FAILED: " + failure}, r.Notes...), "\n    ")
	}
	// Negative controls and aborted scenarios skip the final check of the database, so most columns have no value.
	if r.Control || r.Error != "" {
		return fmt.Sprintf(rowFormat, r.Scenario, r.Frames, "-", "-", "-", r.Questions, r.FalseYes, "-", "-", "-", "-",
			"-", "-", "-", "-", result)
	}
	seconds := func(d time.Duration) string {
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return fmt.Sprintf(rowFormat, r.Scenario, r.Frames, r.Lost, r.LostWithDisk, r.Twice, r.Questions, r.FalseYes,
		seconds(r.SlowestYes), seconds(r.SlowestOther), r.Missed, r.Fallbacks, r.Remeasured, r.Repairs,
		fmt.Sprint(r.BeltPassed, "/", r.BeltGood), r.RecipeChanges, result)
}
