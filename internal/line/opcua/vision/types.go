// Package vision exposes a station as a VisionSystemType object of OPC 40100-1 (Machine Vision), version 1.0. This
// gives PLCs a standard way to request inspections and read the results. The package keeps no state that a restart
// could lose.
package vision

import (
	"fmt"
	"strings"

	"github.com/assay-vision/assay/internal/line/opcua/ua"
)

// These are the URI of the Machine Vision namespace, and the index that Load gives that namespace.
const (
	NamespaceURI = "http://opcfoundation.org/UA/MachineVision"
	namespace    = 3
)

// These are the numeric node IDs of object and event types in the Machine Vision standard.
const (
	visionSystemType    = 1003
	jobStartedEvent     = 1013
	stateChangedEvent   = 1018
	errorEvent          = 1019
	errorResolvedEvent  = 1020
	recipePreparedEvent = 1022
	readyEvent          = 1023
	resultReadyEvent    = 1024
)

// idType selects one of the ID structures of the OPC UA Machine Vision standard, such as the structure for part IDs or
// for job IDs. Its value is the OPC UA NodeId of the structure's binary encoding.
type idType uint32

const (
	externalRecipeID idType = 5002
	measID           idType = 5006
	jobID            idType = 5008
	partID           idType = 5013
	configurationID  idType = 5090
	productID        idType = 5224
	internalRecipeID idType = 5268
	resultID         idType = 5274
)

// These are the node IDs of the binary encodings for the processing-times and result structures.
const (
	processingTimesEncoding = 5016
	resultEncoding          = 5018
)

// noHandle and noError are return values of OPC UA methods. Assay always returns noHandle: a real handle would protect
// a result from deletion, but only the retention settings decide when results are deleted.
const (
	noHandle = uint32(0)
	noError  = int32(0)
)

func node(number uint32) ua.NodeID { return ua.NodeID{Namespace: namespace, Number: number} }

func name(text string) ua.Name { return ua.Name{Namespace: namespace, Text: text} }

// hasOptions reports whether this kind of identifier has optional fields. If so, its encoding begins with a bit mask of
// the fields that are present.
func (t idType) hasOptions() bool { return t != jobID && t != resultID }

// of encodes id as an OPC UA structure of type t. Optional fields are omitted.
func (t idType) of(id string) ua.Structure {
	var e ua.Encoder
	if t.hasOptions() {
		e.Put(uint32(0))
	}
	e.Put(id)
	return ua.Structure{Encoding: node(uint32(t)), Body: e.Bytes}
}

func invalid(reason string) error { return fmt.Errorf("%s (%w)", reason, ua.BadInvalidArgument) }

// arguments reads the inputs of an OPC UA method call in order. If an input is missing or invalid, err is set to a
// BadInvalidArgument error.
type arguments struct {
	rest []any
	err  error
}

// next consumes the next argument as a T. It returns the zero value for a null argument.
func next[T any](a *arguments) T {
	var value T
	if len(a.rest) == 0 {
		a.err = ua.BadInvalidArgument
		return value
	}
	value, ok := a.rest[0].(T)
	if !ok && a.rest[0] != nil {
		a.err = ua.BadInvalidArgument
	}
	a.rest = a.rest[1:]
	return value
}

// id reads the next argument as an identifier of kind t. It returns the identifier's text without surrounding spaces,
// or "" for a null argument.
func (a *arguments) id(t idType) string {
	s := next[ua.Structure](a)
	if s.Encoding == (ua.NodeID{}) {
		return ""
	}
	d := ua.Decoder{Bytes: s.Body}
	if t.hasOptions() {
		d.Uint32()
	}
	id := d.String()
	if d.Err != nil || s.Encoding != node(uint32(t)) {
		a.err = ua.BadInvalidArgument
	}
	return strings.TrimSpace(id)
}

// absent reads the next argument, and sets a.err unless it is empty. It is for identifiers that Assay does not support,
// because silently ignoring one would mislead the client.
func (a *arguments) absent(t idType) {
	if a.id(t) != "" {
		a.err = invalid("Assay keeps no id of a measurement, product or configuration: leave it empty")
	}
}

// These constants limit the page size and the start index in methods that return a list.
const (
	maxPage       = 100
	maxStartIndex = 10_000
)

// page consumes MaxResults and StartIndex, and returns the half-open range [start, end).
func (a *arguments) page() (start, end int) {
	size := next[uint32](a)
	first := next[uint32](a)
	if size == 0 || size > maxPage {
		size = maxPage
	}
	if first > maxStartIndex {
		a.err = invalid(fmt.Sprintf("StartIndex is above %d: narrow the filter", maxStartIndex))
	}
	return int(first), int(first) + int(size)
}

// cut returns list[start:end], clamped to the list's length. It also reports whether that page reaches the end of the
// list.
func cut[T any](list []T, start, end int) (page []T, complete bool) {
	return list[min(start, len(list)):min(end, len(list))], len(list) <= end
}
