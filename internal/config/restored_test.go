package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// A misspelt entry would let a backup carry the setting to another PC.
func TestEveryTunedKeyIsASetting(t *testing.T) {
	settings := fieldKeys(reflect.TypeFor[Config](), "")
	for _, tuned := range tunedKeys {
		if !slices.ContainsFunc(settings, func(key string) bool { return strings.HasPrefix(key, tuned) }) {
			t.Errorf("there is no setting %s", tuned)
		}
	}
}
