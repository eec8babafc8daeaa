package ua_test

import (
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"github.com/assay-vision/assay/internal/line/opcua/ua"
)

func TestVariantsHaveTheStandardEncoding(t *testing.T) {
	for want, value := range map[string]any{
		"00":                         nil,
		"0101":                       true,
		"0600ca9a3b":                 int32(1_000_000_000),
		"0c06000000e6b0b4426f79":     "水Boy",
		"0d00803ed5deb19d01":         time.Unix(0, 0).UTC(),
		"1103010003000000486f74":     ua.NodeID{Namespace: 1, Name: "Hot"},
		"1502010000006f":             ua.Text("o"),
		"87020000000100000002000000": []uint32{1, 2},
		"98010000000100":             []any{false},
	} {
		var e ua.Encoder
		e.Variant(value)
		if got := hex.EncodeToString(e.Bytes); got != want {
			t.Errorf("%#v: got %s, want %s", value, got, want)
		}
		d := ua.Decoder{Bytes: e.Bytes}
		if got := d.Variant(); !reflect.DeepEqual(got, value) || d.Err != nil || len(d.Bytes) > 0 {
			t.Errorf("%s: got %#v, %v, want %#v", want, got, d.Err, value)
		}
		d = ua.Decoder{Bytes: e.Bytes[:len(e.Bytes)-1]}
		if d.Variant(); d.Err == nil {
			t.Errorf("%s without its last byte is read", want)
		}
	}
}

func FuzzVariant(f *testing.F) {
	var seed ua.Encoder
	seed.Variant([]any{"a", 1.5, []uint16{1}, ua.Structure{Body: []byte{1}}})
	f.Add(seed.Bytes)
	f.Fuzz(func(t *testing.T, data []byte) {
		d := ua.Decoder{Bytes: data}
		var e ua.Encoder
		e.Variant(d.Variant())
		again := ua.Decoder{Bytes: e.Bytes}
		if again.Variant(); d.Err == nil && again.Err != nil {
			t.Errorf("%x is read, but not its encoding %x", data, e.Bytes)
		}
	})
}
