package recipe

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// ErrLayout means that a valid recipe is written in a way that SetThresholds cannot edit.
var ErrLayout = errors.New("the recipe's layout cannot be edited automatically")

// SetThresholds returns a recipe's YAML with new thresholds for one class. The class is a key from inspection.ClassKey.
// The text is patched directly, because encoding the YAML again would lose blank lines and alignment. Any error wraps
// inspection.ErrInvalid or ErrLayout.
func SetThresholds(text []byte, class string, to inspection.Thresholds) ([]byte, error) {
	want := read("the recipe", text)
	if len(want.errs) > 0 {
		return nil, want.errs
	}
	if err := checkThresholds(&want.recipe, class, to); err != nil {
		return nil, err
	}
	body, _ := inspection.DecodeText(text)
	tool, class := want.recipe.SplitClassKey(class)
	e := editor{text: string(body), tool: tool, class: class, newline: "\n"}
	if strings.Contains(e.text, "\r\n") {
		e.newline = "\r\n"
	}
	e.set("review_at", to.ReviewAt, "reject_at")
	if to.RejectAt == inspection.NeverReject {
		e.remove("reject_at")
	} else {
		e.set("reject_at", to.RejectAt, "review_at")
	}
	edited := []byte(e.text)

	// Verify the edit: the new text must parse to the same recipe, except for the two thresholds.
	rules := want.recipe.Tool(tool).Classes
	rule := rules[class]
	rule.ReviewAt = to.ReviewAt
	rule.RejectAt = to.RejectAt
	rules[class] = rule
	got := read("the recipe", edited)
	if len(got.errs) > 0 || got.folder != want.folder || !reflect.DeepEqual(got.recipe, want.recipe) {
		return nil, ErrLayout
	}
	return edited, nil
}

func checkThresholds(r *inspection.Recipe, class string, to inspection.Thresholds) error {
	switch rule, ok := r.RuleByKey(class); {
	case !ok || rule.Ignore:
		return fmt.Errorf("%w: class %.80q has no thresholds: name a key of classes that is not ignored",
			inspection.ErrInvalid, class)
	case !(to.ReviewAt >= r.ReportAt && to.ReviewAt <= 1):
		return fmt.Errorf("%w: review_at is %g: give %g (report_at) to 1",
			inspection.ErrInvalid, to.ReviewAt, r.ReportAt)
	case to.RejectAt != inspection.NeverReject && !(to.RejectAt >= to.ReviewAt && to.RejectAt <= 1):
		return fmt.Errorf("%w: reject_at is %g: give %g (review_at) to 1, or 2 for never",
			inspection.ErrInvalid, to.RejectAt, to.ReviewAt)
	case to.ReviewAt == rule.ReviewAt && to.RejectAt == rule.RejectAt:
		return fmt.Errorf("%w: class %s has these thresholds already: change one", inspection.ErrInvalid, class)
	}
	return nil
}

// editor edits the thresholds of one class in YAML text. An edit whose key is not found does nothing.
type editor struct{ text, tool, class, newline string }

// entry is the position of one "key: number" pair in the YAML text, as byte offsets.
type entry struct {
	line, key, value, end, lineEnd int
	flow                           bool // the entry is in a flow mapping, { ... }
}

func (e *editor) find(name string) (at entry, ok bool) {
	_, class := child(classesOf((&reader{}).document([]byte(e.text)), e.tool), e.class)
	key, value := child(class, name)
	if key == nil {
		return at, false
	}
	at = entry{
		key:   e.offset(key),
		value: e.offset(value),
		flow:  class.Style&yaml.FlowStyle != 0,
	}
	if !strings.HasPrefix(e.text[at.value:], value.Value) {
		return at, false
	}
	at.line = strings.LastIndexByte(e.text[:at.key], '\n') + 1
	at.end = at.value + len(value.Value)
	at.lineEnd = at.end + strings.IndexAny(e.text[at.end:]+"\n", "\r\n")
	return at, true
}

func child(mapping *yaml.Node, name string) (key, value *yaml.Node) {
	for i := 0; mapping != nil && i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == name {
			return mapping.Content[i], mapping.Content[i+1]
		}
	}
	return nil, nil
}

