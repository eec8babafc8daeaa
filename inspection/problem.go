package inspection

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// ProblemCode identifies a kind of Problem, such as "LIGHT_CHANGED". A code that was released keeps its meaning and
// its parameters.
//
// Write a code as a literal in the call of Problemf, or as a constant of this type. The page's tests search for these
// two forms, and fail if a code has no sentence in one of the languages.
type ProblemCode string

// Problem is something that a person should be told: a warning, an objection of the gate, the reason of a verdict, or
// a refusal of the interlock. The page writes its own sentence from Code and Params, while the command line and the log
// show Text (ADR 0143). The zero value means that there is no problem.
type Problem struct {
	Code ProblemCode `json:"code"`
	// Params contains the names and numbers that a sentence needs, but no English words. The keys "station" and
	// "recipe" also tell the page where to show a warning.
	Params map[string]string `json:"params,omitempty"`
	// Text gives the reason and then the remedy, in English. It may name commands and recipe keys.
	Text string `json:"text,omitempty"`
}

// Problemf returns a Problem whose Text is formatted as by fmt.Sprintf.
func Problemf(code ProblemCode, format string, args ...any) Problem {
	return Problem{Code: code, Text: fmt.Sprintf(format, args...)}
}

// With returns a copy of p that has one more parameter. A time.Time is written as RFC 3339 in UTC, and any other value
// as by fmt.Sprint, so round a float first.
func (p Problem) With(key string, value any) Problem {
	if at, ok := value.(time.Time); ok {
		value = at.UTC().Format(time.RFC3339)
	}
	params := make(map[string]string, len(p.Params)+1)
	maps.Copy(params, p.Params)
	params[key] = fmt.Sprint(value)
	p.Params = params
	return p
}

// Prefixed returns a copy of p whose Text begins with prefix, such as "recipe lid: ".
func (p Problem) Prefixed(prefix string) Problem {
	p.Text = prefix + p.Text
	return p
}

// IsZero reports whether p stands for no problem.
func (p Problem) IsZero() bool {
	return p.Code == "" && p.Text == ""
}

// String returns p.Text.
func (p Problem) String() string {
	return p.Text
}

// ProblemTexts returns the Text of each problem, or nil if there are no problems.
func ProblemTexts(problems []Problem) (texts []string) {
	for _, p := range problems {
		texts = append(texts, p.Text)
	}
	return texts
}

// SortProblems sorts problems in place by their Text, and returns them without duplicates.
func SortProblems(problems []Problem) []Problem {
	slices.SortFunc(problems, func(a, b Problem) int { return cmp.Compare(a.Text, b.Text) })
	return slices.CompactFunc(problems, func(a, b Problem) bool { return a.Text == b.Text })
}

// AtStation returns a copy of p whose parameter "station" is line/station.
func (p Problem) AtStation(line, station string) Problem {
	return p.With("station", line+"/"+station)
}

// AtCamera returns a copy of p with the parameters "station" and "camera".
func (p Problem) AtCamera(name CameraName) Problem {
	return p.AtStation(name.Line, name.Station).With("camera", name.Camera)
}

// AtRecipes returns a copy of p that the page shows on each of the named products. The parameter "recipe" is the first
// name. If there are further names, "other_recipes" lists them, separated by commas. Without names, p is unchanged.
func (p Problem) AtRecipes(names []string) Problem {
	if len(names) > 0 {
		p = p.With("recipe", names[0])
	}
	if len(names) > 1 {
		p = p.With("other_recipes", strings.Join(names[1:], ","))
	}
	return p
}
