package proto

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Upstream is an InspectRequest whose image is kept in a separate buffer to avoid copies. On the wire it is the plain
// protobuf message. Pass it to SendMsg and RecvMsg of a stream that uses a Codec.
//
// When sending, Msg.Frame.Image must be empty if Image is set. The codec takes its own reference to Image and releases
// it once the bytes are written. If Image is nil or empty, Msg is sent unchanged.
//
// When receiving, Msg.Frame.Image is always empty, and Image contains the bytes or is nil. The receiver must Release
// the image. Any previous Image is overwritten without being released.
type Upstream struct {
	Msg   *assayv1.InspectRequest
	Image *inspection.Buffer
}

// MaxHeaderBytes limits the size of a received InspectRequest, excluding its image.
const MaxHeaderBytes = 1 << 20

// These protobuf field numbers are hard-coded for the codec. A test checks them against the generated descriptors.
const (
	requestFrameField protowire.Number = 2
	frameImageField   protowire.Number = 15
)

// errHeader reports a message that exceeds MaxHeaderBytes.
var errHeader = fmt.Errorf("%w: an InspectRequest without its image has more than %d bytes",
	inspection.ErrInvalid, MaxHeaderBytes)

// marshal encodes the message without copying the image.
func (u *Upstream) marshal() (mem.BufferSlice, error) {
	frame := u.Msg.GetFrame()
	switch {
	case frame == nil:
		return nil, errors.New("proto: an Upstream with an Image needs a Frame in its Msg")
	case len(frame.GetImage()) > 0:
		return nil, errors.New("proto: an Upstream has its image in Image and in Msg.Frame.Image: use one")
	}
	header, err := proto.Marshal(frame)
	if err != nil {
		return nil, fmt.Errorf("marshal frame: %w", err)
	}
	size := u.Image.Len()
	head := make([]byte, 0, len(header)+4*10)
	head = protowire.AppendTag(head, requestFrameField, protowire.BytesType)
	head = protowire.AppendVarint(head,
		uint64(len(header)+protowire.SizeTag(frameImageField)+protowire.SizeBytes(size)))
	head = append(head, header...)
	head = protowire.AppendTag(head, frameImageField, protowire.BytesType)
	head = protowire.AppendVarint(head, uint64(size))

	data := append(make(mem.BufferSlice, 0, 3), mem.SliceBuffer(head), zeroCopyBuffer(u.Image))
	if unknown := u.Msg.ProtoReflect().GetUnknown(); len(unknown) > 0 {
		data = append(data, mem.SliceBuffer(unknown))
	}
	return data, nil
}

// zeroCopyBuffer wraps an image for gRPC without copying. The wrapper keeps a reference to the image until gRPC has
// written the bytes. A small image is copied instead, because gRPC does not count references to small buffers.
func zeroCopyBuffer(image *inspection.Buffer) mem.Buffer {
	data := image.Bytes()
	if mem.IsBelowBufferPoolingThreshold(len(data)) {
		return mem.SliceBuffer(slices.Clone(data))
	}
	data = data[:len(data):len(data)]
	return mem.NewBuffer(&data, releaser{image.Ref()})
}

// releaser is a mem.BufferPool whose Put releases an image reference.
type releaser struct{ image *inspection.Buffer }

func (r releaser) Get(n int) *[]byte {
	b := make([]byte, n)
	return &b
}
func (r releaser) Put(*[]byte) { r.image.Release() }

// unmarshal parses a fragmented InspectRequest into u.Msg, and extracts the image into u.Image. It follows protobuf's
// rules for duplicate fields. If the image occurs twice, the last occurrence wins. If another field of the oneof
// follows the frame, the image is discarded.
func (u *Upstream) unmarshal(data mem.BufferSlice, pool *bufferPool) error {
	c := wireReader{data: data, remaining: data.Len()}
	var (
		rest    []byte // the message without its image
		image   span
		scratch []byte
	)
	for c.remaining > 0 {
		num, typ, err := c.tag()
		if err != nil {
			return err
		}
		if typ != protowire.BytesType || num != requestFrameField {
			if typ == protowire.BytesType && isRequestMember(num) {
				image = span{}
			}
			if rest, err = c.copyField(rest, typ); err != nil {
				return err
			}
			continue
		}
		if scratch, err = c.readFrame(scratch[:0], &image); err != nil {
			return err
		}
		rest = protowire.AppendTag(rest, num, typ)
		if rest = protowire.AppendBytes(rest, scratch); len(rest) > MaxHeaderBytes {
			return errHeader
		}
	}
	msg := &assayv1.InspectRequest{}
	if proto.Unmarshal(rest, msg) != nil {
		markInvalidFields(rest, fieldsPath)
		if err := proto.Unmarshal(rest, msg); err != nil {
			return err
		}
	}
	u.Msg = msg
	u.Image = nil
	if image.size > 0 {
		u.Image = pool.join(data, image)
	}
	return nil
}

// readFrame reads a Frame field whose tag has already been consumed. It appends all the frame's fields except the image
// to `rest`. The image's bytes are skipped, and their position is stored in *image. If there are several images, the
// last one wins.
func (c *wireReader) readFrame(rest []byte, image *span) ([]byte, error) {
	size, err := c.length()
	if err != nil {
		return nil, err
	}
	end := c.remaining - size
	for c.remaining > end {
		num, typ, err := c.tag()
		if err != nil {
			return nil, err
		}
		if num != frameImageField || typ != protowire.BytesType {
			if rest, err = c.copyField(rest, typ); err != nil {
				return nil, err
			}
			continue
		}
		n, err := c.length()
		if err != nil {
			return nil, err
		}
		*image = span{start: c.consumed, size: n}
		c.skip(n)
	}
	if c.remaining < end { // a field ran over the frame's end
		return nil, io.ErrUnexpectedEOF
	}
	return rest, nil
}

// isRequestMember reports whether num is a field of InspectRequest's oneof other than the frame.
func isRequestMember(num protowire.Number) bool {
	return num >= 1 && num <= 6 && num != requestFrameField
}
