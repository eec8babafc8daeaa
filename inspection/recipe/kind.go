package recipe

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// ToolKind describes one kind of tool that a recipe can run on a region of the image, such as a gauge. See "Adding a
// tool" in inference/tools/README.md.
type ToolKind struct {
	// Name is the YAML key that selects this kind of tool, such as "gauge". The Keys struct must have a field with this
	// yaml tag.
	Name string
	// Keys is a struct whose yaml tags list the keys that this kind of tool accepts. Its field comments document the
	// keys.
	Keys any
	// Parse reads and validates a tool's settings, and reports errors through Settings. After an error, the returned
	// Tool is discarded. The caller sets Tool.Kind and Tool.Bit.
	Parse func(Settings) inspection.Tool
	// Local lists the tool's settings that are valid only for this plant's cameras. Each entry is a YAML key nested
	// under Name. These keys are removed when a product is exported.
	Local []string
	// NeedsDatum is true if the tool relies on an exact pose, which `align: silhouette` does not give.
	NeedsDatum bool
}

// kinds contains the registered kinds of tool, by name. It is written only during program initialisation.
var kinds = map[string]ToolKind{}

// RegisterTool makes a kind of tool available to recipes. It must be called from an init function, and panics if the
// name is taken.
func RegisterTool(k ToolKind) {
	if _, taken := kinds[k.Name]; taken {
		panic("recipe: two kinds of tool are named " + k.Name)
	}
	kinds[k.Name] = k
}

// ToolKinds returns the registered kinds, sorted by name.
func ToolKinds() (all []ToolKind) {
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		all = append(all, kinds[name])
	}
	return all
}

// tool parses the YAML mapping that defines one tool. The first key that appears in `kinds` determines what kind of
// tool it is.
func (d *recipeParser) tool(n *yaml.Node, path string) inspection.Tool {
	o := d.object(n, path)
	at := slices.IndexFunc(o.keys, func(key string) bool { return kinds[key].Parse != nil })
	if at < 0 {
		if n.Kind == yaml.MappingNode {
			known := strings.Join(slices.Sorted(maps.Keys(kinds)), ", ")
			d.fail(n, path, "give it one of the keys "+known+"; for another kind, upgrade Assay",
				"it names no kind of tool that this version knows")
		}
		return inspection.Tool{}
	}
	kind := kinds[o.keys[at]]
	s := Settings{parser: d, object: o}
	allowed := append(keysOf[toolKeys](), keysOfType(reflect.TypeOf(kind.Keys))...)
	for _, key := range o.keys {
		if !slices.Contains(allowed, key) {
			d.fail(o.at(key), o.name(clip(key)), suggest(key, allowed), "a %s tool has no such key", kind.Name)
		}
	}
	if o.has("proposed") {
		d.object(o.at("proposed"), o.name("proposed"))
	}
	t := kind.Parse(s)
	t.Kind = kind.Name
	t.Origins = d.toolOrigins(o)
	t.Faults = d.faults(o, t)
	t.Bit = o.integer("bit", 0, inspection.LastToolBit, noBit, "write one of the 32 bits of a PLC's double word")
	return t
}

// NewChecker returns the checker of a tool that has the given decoded YAML below the key of its kind. It is for trying
// other settings without parsing the whole recipe again. Any error is of type Errors.
func NewChecker(kind string, settings map[string]any) (inspection.Checker, error) {
	d := &recipeParser{reader: &reader{source: "the settings"}}
	var n yaml.Node
	if err := n.Encode(map[string]any{kind: settings}); err != nil {
		return nil, Errors{{Source: d.source, Problem: err.Error()}}
	}
	t := d.tool(&n, "")
	if len(d.errs) > 0 {
		return nil, d.errs
	}
	return t.Checker, nil
}

// Settings reads a tool's YAML mapping, or a mapping nested in it. If a value has the wrong type or is out of range,
// the methods record an error with its line and return the zero value. They also return the zero value for a missing
// key.
type Settings struct {
	parser *recipeParser
	object object
}

// Mapping returns the nested mapping under key, which must be present. The argument `keys` is a struct whose yaml tags
// list the keys allowed in the nested mapping.
func (s Settings) Mapping(key string, keys any) Settings {
	s.object = s.parser.object(s.object.at(key), s.object.name(key), keysOfType(reflect.TypeOf(keys))...)
	return s
}

// Mappings returns the list of mappings under key. The argument `keys` is a struct whose yaml tags list the keys
// allowed in each mapping.
func (s Settings) Mappings(key string, keys any) (all []Settings) {
	for i, n := range s.object.list(key) {
		path := fmt.Sprintf("%s[%d]", s.object.name(key), i)
		all = append(all, Settings{s.parser, s.parser.object(n, path, keysOfType(reflect.TypeOf(keys))...)})
	}
	return all
}

// Len returns the length of the list under key, so that a limit can be checked before the entries are read. It returns
// 0 if the key does not hold a list.
func (s Settings) Len(key string) int {
	if n := s.object.fields[key]; n != nil && n.Kind == yaml.SequenceNode {
		return len(n.Content)
	}
	return 0
}

// Has reports whether a key is present.
func (s Settings) Has(key string) bool { return s.object.has(key) }

// HasBelow reports whether the mapping under key has the key `nested`. Unlike Mapping, it validates nothing.
func (s Settings) HasBelow(key, nested string) bool {
	_, value := child(s.object.at(key), nested)
	return value != nil
}

