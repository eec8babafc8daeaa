package httpjson

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
)

// maxQueryBytes limits the length of a query string. It leaves room for every parameter at its maximum length,
// percent-encoded.
const maxQueryBytes = 40 << 10

// Parameter is one parameter of a URL.
type Parameter struct {
	Set      func(text string) error // parses and stores the value, or returns ErrInvalid
	Repeated bool
}

// Parameters maps names to the URL parameters that a route accepts.
type Parameters map[string]Parameter

// ParametersOf returns a URL parameter for each field of m that can be parsed from text. Parameters use the .proto
// field names, except that the field "verdicts" becomes "verdict". The fields of a nested message called "filter"
// become top-level parameters. Each entry of the map "fields" is given as field=NAME=VALUE.
func ParametersOf(m proto.Message) Parameters {
	params := Parameters{}
	params.add(m.ProtoReflect().Descriptor(), m.ProtoReflect)
	return params
}

// add defines a URL parameter for each field of the message type `of`. Setting a parameter calls message() to get the
// message to fill in. This is done lazily, so that a nested filter stays nil unless the URL sets one of its fields.
func (params Parameters) add(of protoreflect.MessageDescriptor, message func() protoreflect.Message) {
	for i := range of.Fields().Len() {
		field := of.Fields().Get(i)
		name := string(field.Name())
		switch name {
		case "filter":
			params.add(field.Message(), func() protoreflect.Message { return message().Mutable(field).Message() })
		case "verdicts":
			name = "verdict"
		case "fields":
			if field.IsMap() {
				set := func(text string) error { return setEntry(message().Mutable(field).Map(), text) }
				params["field"] = Parameter{Set: set, Repeated: true}
			}
		}
		parse := parserOf(field)
		if parse == nil {
			continue
		}
		set := func(text string) error {
			value, err := parse(text)
			switch {
			case err != nil:
			case field.IsList():
				message().Mutable(field).List().Append(value)
			default:
				message().Set(field, value)
			}
			return err
		}
		params[name] = Parameter{Set: set, Repeated: field.IsList()}
	}
}

// setEntry adds NAME=VALUE to a map of strings. Any error wraps ErrInvalid.
func setEntry(entries protoreflect.Map, text string) error {
	name, value, err := inspection.SplitField(text)
	if err != nil {
		return err
	}
	key := protoreflect.ValueOfString(name).MapKey()
	if entries.Has(key) && entries.Get(key).String() != value {
		return fmt.Errorf("%w: %.40q has two different values: give one", inspection.ErrInvalid, name)
	}
	entries.Set(key, protoreflect.ValueOfString(value))
	return nil
}

// Read sets the parameters from a query string. Any error wraps ErrInvalid and says which parameter is wrong.
func (params Parameters) Read(raw string) error {
	if len(raw) > maxQueryBytes {
		return fmt.Errorf("%w: the query has %d bytes: at most %d are allowed",
			inspection.ErrInvalid, len(raw), maxQueryBytes)
	}
	values, err := url.ParseQuery(raw)
	if err != nil {
		return fmt.Errorf("%w: the query is not well formed: %w", inspection.ErrInvalid, err)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) { // sorted, so that the error is deterministic
		param, ok := params[name]
		switch {
		case len(params) == 0:
			return fmt.Errorf("%w: unknown parameter %q: this route takes none", inspection.ErrInvalid, name)
		case !ok:
			known := strings.Join(slices.Sorted(maps.Keys(params)), ", ")
			return fmt.Errorf("%w: unknown parameter %q: use %s", inspection.ErrInvalid, name, known)
		case len(values[name]) > 1 && !param.Repeated:
			return fmt.Errorf("%w: parameter %s is given %d times", inspection.ErrInvalid, name, len(values[name]))
		}
		for _, text := range values[name] {
			if err := param.Set(text); err != nil {
				return fmt.Errorf("parameter %s: %w", name, err)
			}
		}
	}
	return nil
}

// parser converts the text of a URL parameter to a protobuf value.
type parser func(text string) (protoreflect.Value, error)

