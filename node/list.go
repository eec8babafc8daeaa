package node

import "encoding/json"

// List is a setting that holds a list of mappings.
type List[T any] []T

// String formats the list as YAML.
func (l List[T]) String() string {
	b, err := json.Marshal(append([]T{}, l...))
	if err != nil {
		return err.Error()
	}
	return string(b)
}
