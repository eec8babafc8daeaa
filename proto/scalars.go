package proto

import (
	"math"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// From... functions convert types of package inspection to messages, and To... functions convert back. Enums have the
// same numbers on both sides, which a test checks. An unknown number becomes zero, the safe value.

// FromVerdict converts a verdict to its protobuf enum.
func FromVerdict(v inspection.Verdict) assayv1.Verdict {
	return validOrZero(assayv1.Verdict(v), assayv1.Verdict_name)
}

// ToVerdict converts a protobuf enum to a verdict. An unknown number becomes UNDETERMINED.
func ToVerdict(v assayv1.Verdict) inspection.Verdict {
	return inspection.Verdict(validOrZero(v, assayv1.Verdict_name))
}

// FromSource converts a verdict's source to its protobuf enum.
func FromSource(s inspection.Source) assayv1.Source {
	return validOrZero(assayv1.Source(s), assayv1.Source_name)
}

// ToSource converts a protobuf enum to a verdict's source. An unknown number becomes SourceFallback.
func ToSource(s assayv1.Source) inspection.Source {
	return inspection.Source(validOrZero(s, assayv1.Source_name))
}

// FromJudgementKind converts a judgement's role to its protobuf enum. The API and the database call the kind a role.
func FromJudgementKind(k inspection.JudgementKind) assayv1.Role {
	return validOrZero(assayv1.Role(k), assayv1.Role_name)
}

// ToJudgementKind is the inverse of FromJudgementKind. An unknown number becomes JudgementPrimary, so that the
// judgement still affects the verdict.
func ToJudgementKind(r assayv1.Role) inspection.JudgementKind {
	return inspection.JudgementKind(validOrZero(r, assayv1.Role_name))
}

// FromImageFormat converts an image format to its protobuf enum.
func FromImageFormat(f inspection.ImageFormat) assayv1.ImageFormat {
	return validOrZero(assayv1.ImageFormat(f), assayv1.ImageFormat_name)
}

// ToImageFormat is the inverse of FromImageFormat. An unknown number becomes FormatUnknown, which fails validation.
func ToImageFormat(f assayv1.ImageFormat) inspection.ImageFormat {
	// Reject REDUCED, which is the node's internal storage format. Such an image embeds the part's position and the
	// image statistics, so a client could use it to forge those measurements.
	if f == assayv1.ImageFormat_IMAGE_FORMAT_REDUCED {
		return inspection.FormatUnknown
	}
	return inspection.ImageFormat(validOrZero(f, assayv1.ImageFormat_name))
}

// FromImageState converts an image state to its protobuf enum.
func FromImageState(s inspection.ImageState) assayv1.ImageState {
	return validOrZero(assayv1.ImageState(s), assayv1.ImageState_name)
}

// ToImageState converts a protobuf enum to an image state. An unknown number becomes ImagePending.
func ToImageState(s assayv1.ImageState) inspection.ImageState {
	return inspection.ImageState(validOrZero(s, assayv1.ImageState_name))
}

// validOrZero returns v, or zero when the enum has no such number.
func validOrZero[E ~int32](v E, names map[int32]string) E {
	if _, ok := names[int32(v)]; !ok {
		return 0
	}
	return v
}

// FromTime converts t to a protobuf timestamp. It returns nil for the zero time.
func FromTime(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

// ToTime converts a protobuf timestamp to a time in UTC. A nil or invalid timestamp gives the zero time.
func ToTime(t *timestamppb.Timestamp) time.Time {
	if t.CheckValid() != nil {
		return time.Time{}
	}
	return t.AsTime()
}

// FromDuration converts a duration to its message. It returns nil for zero, which means unset.
func FromDuration(d time.Duration) *durationpb.Duration {
	if d == 0 {
		return nil
	}
	return durationpb.New(d)
}

// ToDuration converts a protobuf duration. A nil or invalid duration gives zero.
func ToDuration(d *durationpb.Duration) time.Duration {
	if d.CheckValid() != nil {
		return 0
	}
	return d.AsDuration()
}

// noTimeLeft represents an exhausted time budget. Zero cannot be used, because it selects the recipe's default budget.
const noTimeLeft = time.Nanosecond

// toBudget converts a frame's time limit from protobuf. A missing limit gives 0. A limit that has already run out gives
// noTimeLeft, so that callers can tell the two apart.
func toBudget(d *durationpb.Duration) time.Duration {
	if d == nil {
		return 0
	}
	return max(ToDuration(d), noTimeLeft)
}

// fromSize clamps a size to the range of uint32.
func fromSize(n int) uint32 { return uint32(min(max(n, 0), math.MaxUint32)) }

// FromInt clamps n to the range of int32.
func FromInt(n int) int32 { return int32(min(max(n, math.MinInt32), math.MaxInt32)) }

// FromRate converts an estimated proportion and its confidence interval to a protobuf message.
func FromRate(r inspection.Rate) *assayv1.Rate {
	return &assayv1.Rate{
		Value: r.Value,
		Low:   r.Low,
		High:  r.High,
		Count: int32(r.Count),
		Of:    int32(r.Of),
	}
}
