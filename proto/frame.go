package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromKey converts a frame key to its message.
func FromKey(k inspection.FrameKey) *assayv1.FrameKey {
	return &assayv1.FrameKey{
		Line:    k.Line,
		Station: k.Station,
		Camera:  k.Camera,
		Session: k.Session,
		Seq:     k.Seq,
	}
}

// ToKey converts a message to a frame key. For nil it returns the zero key, which is invalid.
func ToKey(k *assayv1.FrameKey) inspection.FrameKey {
	return inspection.FrameKey{
		Line:    k.GetLine(),
		Station: k.GetStation(),
		Camera:  k.GetCamera(),
		Session: k.GetSession(),
		Seq:     k.GetSeq(),
	}
}

// HelloKey returns the part of the frame key that all frames of a stream share, taken from the stream's opening Hello
// message. Seq is left at zero.
func HelloKey(h *assayv1.Hello) inspection.FrameKey {
	return inspection.FrameKey{
		Line:    h.GetLine(),
		Station: h.GetStation(),
		Camera:  h.GetCamera(),
		Session: h.GetSession(),
	}
}

// FromFrame converts a frame's metadata to a header message. The header omits the image bytes, which are sent
// separately. It also omits the line, station, camera and session, which are sent once in the stream's Hello message.
func FromFrame(f inspection.Frame) *assayv1.FrameHeader {
	return &assayv1.FrameHeader{
		Seq:         f.Key.Seq,
		Attempt:     fromSize(f.Attempt),
		View:        f.View,
		Reference:   f.Reference,
		Serial:      f.Serial,
		RunId:       f.RunID,
		Lot:         f.Lot,
		WorkOrder:   f.WorkOrder,
		Product:     f.Product,
		Recipe:      f.Recipe,
		CapturedAt:  FromTime(f.CapturedAt),
		Age:         FromDuration(f.Age),
		Encoder:     f.Encoder,
		Budget:      FromDuration(f.Budget),
		Simulated:   f.Simulated,
		Segments:    f.Segments,
		Sensor:      f.Sensor,
		Exposure:    FromDuration(f.Exposure),
		Format:      FromImageFormat(f.Image.Format),
		PixelFormat: uint32(f.Image.PixelFormat),
		Width:       fromSize(f.Image.Width),
		Height:      fromSize(f.Image.Height),
		Stride:      fromSize(f.Image.Stride),

		CameraSettings: string(f.CameraSettings),
		CameraSerial:   f.CameraSerial,

		DeliberateRepeat: f.DeliberateRepeat,
		Sample:           f.Sample,
		Backdated:        f.Backdated,
		SeenArriving:     f.SeenArriving,
		Watched:          f.Watched,
		DateConfirmed:    f.DateConfirmed,
		InView:           FromDuration(f.InView),
		Fields:           f.Fields.Map(),
	}
}

// ToFrame builds a frame from a header message and an optional image. The key identifies the stream that sent the
// header.
//   - A missing attempt number defaults to 1.
//   - A missing format is taken from the image's signature, unless the header describes raw pixels.
//   - A missing recipe stays empty. The caller fills it in from the stream's Hello message.
//   - A faulty field of the plant is dropped. inspection.NewFields says why.
//   - A time budget that has run out becomes one nanosecond, because zero would select the recipe's default budget.
func ToFrame(key inspection.FrameKey, h *assayv1.FrameHeader, image *inspection.Buffer) inspection.Frame {
	key.Seq = h.GetSeq()
	f := inspection.Frame{
		Key:        key,
		Attempt:    int(max(h.GetAttempt(), 1)),
		View:       h.GetView(),
		Reference:  h.GetReference(),
		Serial:     h.GetSerial(),
		RunID:      h.GetRunId(),
		Lot:        h.GetLot(),
		WorkOrder:  h.GetWorkOrder(),
		Product:    h.GetProduct(),
		Recipe:     h.GetRecipe(),
		CapturedAt: ToTime(h.GetCapturedAt()),
		Age:        ToDuration(h.GetAge()),
		Budget:     toBudget(h.GetBudget()),
		Simulated:  h.GetSimulated(),
		Segments:   h.GetSegments(),
		Sensor:     h.GetSensor(),
		Exposure:   ToDuration(h.GetExposure()),
		Image: inspection.Image{
			Format:      ToImageFormat(h.GetFormat()),
			PixelFormat: inspection.PixelFormat(h.GetPixelFormat()),
			Width:       int(h.GetWidth()),
			Height:      int(h.GetHeight()),
			Stride:      int(h.GetStride()),
			Data:        image,
		},
		CameraSettings: inspection.CameraSettings(h.GetCameraSettings()),
		CameraSerial:   h.GetCameraSerial(),

		DeliberateRepeat: h.GetDeliberateRepeat(),
		Sample:           h.GetSample(),
		Backdated:        h.GetBackdated(),
		SeenArriving:     h.GetSeenArriving(),
		Watched:          h.GetWatched(),
		DateConfirmed:    h.GetDateConfirmed(),
		InView:           ToDuration(h.GetInView()),
	}
	f.Fields, _ = inspection.NewFields(h.GetFields())
	if h.GetFormat() == assayv1.ImageFormat_IMAGE_FORMAT_UNSPECIFIED && h.GetPixelFormat() == 0 {
		f.Image.Format = inspection.SniffFormat(image.Bytes())
	}
	if h != nil && h.Encoder != nil {
		encoder := *h.Encoder
		f.Encoder = &encoder
	}
	return f
}

