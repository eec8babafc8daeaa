package beltteach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Feature serves the teaching of belts, and deletes the videos that are no longer used.
func (s *Service) Feature() api.Feature {
	mount := func(host *api.Host) {
		h := handlers{Host: host, service: s}
		assayv1.RegisterBeltTeachingServiceServer(h.GRPC, h)
		h.HTTP.Handle("POST /v1/belt-videos", httpjson.LongRunning(h.Errors, httpjson.Answer(h.Errors, h.handleUpload)))
	}
	return api.Feature{Mount: mount, Run: s.expireVideos}
}

type handlers struct {
	assayv1.UnsafeBeltTeachingServiceServer
	*api.Host
	service *Service
}

type uploadStream = grpc.ClientStreamingServer[assayv1.UploadBeltVideoRequest, assayv1.BeltVideo]

func (h handlers) UploadBeltVideo(stream uploadStream) error {
	resp, err := h.add(stream.Context(), func(_ context.Context, v *video) error {
		return v.receive(&chunkReader{stream: stream}) //nolint:contextcheck // The video outlives its upload.
	})
	if err != nil {
		return h.Errors.Status(stream.Context(), "UploadBeltVideo", err)
	}
	return stream.SendAndClose(resp)
}

// chunkReader reads the bytes of an upload.
type chunkReader struct {
	stream uploadStream
	rest   []byte
}

func (r *chunkReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		m, err := r.stream.Recv()
		if errors.Is(err, io.EOF) {
			return 0, io.EOF
		} else if err != nil {
			return 0, context.Canceled
		}
		r.rest = m.GetData()
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (h handlers) handleUpload(_ http.ResponseWriter, r *http.Request) (*assayv1.BeltVideo, error) {
	if r.ContentLength > maxVideoBytes {
		return nil, errTooLarge
	}
	if err := api.CheckRoomForBody(r); err != nil {
		return nil, err
	}
	var file io.Reader
	form, err := r.MultipartReader()
	if err == nil {
		file, err = form.NextPart()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: send a multipart form whose only field has the video file", inspection.ErrInvalid)
	}
	return h.add(r.Context(), func(_ context.Context, v *video) error {
		err := v.receive(file) //nolint:contextcheck // The video outlives its upload.
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return fmt.Errorf("%w: the form ends within the video: send it again", inspection.ErrInvalid)
		}
		return err
	})
}

func (h handlers) RecordBeltVideo(ctx context.Context, r *assayv1.RecordBeltVideoRequest) (*assayv1.BeltVideo, error) {
	length := cmp.Or(r.GetDuration().AsDuration(), defaultRecording)
	if length < 0 || length > maxRecording {
		return nil, fmt.Errorf("%w: the duration is %v: give at most %v", inspection.ErrInvalid, length, maxRecording)
	}
	return h.add(ctx, func(ctx context.Context, v *video) error {
		return v.record(ctx, length, func(ctx context.Context, after string) (*assayv1.CameraPreview, error) {
			return h.Agents.WholeImage(
				ctx,
				&assayv1.GetPreviewRequest{Id: r.GetAgent(), Name: r.GetCamera(), After: after},
			)
		})
	})
}

// add keeps a new video, whose frames `fill` provides.
func (h handlers) add(ctx context.Context, fill func(context.Context, *video) error) (*assayv1.BeltVideo, error) {
	return api.AbortOnDrain(ctx, h.Drain, func(ctx context.Context) (*assayv1.BeltVideo, error) {
		v := &video{}
		err := fill(ctx, v)
		if err == nil {
			err = v.index(ctx)
		}
		if err != nil {
			v.close()
			return nil, err
		}
		h.service.keep(ctx, v)
		m := &assayv1.BeltVideo{Id: v.id, Size: proto.FromPixelSize(v.size), Shortened: v.shortened}
		for _, at := range v.previews.times {
			m.Seconds = append(m.Seconds, (at - v.previews.times[0]).Seconds())
		}
		return m, nil
	})
}

