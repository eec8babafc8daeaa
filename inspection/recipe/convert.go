package recipe

import (
	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// Converted returns a recipe's text in which each outdated tool has been converted. See ToolKind.Convert. If no tool is
// outdated, it returns the text unchanged. Otherwise comments are kept, but lose their alignment.
func Converted(text []byte) ([]byte, error) {
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil || len(document.Content) == 0 {
		return text, err
	}
	changed := false
	if _, tools := child(document.Content[0], "tools"); tools != nil {
		for _, tool := range tools.Content {
			changed = !convertTool(tool).IsZero() || changed
		}
	}
	if !changed {
		return text, nil
	}
	return encode(&document)
}

// convertTool converts a tool's YAML mapping in place, and returns the result of ToolKind.Convert.
func convertTool(tool *yaml.Node) inspection.Problem {
	for _, kind := range kinds {
		if _, settings := child(tool, kind.Name); settings != nil && kind.Convert != nil {
			return kind.Convert(Keys{settings})
		}
	}
	return inspection.Problem{}
}

// Keys edits a YAML mapping that has not been validated. A missing mapping has no keys, and ignores edits.
type Keys struct{ node *yaml.Node }

func (k Keys) value(key string) *yaml.Node {
	_, value := child(k.node, key)
	return value
}

// Has reports whether a key is present.
func (k Keys) Has(key string) bool { return k.value(key) != nil }

// Text returns the scalar under key, or "".
func (k Keys) Text(key string) string {
	if !k.Has(key) {
		return ""
	}
	return k.value(key).Value
}

// Mapping returns the mapping under key.
func (k Keys) Mapping(key string) Keys { return Keys{k.value(key)} }

// Mappings returns the list of mappings under key.
func (k Keys) Mappings(key string) (all []Keys) {
	if k.Has(key) {
		for _, n := range k.value(key).Content {
			all = append(all, Keys{n})
		}
	}
	return all
}

// Set writes a value on one line.
func (k Keys) Set(key string, value any) {
	setKey(k.node, key, value)
	if k.Has(key) {
		k.value(key).Style |= yaml.FlowStyle
	}
}

// Remove deletes a key, and returns its value. It returns nil for a missing key.
func (k Keys) Remove(key string) (value any) {
	if k.Has(key) {
		_ = k.value(key).Decode(&value) // The parser reports what is wrong with a value that is written again.
		setKey(k.node, key, nil)
	}
	return value
}
