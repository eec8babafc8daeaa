package ingest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protowire"
	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// readChunk is how many bytes of a request are taken from gRPC at a time. Reading all at once would keep a second copy
// of the image in memory.
const readChunk = 256 << 10

// messageReader is the part of grpc-go's transport stream that reads a message's length prefix apart from the message.
// The public API reveals a request's size only after it has read the whole request, which is too late for the Budget.
// If a new version of grpc-go changes these methods, every test of InspectImage fails.
type messageReader interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
}

// withUnreadRequests returns a copy of the service whose unary methods get an empty request, which they must read
// themselves. The server's interceptors still apply.
func withUnreadRequests(service grpc.ServiceDesc) *grpc.ServiceDesc {
	service.Methods = slices.Clone(service.Methods)
	for i, method := range service.Methods {
		service.Methods[i].Handler = func(
			impl any, ctx context.Context, _ func(any) error, intercept grpc.UnaryServerInterceptor,
		) (any, error) {
			return method.Handler(impl, ctx, func(any) error { return nil }, intercept)
		}
	}
	return &service
}

// InspectImage implements assayv1.InspectionServiceServer. The request is still empty when InspectImage is called; see
// withUnreadRequests.
func (s *InspectionService) InspectImage(
	ctx context.Context,
	request *assayv1.InspectImageRequest,
) (*assayv1.InspectImageResponse, error) {
	began := time.Now()
	body := s.newCallBody(ctx)
	var isCompressed bool
	read := func() (err error) {
		isCompressed, err = body.readMessage(ctx)
		return err
	}
	if err := readInTime(read, body.free); err != nil {
		return nil, err
	}
	message := inspection.NewBuffer(body.free, body.bytes())
	if isCompressed { // gRPC has already refused every encoding but gzip.
		unpacked, err := s.gunzip(body.owner, message.Bytes())
		if message.Release(); err != nil {
			return nil, err
		}
		message = unpacked
	}
	data, err := unmarshalCall(message.Bytes(), request)
	file := inspection.NewBuffer(message.Release, data)
	defer file.Release()
	if err != nil {
		return nil, fmt.Errorf("%w: the message is not an InspectImageRequest: %w", inspection.ErrInvalid, err)
	}
	if err := adoptIdempotencyKeys(request, metadata.ValueFromIncomingContext(ctx, "idempotency-key")); err != nil {
		return nil, err
	}
	return s.inspectCall(ctx, call{request: request, file: file, began: began})
}

// uploadTimeout limits how long a request may take to arrive, because its bytes count against the Budget meanwhile.
const uploadTimeout = time.Minute

// readInTime calls read, and gives up after uploadTimeout. After any error, it calls free as soon as read has returned.
// A stalled read returns when the gRPC call ends.
func readInTime(read func() error, free func()) error {
	done := make(chan error, 1)
	go func() { done <- inspection.CatchPanic(read) }()
	timeout := time.NewTimer(uploadTimeout)
	defer timeout.Stop()
	select {
	case err := <-done:
		if err != nil {
			free()
		}
		return err
	case <-timeout.C:
		go func() {
			<-done //nolint:errcheck // The caller already has its answer.
			free()
		}()
		return errIncomplete
	}
}

// readMessage fills the body with the request message of the gRPC call that ctx belongs to, as it was sent.
func (b *callBody) readMessage(ctx context.Context) (isCompressed bool, _ error) {
	from, ok := grpc.ServerTransportStreamFromContext(ctx).(messageReader)
	if !ok {
		return false, errors.New("this version of grpc-go cannot read a message's length prefix")
	}
	var prefix [5]byte // a flag for compression, and the message's length
	if from.ReadMessageHeader(prefix[:]) != nil {
		return false, errIncomplete
	}
	if err := b.grow(int64(binary.BigEndian.Uint32(prefix[1:]))); err != nil {
		return false, err
	}
	for chunk := range slices.Chunk(b.bytes(), readChunk) {
		data, err := from.Read(len(chunk))
		if err != nil {
			return false, errIncomplete
		}
		data.CopyTo(chunk)
		data.Free()
	}
	return prefix[0] != 0, nil
}

// unmarshalCall decodes all fields but the image into request. It returns the image as a part of wire, to avoid a copy.
func unmarshalCall(wire []byte, request *assayv1.InspectImageRequest) (image []byte, _ error) {
	imageField := request.ProtoReflect().Descriptor().Fields().ByName("image").Number()
	var others []byte
	for len(wire) > 0 {
		number, kind, size := protowire.ConsumeField(wire)
		switch {
		case size < 0:
			return nil, protowire.ParseError(size)
		case number == imageField && kind == protowire.BytesType:
			_, _, tagSize := protowire.ConsumeTag(wire)
			image, _ = protowire.ConsumeBytes(wire[tagSize:])
		case len(others)+size > proto.MaxHeaderBytes:
			return nil, fmt.Errorf("it has more than %d bytes besides the image", proto.MaxHeaderBytes)
		default:
			others = append(others, wire[:size]...)
		}
		wire = wire[size:]
	}
	return image, pb.Unmarshal(others, request)
}
