// Package inferencepb holds the gRPC messages of the Open Inference Protocol.
package inferencepb

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/assay-vision/assay/inspection"
)

// maxHeader limits the bytes of a request that are not tensor data. Unmarshalled, they take up to 60 times as much.
const maxHeader = 64 << 10

// CheckWire checks an encoded request without allocating. It exempts the message from the small size limit of
// proto.Codec. The error wraps inspection.ErrInvalid.
func (*ModelInferRequest) CheckWire(wire []byte) error {
	const inputs, contents, raw = 5, 5, 7
	if header := len(wire) - payload(wire, raw) - payload(wire, inputs, contents); header > maxHeader {
		return fmt.Errorf("%w: the request has %d bytes besides its tensor data: send at most %d",
			inspection.ErrInvalid, header, maxHeader)
	}
	return nil
}

// payload sums the lengths of the fields at a path of field numbers, up to the first malformed one.
func payload(wire []byte, path ...protowire.Number) (sum int) {
	if len(path) == 0 {
		return len(wire)
	}
	for {
		number, kind, n := protowire.ConsumeField(wire)
		if n < 0 {
			return sum
		}
		if number == path[0] && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(wire)
			value, _ := protowire.ConsumeBytes(wire[tag:])
			sum += payload(value, path[1:]...)
		}
		wire = wire[n:]
	}
}
