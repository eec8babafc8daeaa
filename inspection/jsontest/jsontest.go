// Package jsontest pins the JSON encoding of the types that Assay stores or sends.
//
// A JSON decoder ignores unknown keys. If a key changed, the code would still compile, but would silently lose that
// field of every record from an earlier version.
package jsontest

import (
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// Pin fills every field of a T, and compares its encoding with testdata/encoding/NAME.json. It also reads that file
// back, and requires an explicit JSON name on every field that is not embedded.
//
// After adding a field or a type, run the test once with PIN_NEW_FIELDS=1 to extend the file. That never changes or
// removes a key that the file already has.
func Pin[T any](t testing.TB, name string) {
	t.Helper()
	var filled, decoded T
	f := filler{}
	f.fill(reflect.ValueOf(&filled).Elem(), "", nil)
	for _, field := range f.untagged {
		t.Errorf("%s has no JSON name, so renaming it would change its key: give it a json tag", field)
	}
	path := filepath.Join("testdata", "encoding", name+".json")
	pinned, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	encoded := encode(t, &filled)
	if lost := missingFrom(t, encoded, pinned); len(lost) > 0 {
		t.Errorf(
			"%s: %q is no longer written, so older data would be misread: restore the key and its type",
			path,
			lost,
		)
		return
	}
	if added := missingFrom(t, pinned, encoded); len(added) > 0 {
		if os.Getenv("PIN_NEW_FIELDS") == "" {
			t.Errorf("%s lacks %q: run this test once with PIN_NEW_FIELDS=1", path, added)
			return
		}
		pinned = encoded
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, pinned, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if err := json.Unmarshal(pinned, &decoded); err != nil {
		t.Errorf("%s cannot be read back: %v", path, err)
	} else if lost := missingFrom(t, encode(t, &decoded), pinned); len(lost) > 0 {
		t.Errorf("%s: %q is lost when the file is read back", path, lost)
	}
}

func encode(t testing.TB, value any) []byte {
	text, err := json.MarshalIndent(value, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return append(text, '\n')
}

// missingFrom returns the values of the JSON document want that the document got lacks, each as PATH=VALUE.
func missingFrom(t testing.TB, got, want []byte) []string {
	var values [2][]string
	for i, text := range [][]byte{got, want} {
		var document any
		if err := json.Unmarshal(text, &document); err != nil && len(text) > 0 {
			t.Fatal(err)
		}
		values[i] = flatten(document, "")
	}
	slices.Sort(values[1])
	return slices.DeleteFunc(values[1], func(value string) bool { return slices.Contains(values[0], value) })
}

func flatten(document any, path string) (values []string) {
	switch document := document.(type) {
	case nil:
	case map[string]any:
		for key, child := range document {
			values = append(values, flatten(child, path+"."+key)...)
		}
	case []any:
		for i, child := range document {
			values = append(values, flatten(child, fmt.Sprintf("%s[%d]", path, i))...)
		}
	default:
		values = append(values, fmt.Sprintf("%s=%#v", path, document))
	}
	return values
}

type filler struct{ untagged []string }

// fill gives v a value that is not zero. The value depends only on the JSON key, so that adding or reordering fields
// changes no other value. parents lists the structs that enclose v, and ends the recursion of a recursive type.
func (f *filler) fill(v reflect.Value, key string, parents []reflect.Type) {
	number := int64(1 + crc32.ChecksumIEEE([]byte(key))%100)
	if v.Type().Implements(reflect.TypeFor[encoding.TextMarshaler]()) {
		number = 1 // An enumeration has only a few valid values.
	}
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Date(2026, 12, 31, 1, 2, 3, 4, time.UTC)))
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		v.SetBytes(fmt.Append(nil, number))
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String, kind == reflect.Interface:
		v.Set(reflect.ValueOf("some " + key).Convert(v.Type()))
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		f.fill(v.Elem(), key, parents)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		f.fill(v.Index(0), key, parents)
	case kind == reflect.Array:
		for i := range v.Len() {
			f.fill(v.Index(i), fmt.Sprint(key, i), parents)
		}
	case kind == reflect.Map:
		index := reflect.New(v.Type().Key()).Elem()
		element := reflect.New(v.Type().Elem()).Elem()
		f.fill(index, "key", parents)
		f.fill(element, key, parents)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(index, element)
	case kind == reflect.Struct:
		f.fillFields(v, parents)
	default:
		v.Set(reflect.ValueOf(number).Convert(v.Type()))
	}
}

func (f *filler) fillFields(v reflect.Value, parents []reflect.Type) {
	if slices.Contains(parents, v.Type()) {
		return
	}
	// A struct with its own text format has no JSON keys. The only one is a Hermes message, which is XML.
	if v.Addr().Type().Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
		text, _ := v.Addr().Interface().(encoding.TextUnmarshaler)
		_ = text.UnmarshalText([]byte(`<Hermes><BoardAvailable BoardId="1"/></Hermes>`))
		return
	}
	for field, value := range v.Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if key == "-" || !field.IsExported() && !field.Anonymous {
			continue
		}
		if key == "" && !field.Anonymous {
			key = field.Name
			// We cannot tag the standard library's types, such as image.Point, but their names never change.
			if pkg := v.Type().PkgPath(); pkg == "" || strings.Contains(pkg, ".") {
				f.untagged = append(f.untagged, v.Type().String()+"."+field.Name)
			}
		}
		f.fill(value, key, append(parents, v.Type()))
	}
}