// IsText reports whether a key is present and holds text. It is for a key that takes either a word or a number.
func (s Settings) IsText(key string) bool {
	return s.Has(key) && s.object.at(key).ShortTag() == "!!str"
}

// Require is like Has, but also records an error if the key is missing.
func (s Settings) Require(key, remedy string) bool { return s.object.require(key, remedy) }

// Fail records an error at a key. format and args describe the problem.
func (s Settings) Fail(key, remedy, format string, args ...any) {
	s.parser.fail(s.object.at(key), s.object.name(key), remedy, format, args...)
}

// Flag reads true or false.
func (s Settings) Flag(key string) bool { return s.object.flag(key) }

// Choice reads a value that must be one of the given words.
func (s Settings) Choice(key string, words ...string) string { return s.object.choice(key, words...) }

// Number reads a number from lo to hi, both included.
func (s Settings) Number(key string, lo, hi float64) float64 { return s.object.number(key, lo, hi, 0) }

// Numbers reads a list of n numbers from lo to hi. The result has length n even after an error.
func (s Settings) Numbers(key string, n int, lo, hi float64) []float64 {
	numbers := make([]float64, n)
	list := s.object.list(key)
	if len(list) != n {
		if s.Has(key) && s.object.at(key).Kind == yaml.SequenceNode {
			s.Fail(key, fmt.Sprintf("write %d numbers", n), "it has %d", len(list))
		}
		return numbers
	}
	for i, element := range list {
		numbers[i], _ = s.parser.value(element, s.object.name(key), lo, hi)
	}
	return numbers
}

// Box reads [left, top, right, bottom] in px.
func (s Settings) Box(key string) inspection.Box {
	const farthest = 1 << 20
	before := len(s.parser.errs)
	at := s.Numbers(key, 4, 0, farthest)
	isEmpty := at[0] >= at[2] || at[1] >= at[3]
	if isEmpty && s.Has(key) && len(s.parser.errs) == before {
		s.Fail(key, "write [left, top, right, bottom]", "it is empty")
	}
	return inspection.Box{X1: at[0], Y1: at[1], X2: at[2], Y2: at[3]}
}

// Text reads a string. If the value has another type, Text records an error with the given remedy.
func (s Settings) Text(key, remedy string) string {
	if n := s.object.scalar(key, "text", remedy, "!!str", "!!int"); n != nil {
		return n.Value
	}
	return ""
}

// Texts reads a list of strings. If an element has another type, Texts records an error with the given remedy.
func (s Settings) Texts(key, remedy string) (texts []string) {
	for _, n := range s.object.list(key) {
		if tag := n.ShortTag(); tag != "!!str" && tag != "!!int" {
			s.object.fail(n, s.object.name(key), remedy, "%s is not text", describe(n))
		}
		texts = append(texts, n.Value)
	}
	return texts
}

// Limits reads the keys min and max for a measurement whose possible range is lo to hi. It records an error if the
// limits would pass every value or none.
func (s Settings) Limits(lo, hi float64) (lower, upper *float64) {
	before := len(s.parser.errs)
	from := s.object.number("min", lo, hi, lo)
	to := s.object.number("max", lo, hi, hi)
	switch {
	case len(s.parser.errs) > before || s.object.node.Kind != yaml.MappingNode:
	case from > to:
		s.Fail("min", "lower it, or raise max", "%g is above max %g: no part would pass", from, to)
	case from == lo && to == hi:
		s.Fail("min", "set min, max or both within that range", "every value from %g to %g would pass", lo, hi)
	}
	if s.Has("min") {
		lower = &from
	}
	if s.Has("max") {
		upper = &to
	}
	return lower, upper
}

// Model reads the required "model" key.
func (s Settings) Model() inspection.ModelSelector { return s.parser.model(s.object) }

// Rules reads either the key "classes", or the keys "sort" and "unsure". The result for the other choice is nil.
func (s Settings) Rules() (map[string]inspection.ClassRule, *inspection.ClassifierRules) {
	return s.parser.rules(s.object)
}

// Identity reads the "sets" and "matches" keys, which say whether a tool supplies or checks the part's identity. The
// value of each key may be "serial", "lot" or a list of both.
func (s Settings) Identity() (rule inspection.IdentityRule) {
	s.identityUse("sets", inspection.IdentitySets, &rule)
	s.identityUse("matches", inspection.IdentityMatches, &rule)
	return rule
}

func (s Settings) identityUse(key string, use inspection.IdentityUse, rule *inspection.IdentityRule) {
	tool := s.object
	if !tool.has(key) {
		return
	}
	fields := []*yaml.Node{tool.at(key)}
	if fields[0].Kind == yaml.SequenceNode {
		fields = tool.list(key)
	}
	uses := map[string]*inspection.IdentityUse{"serial": &rule.Serial, "lot": &rule.Lot}
	for _, n := range fields {
		switch known := uses[n.Value]; {
		case known == nil:
			tool.fail(n, tool.name(key), "write serial, lot or [serial, lot]", "%s is not allowed", describe(n))
		case *known != inspection.IdentityUnused:
			const remedy = "name it once: sets also compares it with a value that was announced"
			tool.fail(n, tool.name(key), remedy, "%s is named twice", n.Value)
		default:
			*known = use
		}
	}
}
