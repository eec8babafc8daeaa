package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromResult returns the message for a result. The storage location (Image.Ref) is omitted.
func FromResult(r inspection.Result) *assayv1.Result {
	f := r.Frame
	return &assayv1.Result{
		Id:        string(r.ID),
		Key:       FromKey(f.Key),
		Effective: FromEffectiveVerdict(r.Effective),
		Frame: &assayv1.FrameInfo{
			View:        f.View,
			Reference:   f.Reference,
			Serial:      f.Serial,
			RunId:       f.RunID,
			Lot:         f.Lot,
			WorkOrder:   f.WorkOrder,
			Product:     f.Product,
			Recipe:      f.Recipe,
			CapturedAt:  FromTime(f.CapturedAt),
			Encoder:     f.Encoder,
			Attempt:     fromSize(f.Attempt),
			Budget:      FromDuration(f.Budget),
			Sensor:      f.Sensor,
			Calibration: int32(f.Calibration),
			LocalTime:   FromLocalTime(f.LocalTime),
			Expiry:      f.Expiry,
			Fields:      f.Fields.Map(),

			CameraSettings: string(f.CameraSettings),
			Window:         fromBeltWindow(f.Window),
		},
		Image:        FromImageInfo(r.Image),
		Judgements:   MapSlice(r.Judgements, FromJudgement),
		Announced:    MapSlice(r.Announced, fromAnnouncement),
		Dispositions: MapSlice(r.Dispositions, fromDisposition),
		Received:     FromTime(r.Received),
		Recorded:     FromTime(r.Recorded),
		Revision:     r.Revision,
		Simulated:    f.Simulated,
		Node:         r.Node,
		Number:       r.Number,
		Superseded:   r.Superseded,
		Master:       r.IsChallengePart,
		Stopped:      r.Refusal != nil,
		Refusal:      fromRefusal(r.Refusal),
	}
}

// ToResult converts a protobuf message to a Result. Frame.Image gets the image's format and dimensions, but no pixel
// data.
func ToResult(m *assayv1.Result) inspection.Result {
	f := m.GetFrame()
	image := ToImageInfo(m.GetImage())
	r := inspection.Result{
		ID: inspection.ResultID(m.GetId()),
		Frame: inspection.Frame{
			Key:         ToKey(m.GetKey()),
			Attempt:     int(f.GetAttempt()),
			View:        f.GetView(),
			Reference:   f.GetReference(),
			Serial:      f.GetSerial(),
			RunID:       f.GetRunId(),
			Lot:         f.GetLot(),
			WorkOrder:   f.GetWorkOrder(),
			Product:     f.GetProduct(),
			Recipe:      f.GetRecipe(),
			CapturedAt:  ToTime(f.GetCapturedAt()),
			Budget:      ToDuration(f.GetBudget()),
			Sensor:      f.GetSensor(),
			Calibration: int(f.GetCalibration()),
			LocalTime:   toLocalTime(f.GetLocalTime()),
			Expiry:      f.GetExpiry(),
			Fields:      inspection.RecordedFields(f.GetFields()),
			Simulated:   m.GetSimulated(),
			Image: inspection.Image{
				Format:      image.Format,
				PixelFormat: image.PixelFormat,
				Width:       image.Width,
				Height:      image.Height,
				Stride:      image.Stride,
			},
			CameraSettings: inspection.CameraSettings(f.GetCameraSettings()),
			Window:         toBeltWindow(f.GetWindow()),
		},
		Image:           image,
		Judgements:      MapSlice(m.GetJudgements(), ToJudgement),
		Announced:       MapSlice(m.GetAnnounced(), toAnnouncement),
		Dispositions:    MapSlice(m.GetDispositions(), toDisposition),
		Effective:       ToEffectiveVerdict(m.GetEffective()),
		Received:        ToTime(m.GetReceived()),
		Recorded:        ToTime(m.GetRecorded()),
		Revision:        m.GetRevision(),
		Node:            m.GetNode(),
		Number:          m.GetNumber(),
		Superseded:      m.GetSuperseded(),
		IsChallengePart: m.GetMaster(),
		Refusal:         toRefusal(m.GetRefusal()),
	}
	if f != nil && f.Encoder != nil {
		encoder := *f.Encoder
		r.Frame.Encoder = &encoder
	}
	return r
}