// offset returns the byte offset of a YAML node in e.text. The node's own column counts characters, not bytes.
func (e *editor) offset(n *yaml.Node) int {
	line, column := 1, 1
	for i, r := range e.text {
		if line == n.Line && column == n.Column {
			return i
		}
		if column++; r == '\n' {
			line, column = line+1, 1
		}
	}
	return len(e.text)
}

func (e *editor) replace(from, to int, with string) {
	e.text = e.text[:from] + with + e.text[to:]
}

// set writes "name: value" into the class's rule. If the key does not exist yet, it is inserted after the key given by
// `sibling`.
func (e *editor) set(name string, value float64, sibling string) {
	number := strconv.FormatFloat(value, 'f', -1, 64)
	if at, ok := e.find(name); ok {
		if old, err := strconv.ParseFloat(e.text[at.value:at.end], 64); err != nil || old != value {
			e.replace(at.value, at.end, number)
		}
		return
	}
	switch at, ok := e.find(sibling); {
	case ok && at.flow:
		e.replace(at.end, at.end, ", "+name+": "+number)
	case ok:
		e.replace(at.lineEnd, at.lineEnd, e.newline+e.text[at.line:at.key]+name+": "+number)
	}
}

var (
	separatorAfter  = regexp.MustCompile(`^[ \t]*,[ \t]*`)
	separatorBefore = regexp.MustCompile(`,[ \t]*$`)
)

// remove deletes the named key and its value from the class's rule, together with one adjacent comma. It keeps any
// comment on the same line.
func (e *editor) remove(name string) {
	at, ok := e.find(name)
	if !ok {
		return
	}
	before := e.text[at.line:at.key]
	after := e.text[at.end:at.lineEnd]
	switch {
	case cmp.Or(strings.TrimSpace(before), strings.Trim(after, " \t,")) == "":
		e.replace(at.line, min(at.lineEnd+len(e.newline), len(e.text)), "")
	case separatorAfter.MatchString(after):
		e.replace(at.key, at.end+len(separatorAfter.FindString(after)), "")
	default:
		e.replace(at.key-len(separatorBefore.FindString(before)), at.end, "")
	}
}

// WidenRule returns a recipe's YAML with one class's rule renamed to "*", so that the rule covers every class without a
// rule of its own. It returns ErrLayout if the text cannot be edited. If the recipe is invalid, the error wraps
// inspection.ErrInvalid.
func WidenRule(text []byte, class string) ([]byte, error) {
	want := read("the recipe", text)
	if len(want.errs) > 0 {
		return nil, want.errs
	}
	body, _ := inspection.DecodeText(text)
	e := editor{text: string(body)}
	tool, class := want.recipe.SplitClassKey(class)
	key, _ := child(classesOf((&reader{}).document(body), tool), class)
	if key == nil {
		return nil, ErrLayout
	}
	at := e.offset(key)
	e.replace(at, at+max(strings.IndexByte(e.text[at:], ':'), 0), `"*"`)
	edited := []byte(e.text)

	rules := want.recipe.Tool(tool).Classes
	rules["*"] = rules[class]
	delete(rules, class)
	if got := read("the recipe", edited); len(got.errs) > 0 || !reflect.DeepEqual(got.recipe, want.recipe) {
		return nil, ErrLayout
	}
	return edited, nil
}

// classesOf returns the "classes" node of the named tool in a recipe's YAML. If tool is empty, it returns the top-level
// "classes" node.
func classesOf(owner *yaml.Node, tool string) *yaml.Node {
	if tool != "" {
		_, tools := child(owner, "tools")
		_, owner = child(tools, tool)
	}
	_, classes := child(owner, "classes")
	return classes
}

// ChangeRule applies a rule change to a recipe's text, calling SetThresholds and WidenRule as needed and returning
// their errors.
func ChangeRule(text []byte, c inspection.RuleChange) (_ []byte, err error) {
	if c.From != c.To {
		text, err = SetThresholds(text, c.Class, c.To)
	}
	if err == nil && c.Widen {
		text, err = WidenRule(text, c.Class)
	}
	return text, err
}
