package inspection

import (
	"cmp"
	"fmt"
	"strings"
)

// The limits of a Classifier's classes. The highest number fits a PLC's signed 16-bit integer.
const (
	MinSortClasses = 2
	MaxSortClasses = 20
	MaxClassNumber = 32767
)

// The defect classes that a Classifier reports, besides the names of its own failing classes.
const (
	// ClassUnsure is the answer if two classes are close, or if the image is unlike the examples of its class.
	ClassUnsure = "unsure"
	// ClassWrong is reported for a class that passes elsewhere, in a region that demands another class.
	ClassWrong = "wrong_class"
)

// UnsureAt is the score of the label "unsure" from which a taught classifier's answer is not clear.
const UnsureAt = 0.5

// The names of the values that a Classifier records for each region, whatever the verdict is.
const (
	ValueClass         = "class"          // the class's name, or ClassUnsure
	ValueClassNumber   = "class_number"   // absent if the answer is unsure, so that a PLC gets no valid value
	ValueDemandedClass = "demanded_class" // absent if the region demands no class
)

// WholeImage is the name of the region under which a recipe without tools records its Classifier's answer.
const WholeImage = "image"

// ClassifierRules contains a recipe's rules for a taught classifier, which gives each region exactly one class (ADR 0196).
type ClassifierRules struct {
	Classes    []SortClass
	FailUnsure bool // FailUnsure makes an unsure answer give FAIL instead of REVIEW.
}

// SortClass is one class of a Classifier.
type SortClass struct {
	Name string
	// Number identifies the class to the model and to a PLC, so that the name can change. It is at least 1.
	Number int
	Pass   bool // Pass says whether the class passes in a region that demands no particular class.
}

// SortAnswer is a taught classifier's answer for one region. The zero value means that there is no answer.
type SortAnswer struct {
	Number int  // Number is the SortClass.Number of the class with the highest score.
	Clear  bool // Clear is true if the image passed the model's tests for ClassUnsure.
	// Reason names the test that objects most strongly. It is empty if Clear is true.
	Reason UnsureReason
	// RunnersUp contains the numbers of the classes with the next highest scores, in descending order of score. Classes
	// that scored 0 are left out, so the last entries may be 0.
	RunnersUp [2]int
}

// UnsureReason says why a classifier's answer is unsure. The values are part of the API: never rename one.
type UnsureReason string

// UnsureUnlisted means that the model's answer is a class that the recipe does not list. The other reasons come from
// the model, and models.UnsureReasons lists them.
const UnsureUnlisted UnsureReason = "unlisted"

// ClassEvidence helps an operator to give a class to a region that a classifier has flagged.
type ClassEvidence struct {
	// Likeliest contains the numbers of up to three of the recipe's classes, in descending order of score.
	Likeliest []int        `json:"likeliest,omitempty"`
	Unsure    UnsureReason `json:"unsure,omitempty"` // Unsure is empty if the answer was clear.
}

// evidence returns the ClassEvidence of an answer.
func (s *ClassifierRules) evidence(answer SortAnswer) *ClassEvidence {
	e := &ClassEvidence{Unsure: answer.Reason}
	for _, number := range [...]int{answer.Number, answer.RunnersUp[0], answer.RunnersUp[1]} {
		if _, listed := s.ByNumber(number); listed {
			e.Likeliest = append(e.Likeliest, number)
		} else if number == answer.Number {
			e.Unsure = cmp.Or(e.Unsure, UnsureUnlisted)
		}
	}
	return e
}

// ValidClassName checks the name of a SortClass. The error wraps ErrInvalid.
func ValidClassName(name string) error {
	switch {
	case name == "" || name != strings.TrimSpace(name):
		return fmt.Errorf("%w: class name %q is empty, or has a space at one end", ErrInvalid, name)
	case strings.EqualFold(name, ClassUnsure), name == ClassWrong, name == "*", IsLimitClass(name), IsCodeFault(name):
		return fmt.Errorf("%w: class name %q is reserved", ErrInvalid, name)
	}
	return ValidName("class name", name)
}

// ByName returns the class with the given name, and false if there is none.
func (s *ClassifierRules) ByName(name string) (SortClass, bool) {
	for _, class := range s.Classes {
		if class.Name == name {
			return class, true
		}
	}
	return SortClass{}, false
}

// ByNumber returns the class with the given number, and false if there is none.
func (s *ClassifierRules) ByNumber(number int) (SortClass, bool) {
	for _, class := range s.Classes {
		if class.Number == number {
			return class, true
		}
	}
	return SortClass{}, false
}

// MayPass reports whether region g passes if it clearly shows the named class.
func (s *ClassifierRules) MayPass(g Region, name string) bool {
	class, known := s.ByName(name)
	if g.Demand != "" {
		return known && name == g.Demand
	}
	return class.Pass
}

// NumberNames implements Measurer.
func (s *ClassifierRules) NumberNames() []string { return []string{ValueClassNumber} }

// judge turns the model's answer for region g into values, and into a defect unless the region passes.
func (s *ClassifierRules) judge(g Region, answer SortAnswer) (result ToolResult) {
	if answer.Number == 0 {
		return result
	}
	class, listed := s.ByNumber(answer.Number)
	result.Values = []Value{
		{Name: ValueClass, Text: class.Name},
		{Name: ValueClassNumber, Number: new(float64(class.Number))},
	}
	defect := RegionDefect{Class: class.Name, Detail: "the class is " + class.Name}
	isUnsure := !listed || !answer.Clear
	if isUnsure {
		result.Values = []Value{{Name: ValueClass, Text: ClassUnsure}}
		defect = RegionDefect{Class: ClassUnsure, Review: !s.FailUnsure}
	}
	switch {
	case !listed:
		defect.Detail = fmt.Sprintf("the nearest class has number %d, which the recipe does not list", answer.Number)
	case isUnsure:
		defect.Detail = "the nearest class is " + class.Name + ", but the image does not clearly belong to it"
	case class.Pass:
		defect.Class = ClassWrong
	}
	if g.Demand != "" {
		result.Values = append(result.Values, Value{Name: ValueDemandedClass, Text: g.Demand})
		defect.Detail += ", and the region demands " + g.Demand
	}
	if isUnsure || !s.MayPass(g, class.Name) {
		result.Defects = []RegionDefect{defect}
		result.ClassEvidence = s.evidence(answer)
	}
	return result
}

// sortWholeImage judges a frame for a recipe that has a Classifier and no tools.
func (c *evaluation) sortWholeImage(o Observation) {
	if c.facts == nil || !c.geometryValid {
		return // The caller has already recorded why the image cannot be judged.
	}
	result := c.tool.Classifier.judge(Region{}, o.Sorted)
	if result.isEmpty() {
		c.refuse(ReasonModelOutput, "the model gave no class")
		return
	}
	c.callPlaces(result)
	g := RegionResult{Name: WholeImage, Box: c.regionBox(), Crop: c.regionBox(), Verdict: Pass, Values: result.Values}
	g.ClassEvidence = result.ClassEvidence
	for _, d := range c.called {
		g.Verdict = d.Verdict
		g.Score = d.Score
	}
	c.regions = []RegionResult{g}
}

// Class returns the class that a Classifier gave the region. An unsure answer has the name ClassUnsure and the number 0.
// The name is empty if no Classifier judged the region.
func (g RegionResult) Class() (name string, number int) {
	for _, v := range g.Values {
		switch {
		case v.Name == ValueClass:
			name = v.Text
		case v.Name == ValueClassNumber && v.Number != nil:
			number = int(*v.Number)
		}
	}
	return name, number
}