// FromImageInfo converts image metadata to its message, omitting the storage location.
func FromImageInfo(i inspection.ImageInfo) *assayv1.ImageInfo {
	return &assayv1.ImageInfo{
		Format:      FromImageFormat(i.Format),
		PixelFormat: uint32(i.PixelFormat),
		Width:       fromSize(i.Width),
		Height:      fromSize(i.Height),
		Stride:      fromSize(i.Stride),
		Size:        i.Size,
		Xxh128:      i.XXH128,
		Sha256:      i.SHA256,
		State:       FromImageState(i.State),
		Node:        i.Node,
	}
}

// ToImageInfo converts a message to image metadata.
func ToImageInfo(i *assayv1.ImageInfo) inspection.ImageInfo {
	return inspection.ImageInfo{
		Format:      inspection.ImageFormat(validOrZero(i.GetFormat(), assayv1.ImageFormat_name)),
		PixelFormat: inspection.PixelFormat(i.GetPixelFormat()),
		Width:       int(i.GetWidth()),
		Height:      int(i.GetHeight()),
		Stride:      int(i.GetStride()),
		Size:        i.GetSize(),
		XXH128:      i.GetXxh128(),
		SHA256:      i.GetSha256(),
		State:       ToImageState(i.GetState()),
		Node:        i.GetNode(),
	}
}

func fromAnnouncement(a inspection.Announcement) *assayv1.Announcement {
	return &assayv1.Announcement{
		Verdict: FromVerdict(a.Verdict),
		Source:  FromSource(a.Source),
		Reason:  string(a.Reason),
		At:      FromTime(a.At),
	}
}

func toAnnouncement(a *assayv1.Announcement) inspection.Announcement {
	return inspection.Announcement{
		Verdict: ToVerdict(a.GetVerdict()),
		Source:  ToSource(a.GetSource()),
		Reason:  inspection.Reason(a.GetReason()),
		At:      ToTime(a.GetAt()),
	}
}

func fromDisposition(d inspection.Disposition) *assayv1.Disposition {
	return &assayv1.Disposition{
		Id:          d.ID,
		Kind:        FromDispositionKind(d.Kind),
		Judgement:   FromInt(d.Judgement),
		DefectId:    FromInt(d.DefectID),
		WithdrawnId: d.Of,
		Class:       d.Class,
		ClassNumber: FromInt(d.ClassNumber),
		Code:        d.Code,
		Box:         fromOptionalBox(d.Box),
		Blind:       d.Blind,
		Operator:    d.Operator,
		Comment:     d.Comment,
		At:          FromTime(d.At),
		Revision:    d.Revision,
		BulkId:      d.Bulk,
	}
}

// fromOptionalBox returns the message for a box, and nil for the zero box.
func fromOptionalBox(b inspection.Box) *assayv1.Box {
	if b == (inspection.Box{}) {
		return nil
	}
	return FromBox(b)
}

func toDisposition(d *assayv1.Disposition) inspection.Disposition {
	return inspection.Disposition{
		ID:        d.GetId(),
		Kind:      ToDispositionKind(d.GetKind()),
		Judgement: int(d.GetJudgement()),
		DefectID:  int(d.GetDefectId()),
		Of:        d.GetWithdrawnId(),
		Class:     d.GetClass(),
		Code:      d.GetCode(),
		Box:       ToBox(d.GetBox()),
		Blind:     d.GetBlind(),
		Operator:  d.GetOperator(),
		Comment:   d.GetComment(),
		At:        ToTime(d.GetAt()),
		Revision:  d.GetRevision(),
		Bulk:      d.GetBulkId(),

		ClassNumber: int(d.GetClassNumber()),
	}
}

// ToDispositions converts dispositions from a request, and attributes them to the given operator. Their timestamps are
// left unset.
func ToDispositions(operator string, dispositions []*assayv1.NewDisposition) []inspection.Disposition {
	return MapSlice(dispositions, func(d *assayv1.NewDisposition) inspection.Disposition {
		return inspection.Disposition{
			ID:        d.GetId(),
			Kind:      ToDispositionKind(d.GetKind()),
			Judgement: int(d.GetJudgement()),
			DefectID:  int(d.GetDefectId()),
			Of:        d.GetWithdrawnId(),
			Class:     d.GetClass(),
			Code:      d.GetCode(),
			Box:       ToBox(d.GetBox()),
			Blind:     d.GetBlind(),
			Operator:  operator,
			Comment:   d.GetComment(),
			Revision:  d.GetRevision(),

			ClassNumber: int(d.GetClassNumber()),
		}
	})
}
