package proto

import (
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Package inspection represents some enumerations as strings, because they are stored as text. The functions below map
// them to protobuf enums by name, for example "false_call" to DISPOSITION_KIND_FALSE_CALL. An unknown name maps to
// UNSPECIFIED, and UNSPECIFIED maps to the empty string.

// FromDispositionKind converts the kind of a disposition to its protobuf enum.
func FromDispositionKind(k inspection.DispositionKind) assayv1.DispositionKind {
	return EnumByName[assayv1.DispositionKind](k)
}

// ToDispositionKind is the inverse of FromDispositionKind. An unknown number becomes the empty kind, which fails
// validation.
func ToDispositionKind(k assayv1.DispositionKind) inspection.DispositionKind {
	return inspection.DispositionKind(EnumName(k))
}

// EnumName returns an enum value's name in lower case and without its prefix. For example, DISPOSITION_KIND_FALSE_CALL
// gives "false_call". The enum's zero value must be UNSPECIFIED. Zero and unknown numbers give "".
func EnumName(e protoreflect.Enum) string {
	value := e.Descriptor().Values().ByNumber(e.Number())
	if value == nil || e.Number() == 0 {
		return ""
	}
	return strings.ToLower(strings.TrimPrefix(string(value.Name()), enumPrefix(e)))
}

// EnumByName returns the value of enum E that has the given short name, such as "false_call". An unknown name gives
// UNSPECIFIED.
func EnumByName[E interface {
	~int32
	protoreflect.Enum
}, S ~string](name S) E {
	var unspecified E
	fullName := protoreflect.Name(enumPrefix(unspecified) + strings.ToUpper(string(name)))
	value := unspecified.Descriptor().Values().ByName(fullName)
	if value == nil {
		return unspecified
	}
	return E(value.Number())
}

func enumPrefix(e protoreflect.Enum) string {
	return strings.TrimSuffix(string(e.Descriptor().Values().ByNumber(0).Name()), "UNSPECIFIED")
}

// ParseReplayImageState reads a name such as "changed" or "REPLAY_IMAGE_STATE_CHANGED". An unknown one gives
// UNSPECIFIED.
func ParseReplayImageState(name string) assayv1.ReplayImageState {
	if number, ok := assayv1.ReplayImageState_value[name]; ok {
		return assayv1.ReplayImageState(number)
	}
	return EnumByName[assayv1.ReplayImageState](name)
}
