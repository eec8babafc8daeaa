package recipe

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Renaming lists the changes that avoid name and number clashes when a recipe moves to another plant. The zero value
// changes nothing.
type Renaming struct {
	Name       string            // the recipe's new name
	Models     map[string]string // maps old model names to new names
	DropNumber bool
}

// Portable prepares a recipe's text for use in another plant, which has different cameras.
//
// It removes the "replaces" key and camera-specific measurements such as px_per_mm. Some camera-specific values stay:
// colours, grey levels, and px_per_mm if min_size_mm needs it. The recipe is marked as imported, so that the other
// plant has to confirm those.
//
// YAML comments are kept, but lose their alignment. Parse errors are of type Errors.
func Portable(text []byte, to Renaming) ([]byte, error) {
	text = content(text)
	parsed := read("the recipe", text)
	if len(parsed.errs) > 0 {
		return nil, parsed.errs
	}
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		return nil, err
	}
	root := document.Content[0]
	setKey(root, "replaces", nil)
	if parsed.recipe.MayHaveConstants() {
		setKey(root, "imported", true)
	}
	if to.DropNumber {
		setKey(root, "number", nil)
	}
	if to.Name != "" {
		setKey(root, "name", to.Name)
		_, reference := child(root, "reference")
		// Rename the template folder too, so that an export does not mix the templates of two recipes.
		setKey(reference, "folder", to.Name+"-template")
	}
	_, belt := child(root, "belt")
	owners := []*yaml.Node{root, belt}
	if _, tools := child(root, "tools"); tools != nil {
		owners = append(owners, tools.Content...)
	}
	for _, owner := range owners {
		moveTool(owner, to.Models)
	}
	scaled, err := encode(&document)
	if err != nil {
		return nil, err
	}
	setKey(root, "px_per_mm", nil)
	setKey(root, "px_per_mm_origin", nil)
	unscaled, err := encode(&document)
	if len(read("the recipe", unscaled).errs) > 0 {
		return scaled, nil
	}
	return unscaled, err
}

func moveTool(tool *yaml.Node, models map[string]string) {
	if _, model := child(tool, "model"); model != nil {
		name, _, _ := strings.Cut(model.Value, "@")
		setKey(tool, "model", cmp.Or(models[name], name)+model.Value[len(name):])
	}
	for _, kind := range kinds {
		_, settings := child(tool, kind.Name)
		for _, key := range kind.Local {
			setKey(settings, key, nil)
		}
	}
}

// setKey sets a key of a YAML mapping to a plain value. A nil value removes the key. If mapping is nil, setKey does
// nothing.
func setKey(mapping *yaml.Node, name string, value any) {
	key, node := child(mapping, name)
	switch {
	case mapping == nil, key == nil && value == nil:
		return
	case value == nil:
		at := slices.Index(mapping.Content, key)
		mapping.Content = slices.Delete(mapping.Content, at, at+2)
		return
	case key == nil:
		node = &yaml.Node{}
		mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: name}, node)
	}
	_ = node.Encode(value) // every plain value can be encoded
}

func encode(document *yaml.Node) ([]byte, error) {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(document), encoder.Close())
	return out.Bytes(), err
}
