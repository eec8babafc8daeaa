package recipe

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// SetLimit returns a recipe's YAML with a new value for a limit in a section that the recipe has. For example, the key
// "image.min_mean" takes one number, and "reference.area_px" takes two. Like SetThresholds, it patches the text. It
// returns ErrLayout unless the result is a valid recipe in which nothing else has changed.
func SetLimit(text []byte, key string, numbers ...float64) ([]byte, error) {
	return setScalars(text, strings.SplitN(key, ".", 2), formatNumbers(numbers)...)
}

// SetObjectKey is like SetLimit for a key below `each` in the named region, such as "size_px".
func SetObjectKey(text []byte, region, key string, numbers ...float64) ([]byte, error) {
	return setScalars(text, []string{"regions", region, "each", key}, formatNumbers(numbers)...)
}

// SetObjectRanges is like SetObjectKey for the key "ranges", whose whole value it replaces.
func SetObjectRanges(text []byte, region string, all []inspection.ObjectRanges) ([]byte, error) {
	return setScalars(text, []string{"regions", region, "each", "ranges"}, formatRanges(all))
}

func formatNumbers(numbers []float64) (written []string) {
	for _, number := range numbers {
		written = append(written, strconv.FormatFloat(number, 'f', -1, 64))
	}
	return written
}

// SetFlag is like SetLimit for a key that is true or false.
func SetFlag(text []byte, key string, value bool) ([]byte, error) {
	return setScalars(text, strings.SplitN(key, ".", 2), strconv.FormatBool(value))
}

// setScalars sets the key at the end of a path. In a list, a step of the path is the name of an entry.
func setScalars(text []byte, path []string, written ...string) ([]byte, error) {
	body, _ := inspection.DecodeText(text)
	e := editor{text: string(body), newline: "\n"}
	if strings.Contains(e.text, "\r\n") {
		e.newline = "\r\n"
	}
	path, name := path[:len(path)-1], path[len(path)-1]
	setting := name + ": " + written[0]
	if len(written) > 1 {
		setting = name + ": [" + strings.Join(written, ", ") + "]"
	}
	section := nodeAt((&reader{}).document(body), path)
	switch key, value := child(section, name); {
	case section == nil || len(section.Content) == 0:
		return nil, ErrLayout
	case value == nil:
		separator := e.newline + strings.Repeat(" ", section.Column-1)
		if section.Style&yaml.FlowStyle != 0 {
			separator = ", "
		}
		at := e.offset(section.Content[0])
		e.replace(at, at, setting+separator)
	case len(written) == 1 && value.Kind == yaml.SequenceNode:
		e.replace(e.offset(key), e.endOfList(value), setting)
	case len(value.Content) == len(written):
		// The last number is replaced first, so that the positions of the others stay valid.
		for i, scalar := range slices.Backward(value.Content) {
			e.replaceScalar(scalar, written[i])
		}
	default:
		e.replaceScalar(value, written[0])
	}
	edited := []byte(e.text)

	var want, got map[string]any
	_ = yaml.Unmarshal(text, &want)
	_ = yaml.Unmarshal(edited, &got)
	wantSection := mappingAt(want, path)
	err := yaml.Unmarshal([]byte(setting), &wantSection)
	if err != nil || len(read("the recipe", edited).errs) > 0 || !reflect.DeepEqual(got, want) {
		return nil, ErrLayout
	}
	return edited, nil
}

// nodeAt follows a path as setScalars describes it. It returns nil if a step is missing.
func nodeAt(n *yaml.Node, path []string) *yaml.Node {
	for _, step := range path {
		if n == nil || n.Kind != yaml.SequenceNode {
			_, n = child(n, step)
			continue
		}
		at := slices.IndexFunc(n.Content, func(entry *yaml.Node) bool {
			_, name := child(entry, "name")
			return name != nil && name.Value == step
		})
		if at < 0 {
			return nil
		}
		n = n.Content[at]
	}
	return n
}

// mappingAt is like nodeAt for a decoded document.
func mappingAt(value any, path []string) map[string]any {
	for _, step := range path {
		list, _ := value.([]any)
		mapping, _ := value.(map[string]any)
		value = mapping[step]
		for _, entry := range list {
			if named, _ := entry.(map[string]any); fmt.Sprint(named["name"]) == step {
				value = entry
			}
		}
	}
	mapping, _ := value.(map[string]any)
	return mapping
}

// endOfList returns the offset behind a list that contains no brackets in quotes or comments.
func (e *editor) endOfList(list *yaml.Node) int {
	last := list
	for last.Style&yaml.FlowStyle == 0 && len(last.Content) > 0 {
		last = last.Content[len(last.Content)-1]
	}
	at := e.offset(last)
	if last.Kind == yaml.ScalarNode {
		return at + len(last.Value)
	}
	depth := 0
	for i, r := range e.text[at:] {
		switch r {
		case '[', '{':
			depth++
		case ']', '}':
			if depth--; depth == 0 {
				return at + i + 1
			}
		}
	}
	return len(e.text)
}

// replaceScalar writes a new value for a scalar, and keeps any quotes around it.
func (e *editor) replaceScalar(scalar *yaml.Node, value string) {
	at := e.offset(scalar)
	e.text = e.text[:at] + strings.Replace(e.text[at:], scalar.Value, value, 1)
}