func (h handlers) GetBeltFrame(_ context.Context, r *assayv1.GetBeltFrameRequest) (*assayv1.BeltFrame, error) {
	v, err := h.service.video(r.GetId())
	if err != nil {
		return nil, err
	}
	jpeg, err := v.previews.read(int(r.GetFrame()))
	return &assayv1.BeltFrame{Jpeg: jpeg}, err
}

func (h handlers) ProposeBelt(ctx context.Context, r *assayv1.ProposeBeltRequest) (*assayv1.BeltProposal, error) {
	p := &proposal{product: r.GetRecipe(), by: api.AuthorName(ctx, r.GetBy())}
	p.belt = *proto.ToBelt(&assayv1.Belt{
		Box:       r.GetBox(),
		Direction: r.GetDirection(),
		Line:      r.GetLine(),
		MaxSpeed:  r.GetMaxSpeed(),
		Window:    r.GetWindow(),
	})
	for _, m := range r.GetMarked() {
		p.marked = append(
			p.marked,
			markedFrame{Frame: int(m.GetFrame()), Parts: proto.MapSlice(m.GetParts(), proto.ToBox)},
		)
	}
	v, err := h.service.video(r.GetId())
	if err = cmp.Or(err, api.ValidateAuthor(p.by, ""), inspection.ValidName("recipe", p.product)); err != nil {
		return nil, err
	}
	return api.AbortOnDrain(ctx, h.Drain, func(ctx context.Context) (*assayv1.BeltProposal, error) {
		if err := h.service.propose(ctx, v, p); err != nil {
			return nil, err
		}
		return fromProposal(p), nil
	})
}

func fromProposal(p *proposal) *assayv1.BeltProposal {
	const median = 0.5
	m := &assayv1.BeltProposal{
		Belt:      proto.FromBelt(&p.belt),
		Speed:     float64(round(p.speed(median))),
		Parts:     proto.FromInt(len(p.parts)),
		CutParts:  proto.FromInt(p.cutParts()),
		LostParts: proto.FromInt(p.lost),
		Warnings:  proto.MapSlice(p.warnings(), proto.FromProblem),
	}
	whole := func(x float64) float64 { return float64(round(x)) } // Whole numbers keep the JSON short.
	for _, step := range p.steps {
		frame := &assayv1.TrackedFrame{Frame: proto.FromInt(step.frame), Count: proto.FromInt(step.count)}
		for _, t := range step.tracks {
			if t.Seen {
				box := &assayv1.Box{X1: whole(t.Box.X1), Y1: whole(t.Box.Y1), X2: whole(t.Box.X2), Y2: whole(t.Box.Y2)}
				frame.Parts = append(
					frame.Parts,
					&assayv1.TrackedPart{Track: proto.FromInt(t.ID), Box: box, Counted: t.Counted},
				)
			}
		}
		m.Frames = append(m.Frames, frame)
	}
	return m
}

func (h handlers) GetBeltWindows(ctx context.Context, r *assayv1.GetBeltWindowsRequest) (*assayv1.BeltWindows, error) {
	v, err := h.service.video(r.GetId())
	if err != nil {
		return nil, err
	}
	return api.AbortOnDrain(ctx, h.Drain, func(ctx context.Context) (*assayv1.BeltWindows, error) {
		v.working.Lock()
		defer v.working.Unlock()
		windows, _, err := v.cut(ctx)
		files := proto.MapSlice(windows, func(im inspection.Image) []byte { return im.Data.Bytes() })
		return &assayv1.BeltWindows{Windows: files}, err
	})
}

func (h handlers) AcceptBelt(ctx context.Context, r *assayv1.AcceptBeltRequest) (*assayv1.AcceptBeltResponse, error) {
	by := api.AuthorName(ctx, r.GetBy())
	v, err := h.service.video(r.GetId())
	if err = cmp.Or(err, api.ValidateAuthor(by, "")); err != nil {
		return nil, err
	}
	return api.AbortOnDrain(ctx, h.Drain, func(ctx context.Context) (*assayv1.AcceptBeltResponse, error) {
		out, err := h.service.accept(ctx, v, by, !r.GetNoWindows())
		return &assayv1.AcceptBeltResponse{Yaml: out.section, Items: out.items, Draft: out.draft}, err
	})
}
