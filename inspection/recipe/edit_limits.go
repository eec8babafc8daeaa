package recipe

import (
	"bytes"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// SetLimit returns a recipe's YAML with a new value for a limit in a section that the recipe has. For example, the key
// "image.min_mean" takes one number, and "reference.area_px" takes two. Like SetThresholds, it patches the text. It
// returns ErrLayout unless the result is a valid recipe in which nothing else has changed.
func SetLimit(text []byte, key string, numbers ...float64) ([]byte, error) {
	var written []string
	for _, number := range numbers {
		written = append(written, strconv.FormatFloat(number, 'f', -1, 64))
	}
	return setScalars(text, key, written...)
}

// SetFlag is like SetLimit for a key that is true or false.
func SetFlag(text []byte, key string, value bool) ([]byte, error) {
	return setScalars(text, key, strconv.FormatBool(value))
}

func setScalars(text []byte, key string, written ...string) ([]byte, error) {
	body, _ := bytes.CutPrefix(text, []byte("\ufeff"))
	e := editor{text: string(body), newline: "\n"}
	if strings.Contains(e.text, "\r\n") {
		e.newline = "\r\n"
	}
	sectionName, name, _ := strings.Cut(key, ".")
	setting := name + ": " + written[0]
	if len(written) > 1 {
		setting = name + ": [" + strings.Join(written, ", ") + "]"
	}
	_, section := child((&reader{}).document(body), sectionName)
	switch _, value := child(section, name); {
	case section == nil || len(section.Content) == 0:
		return nil, ErrLayout
	case value == nil:
		separator := e.newline + strings.Repeat(" ", section.Column-1)
		if section.Style&yaml.FlowStyle != 0 {
			separator = ", "
		}
		at := e.offset(section.Content[0])
		e.replace(at, at, setting+separator)
	case len(value.Content) == len(written):
		// The last number is replaced first, so that the positions of the others stay valid.
		for i, scalar := range slices.Backward(value.Content) {
			e.replaceScalar(scalar, written[i])
		}
	default:
		e.replaceScalar(value, written[0])
	}
	edited := slices.Concat(text[:len(text)-len(body)], []byte(e.text))

	var want, got map[string]any
	_ = yaml.Unmarshal(text, &want)
	_ = yaml.Unmarshal(edited, &got)
	wantSection, _ := want[sectionName].(map[string]any)
	err := yaml.Unmarshal([]byte(setting), &wantSection)
	if err != nil || len(read("the recipe", edited).errs) > 0 || !reflect.DeepEqual(got, want) {
		return nil, ErrLayout
	}
	return edited, nil
}

// replaceScalar writes a new value for a scalar, and keeps any quotes around it.
func (e *editor) replaceScalar(scalar *yaml.Node, value string) {
	at := e.offset(scalar)
	e.text = e.text[:at] + strings.Replace(e.text[at:], scalar.Value, value, 1)
}