// FromSendTime converts a client's monotonic and wall clock readings to a protobuf message.
func FromSendTime(t inspection.SendTime) *assayv1.SendTime {
	return &assayv1.SendTime{Monotonic: FromDuration(t.Monotonic), Wall: FromTime(t.Wall)}
}

// ToSendTime returns a client's monotonic and wall clock readings, or nil if either is missing.
func ToSendTime(m *assayv1.SendTime) *inspection.SendTime {
	if m.GetMonotonic() == nil || ToTime(m.GetWall()).IsZero() {
		return nil
	}
	return &inspection.SendTime{Monotonic: ToDuration(m.GetMonotonic()), Wall: ToTime(m.GetWall())}
}

// FromAnswer converts a node's answer for a frame to a protobuf message. Of the frame's key, only Seq is sent, because
// the other fields are the same for the whole stream.
func FromAnswer(a inspection.Answer) *assayv1.Answer {
	return &assayv1.Answer{
		Seq:       a.Key.Seq,
		ResultId:  string(a.ID),
		Verdict:   FromVerdict(a.Verdict),
		Effective: FromEffectiveVerdict(a.Effective),
		Judgement: FromJudgement(a.Judgement),
		Recorded:  a.Recorded,
		Repeated:  a.Repeated,
		Duplicate: a.Duplicate,
		Warning:   a.Warning,
	}
}

// ToAnswer converts a message to an answer, using the stream's key to identify the camera.
func ToAnswer(key inspection.FrameKey, a *assayv1.Answer) inspection.Answer {
	key.Seq = a.GetSeq()
	return inspection.Answer{
		ID:        inspection.ResultID(a.GetResultId()),
		Key:       key,
		Verdict:   ToVerdict(a.GetVerdict()),
		Effective: ToEffectiveVerdict(a.GetEffective()),
		Judgement: ToJudgement(a.GetJudgement()),
		Recorded:  a.GetRecorded(),
		Repeated:  a.GetRepeated(),
		Duplicate: a.GetDuplicate(),
		Warning:   a.GetWarning(),
	}
}

// FromAnnounced builds a camera's report that it chose the verdict for frame seq itself. A camera does this when the
// node's answer is late and the production line cannot wait.
func FromAnnounced(seq uint64, a inspection.Announcement, simulated bool) *assayv1.Announced {
	return &assayv1.Announced{
		Seq:       seq,
		Verdict:   FromVerdict(a.Verdict),
		Reason:    string(a.Reason),
		At:        FromTime(a.At),
		Simulated: simulated,
	}
}

// ToAnnounced converts an Announced message, in which a camera reports that it used a fallback verdict. The result's
// Source is always SourceCamera.
func ToAnnounced(a *assayv1.Announced) inspection.Announcement {
	return inspection.Announcement{
		Verdict: ToVerdict(a.GetVerdict()),
		Source:  inspection.SourceCamera,
		Reason:  inspection.Reason(a.GetReason()),
		At:      ToTime(a.GetAt()),
	}
}

// FromGap returns the message for a range of dropped frames. The API calls a gap Dropped.
func FromGap(g inspection.Gap) *assayv1.Dropped {
	return &assayv1.Dropped{
		FirstSeq:  g.First,
		LastSeq:   g.Last,
		Reason:    g.Reason,
		Simulated: g.Simulated,
		At:        FromTime(g.At),
		Serial:    g.Serial,
		RunId:     g.RunID,
		Recipe:    g.Recipe,
		Detail:    g.Detail,
		IsPart:    g.IsPart,
	}
}

// ToGap converts a message to a range of dropped frames, using the stream's key to identify the camera.
func ToGap(key inspection.FrameKey, d *assayv1.Dropped) inspection.Gap {
	key.Seq = 0
	return inspection.Gap{
		Key:       key,
		First:     d.GetFirstSeq(),
		Last:      d.GetLastSeq(),
		Reason:    d.GetReason(),
		Simulated: d.GetSimulated(),
		At:        ToTime(d.GetAt()),
		Serial:    d.GetSerial(),
		RunID:     d.GetRunId(),
		Recipe:    d.GetRecipe(),
		Detail:    d.GetDetail(),
		IsPart:    d.GetIsPart(),
	}
}

// FromLabelledImage copies an image's format and dimensions into f and returns f. The pixels are sent separately, in
// chunks.
func FromLabelledImage(f *assayv1.LabelledFile, im inspection.Image) *assayv1.LabelledFile {
	f.Format = FromImageFormat(im.Format)
	f.PixelFormat = uint32(im.PixelFormat)
	f.Width = fromSize(im.Width)
	f.Height = fromSize(im.Height)
	f.Stride = fromSize(im.Stride)
	return f
}
