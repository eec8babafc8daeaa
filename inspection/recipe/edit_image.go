package recipe

import (
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// ProposedImageKeys returns the keys of a recipe's section `image` whose values are still those under `image.proposed`.
func ProposedImageKeys(text []byte) (keys []string) {
	var file struct {
		Image map[string]any `yaml:"image"`
	}
	_ = yaml.Unmarshal(text, &file) // Without the section, no limit is marked.
	proposed, _ := file.Image["proposed"].(map[string]any)
	for key, value := range proposed {
		if isNumber(value) && value == file.Image[key] {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func isNumber(value any) bool {
	switch value.(type) {
	case int, float64:
		return true
	}
	return false
}

// ProposeImageLimit is like SetLimit for a key of the section `image`, and also marks the value as proposed. It adds the
// section if the recipe lacks it.
func ProposeImageLimit(text []byte, limit inspection.ImageLimit) ([]byte, error) {
	value := strconv.FormatFloat(limit.Value, 'f', -1, 64)
	text, err := setWithSections(text, []string{"image", limit.Key}, value)
	if err != nil {
		return nil, err
	}
	return setWithSections(text, []string{"image", "proposed", limit.Key}, value)
}

// AllowAnySize returns a recipe's YAML with `image.size: any`. It adds the section if the recipe lacks it.
func AllowAnySize(text []byte) ([]byte, error) {
	return setWithSections(text, []string{"image", "size"}, "any")
}

// setWithSections is like setScalars, but adds the mappings of the path that are missing.
func setWithSections(text []byte, path []string, written string) ([]byte, error) {
	body, _ := inspection.DecodeText(text)
	root := (&reader{}).document(body)
	for len(path) > 1 && nodeAt(root, path[:len(path)-1]) == nil {
		written = "{" + path[len(path)-1] + ": " + written + "}"
		path = path[:len(path)-1]
	}
	return setScalars(text, path, written)
}