// parserOf returns the parser for a field's type, or nil if the type is not supported in URLs.
func parserOf(field protoreflect.FieldDescriptor) parser {
	switch field.Kind() {
	case protoreflect.StringKind:
		return func(text string) (protoreflect.Value, error) { return protoreflect.ValueOfString(text), nil }
	case protoreflect.BoolKind:
		return func(text string) (protoreflect.Value, error) {
			b, err := strconv.ParseBool(text)
			return protoreflect.ValueOfBool(b), explain(err, text, "true or false")
		}
	case protoreflect.Int32Kind:
		return func(text string) (protoreflect.Value, error) {
			n, err := strconv.ParseInt(text, 10, 32)
			return protoreflect.ValueOfInt32(int32(n)), explain(err, text, "a number")
		}
	case protoreflect.Uint32Kind:
		return func(text string) (protoreflect.Value, error) {
			n, err := strconv.ParseUint(text, 10, 32)
			return protoreflect.ValueOfUint32(uint32(n)), explain(err, text, "a number from 0 to 4294967295")
		}
	case protoreflect.Uint64Kind:
		return func(text string) (protoreflect.Value, error) {
			n, err := strconv.ParseUint(text, 10, 64)
			return protoreflect.ValueOfUint64(n), explain(err, text, "a number")
		}
	case protoreflect.DoubleKind:
		return func(text string) (protoreflect.Value, error) {
			x, err := strconv.ParseFloat(text, 64)
			return protoreflect.ValueOfFloat64(x), explain(err, text, "a number")
		}
	case protoreflect.EnumKind:
		return func(text string) (protoreflect.Value, error) { return parseEnum(field.Enum().Values(), text) }
	case protoreflect.MessageKind:
		return wellKnownParsers[field.Message().FullName()]
	default:
		return nil
	}
}

var wellKnownParsers = map[protoreflect.FullName]parser{
	"google.protobuf.Timestamp": func(text string) (protoreflect.Value, error) {
		t, err := ParseTime(text)
		return protoreflect.ValueOfMessage(timestamppb.New(t).ProtoReflect()), err
	},
	"google.protobuf.Duration": func(text string) (protoreflect.Value, error) {
		d, err := time.ParseDuration(text)
		return protoreflect.ValueOfMessage(
				durationpb.New(d).ProtoReflect(),
			), explain(
				err,
				text,
				"a duration such as 30s",
			)
	},
}

// ParseTime parses a time in RFC 3339 format. Any error wraps ErrInvalid.
func ParseTime(text string) (time.Time, error) {
	// Restore the plus sign of a zone offset such as +02:00. URL decoding turns an unescaped plus sign into a space.
	t, err := time.Parse(time.RFC3339Nano, strings.Replace(text, " ", "+", 1))
	return t, explain(err, text, "a time such as 2026-01-31T08:00:00Z")
}

// parseEnum parses the name of an enum value. The name is case-insensitive and the enum's prefix is optional, so both
// "VERDICT_FAIL" and "fail" are accepted.
func parseEnum(values protoreflect.EnumValueDescriptors, text string) (protoreflect.Value, error) {
	zero := string(values.Get(0).Name())
	prefix := zero[:strings.LastIndex(zero, "_")+1]
	name := prefix + strings.TrimPrefix(strings.ToUpper(text), prefix)
	if value := values.ByName(protoreflect.Name(name)); value != nil {
		return protoreflect.ValueOfEnum(value.Number()), nil
	}
	var names []string
	for i := range values.Len() {
		if name := strings.TrimPrefix(string(values.Get(i).Name()), prefix); name != "UNSPECIFIED" {
			names = append(names, name)
		}
	}
	return protoreflect.Value{}, explain(strconv.ErrSyntax, text, "one of "+strings.Join(names, ", "))
}

// explain replaces a parse error with an error that describes the expected format.
func explain(err error, text, want string) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %.80q is not %s", inspection.ErrInvalid, text, want)
}
