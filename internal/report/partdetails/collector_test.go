package partdetails

import (
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// fill gives m every nested message, and the longest name of each enum. With `whole`, it sets the other fields too.
func fill(m protoreflect.Message, whole bool) {
	for i := range m.Descriptor().Fields().Len() {
		f := m.Descriptor().Fields().Get(i)
		switch kind := f.Kind(); {
		case f.IsList():
		case kind == protoreflect.MessageKind:
			fill(m.Mutable(f).Message(), whole)
		case kind == protoreflect.EnumKind:
			values := f.Enum().Values()
			longest := values.Get(0)
			for k := range values.Len() {
				if len(values.Get(k).Name()) > len(longest.Name()) {
					longest = values.Get(k)
				}
			}
			m.Set(f, protoreflect.ValueOfEnum(longest.Number()))
		case whole && kind == protoreflect.StringKind:
			m.Set(f, protoreflect.ValueOfString(strings.Repeat("<", 500)))
		case whole && kind == protoreflect.DoubleKind:
			m.Set(f, protoreflect.ValueOfFloat64(-math.Pi/1e6))
		}
	}
}

func TestSizeBoundIsNeverTooLow(t *testing.T) {
	for _, whole := range []bool{false, true} {
		for _, m := range []protoreflect.ProtoMessage{
			&assayv1.PartDefect{}, &assayv1.PartCause{}, &assayv1.PartCode{}, &assayv1.PartValue{},
		} {
			if fill(m.ProtoReflect(), whole); jsonSizeBound(m) < jsonSize(m) {
				t.Errorf("%T takes %d bytes, but its bound is %d", m, jsonSize(m), jsonSizeBound(m))
			}
		}
	}
}
