package models

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// maxManifest is the maximum size of a model.yaml in bytes. For comparison, 80 labels take about 1 kB.
const maxManifest = 1 << 20

// Placeholder marks a value that a person must still fill in, in an automatically generated manifest. ParseManifest
// rejects this word unless it is in quotes.
const Placeholder = "UNKNOWN"

var errUnknownField = errors.New("unknown field")

// ParseManifest parses and validates a model.yaml, and applies the defaults. The file name is used only in error
// messages. The error wraps inspection.ErrInvalid, and lists each problem with its file, line, field and remedy.
func ParseManifest(file string, data []byte) (Manifest, error) {
	var m Manifest
	d := manifestParser{file: file, lines: map[string]int{}}
	if root := d.parse(data); root != nil {
		d.read(root, reflect.ValueOf(&m).Elem(), "")
	}
	if m.IsOutdated() { // The model never runs, so keys that have since been removed do no harm.
		d.errs = slices.DeleteFunc(d.errs, func(err error) bool { return errors.Is(err, errUnknownField) })
	}
	if len(d.errs) == 0 {
		d.validate(&m)
	}
	if len(d.errs) > 0 {
		return Manifest{}, fmt.Errorf("%w: %w", inspection.ErrInvalid, errors.Join(d.errs...))
	}
	return m, nil
}

// manifestParser collects errors while a manifest is parsed, and remembers each field's line number for the messages.
// Fields are identified by paths such as inputs[0].width. The root's path is "".
type manifestParser struct {
	file  string
	lines map[string]int // the line number of each field that is present
	errs  []error
}

// errorf records an error at the line of a field, or of its nearest enclosing field.
func (d *manifestParser) errorf(field, format string, args ...any) {
	line := 1
	for f := field; f != ""; f = f[:max(strings.LastIndexAny(f, ".["), 0)] {
		if l, ok := d.lines[f]; ok {
			line = l
			break
		}
	}
	d.errorAt(line, field, format, args...)
}

func (d *manifestParser) errorAt(line int, field, format string, args ...any) {
	if field != "" {
		field += ": "
	}
	d.errs = append(d.errs, fmt.Errorf("%s:%d: %s%w", d.file, line, field, fmt.Errorf(format, args...)))
}

func (d *manifestParser) isSet(field string) bool {
	_, ok := d.lines[field]
	return ok
}

// parse returns the document's root node, or records an error and returns nil.
func (d *manifestParser) parse(data []byte) *yaml.Node {
	if len(data) > maxManifest {
		d.errorf("", "%d bytes, more than the %d that a manifest may have: is it a manifest?", len(data), maxManifest)
		return nil
	}
	data, err := inspection.DecodeText(data)
	if err != nil {
		d.errorf("", "%v", err)
		return nil
	}
	dec := yaml.NewDecoder(bytes.NewReader(data))
	var doc, more yaml.Node
	switch err := dec.Decode(&doc); {
	case errors.Is(err, io.EOF):
		d.errorf("", "empty: write at least task, inputs, output and labels")
		return nil
	case err != nil:
		d.errorf("", "not YAML: %v: check indentation and quotes there", err)
		return nil
	}
	if err := dec.Decode(&more); !errors.Is(err, io.EOF) {
		d.errorf("", "more than one document: remove everything from the second --- on")
		return nil
	}
	return doc.Content[0]
}

// read decodes n into v. A null value is treated as absent.
func (d *manifestParser) read(n *yaml.Node, v reflect.Value, field string) {
	if n.Kind == yaml.AliasNode || n.Anchor != "" {
		d.errorAt(n.Line, field, "anchors (&) and aliases (*) are not read: write the value out")
		return
	}
	if n.ShortTag() == "!!null" {
		return
	}
	d.lines[field] = n.Line
	unquoted := n.Style&(yaml.DoubleQuotedStyle|yaml.SingleQuotedStyle) == 0
	if n.Kind == yaml.ScalarNode && n.Value == Placeholder && unquoted {
		d.errorAt(n.Line, field, "%s: state it; the comment beside it explains the choices", Placeholder)
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		d.readStruct(n, v, field)
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		d.forEachPair(n, field, func(key string, value *yaml.Node) {
			item := reflect.New(v.Type().Elem()).Elem()
			d.read(value, item, joinField(field, key))
			v.SetMapIndex(reflect.ValueOf(key), item)
		})
	case reflect.Slice:
		if n.Kind != yaml.SequenceNode {
			d.errorAt(n.Line, field, "want a list, as in [a, b]")
			return
		}
		v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
		for i, item := range n.Content {
			d.read(item, v.Index(i), fmt.Sprintf("%s[%d]", field, i))
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		d.read(n, v.Elem(), field)
	default:
		// Reject a fractional value for an integer field, because the YAML library would silently truncate the value.
		fraction := v.Kind() == reflect.Int && n.ShortTag() != "!!int"
		if n.Kind != yaml.ScalarNode || fraction || n.Decode(v.Addr().Interface()) != nil {
			d.errorAt(n.Line, field, "want %s, got %s", kindName(v.Kind()), describeNode(n))
		}
	}
}

func (d *manifestParser) readStruct(n *yaml.Node, v reflect.Value, field string) {
	fields := map[string]int{}
	var names []string
	for i := range v.NumField() {
		name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("yaml"), ",")
		fields[name] = i
		names = append(names, name)
	}
	d.forEachPair(n, field, func(key string, value *yaml.Node) {
		if joinField(field, key) == "providers" {
			d.errorAt(value.Line, key, "the node chooses a model's device: remove this, and set models.providers in "+
				"the node's configuration")
			return
		}
		i, ok := fields[key]
		if !ok {
			d.errorAt(value.Line, joinField(field, key), "%w: remove it, or use one of %s",
				errUnknownField, strings.Join(names, ", "))
			return
		}
		d.read(value, v.Field(i), joinField(field, key))
	})
}

// forEachPair calls f for every key of a mapping.
func (d *manifestParser) forEachPair(n *yaml.Node, field string, f func(key string, value *yaml.Node)) {
	if n.Kind != yaml.MappingNode {
		d.errorAt(n.Line, field, "want fields, as in name: value, got %s", describeNode(n))
		return
	}
	var seen []string
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		value := n.Content[i+1]
		switch {
		case key.Kind != yaml.ScalarNode:
			d.errorAt(key.Line, field, "a field's name must be plain text, got %s", describeNode(key))
		case slices.Contains(seen, key.Value):
			d.errorAt(key.Line, joinField(field, key.Value), "given twice: remove one")
		default:
			seen = append(seen, key.Value)
			f(key.Value, value)
		}
	}
}

func joinField(field, key string) string {
	if field == "" {
		return key
	}
	return field + "." + key
}

func kindName(k reflect.Kind) string {
	switch k {
	case reflect.Int:
		return "a whole number"
	case reflect.Float64:
		return "a number"
	case reflect.Bool:
		return "true or false"
	default:
		return "text"
	}
}

func describeNode(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "fields"
	case yaml.SequenceNode:
		return "a list"
	case yaml.ScalarNode:
		return fmt.Sprintf("%.40q", n.Value)
	default:
		return "an alias"
	}
}
