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

// FromVerdict returns the wire's verdict.
func FromVerdict(v inspection.Verdict) assayv1.Verdict {
	return validOrZero(assayv1.Verdict(v), assayv1.Verdict_name)
}

// ToVerdict returns UNDETERMINED for an unknown number.
func ToVerdict(v assayv1.Verdict) inspection.Verdict {
	return inspection.Verdict(validOrZero(v, assayv1.Verdict_name))
}

// FromSource returns the wire's source.
func FromSource(s inspection.Source) assayv1.Source {
	return validOrZero(assayv1.Source(s), assayv1.Source_name)
}

// ToSource returns SourceFallback for an unknown number.
func ToSource(s assayv1.Source) inspection.Source {
	return inspection.Source(validOrZero(s, assayv1.Source_name))
}

// FromRole returns the wire's role.
func FromRole(r inspection.Role) assayv1.Role {
	return validOrZero(assayv1.Role(r), assayv1.Role_name)
}

// ToRole returns RolePrimary, a role that counts, for an unknown number.
func ToRole(r assayv1.Role) inspection.Role {
	return inspection.Role(validOrZero(r, assayv1.Role_name))
}

// FromImageFormat returns the wire's image format.
func FromImageFormat(f inspection.ImageFormat) assayv1.ImageFormat {
	return validOrZero(assayv1.ImageFormat(f), assayv1.ImageFormat_name)
}

// ToImageFormat returns FormatUnknown, which is refused, for an unknown number.
func ToImageFormat(f assayv1.ImageFormat) inspection.ImageFormat {
	if f == assayv1.ImageFormat_IMAGE_FORMAT_REDUCED { // a client must not state its own pose and statistics
		return inspection.FormatUnknown
	}
	return inspection.ImageFormat(validOrZero(f, assayv1.ImageFormat_name))
}

// FromImageState returns the wire's image state.
func FromImageState(s inspection.ImageState) assayv1.ImageState {
	return validOrZero(assayv1.ImageState(s), assayv1.ImageState_name)
}

// ToImageState returns ImagePending for an unknown number.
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

// FromTime returns nil for the zero time.
func FromTime(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

// ToTime returns the time in UTC, and the zero time for an absent or impossible one.
func ToTime(t *timestamppb.Timestamp) time.Time {
	if t.CheckValid() != nil {
		return time.Time{}
	}
	return t.AsTime()
}

// FromDuration returns nil for zero: it did not happen, or it was not stated.
func FromDuration(d time.Duration) *durationpb.Duration {
	if d == 0 {
		return nil
	}
	return durationpb.New(d)
}

// ToDuration returns zero for an absent or impossible duration.
func ToDuration(d *durationpb.Duration) time.Duration {
	if d.CheckValid() != nil {
		return 0
	}
	return d.AsDuration()
}

// noTimeLeft represents an exhausted budget, because zero in an inspection.Frame means the recipe's budget.
const noTimeLeft = time.Nanosecond

// toBudget distinguishes an exhausted budget from an absent one.
func toBudget(d *durationpb.Duration) time.Duration {
	if d == nil {
		return 0
	}
	return max(ToDuration(d), noTimeLeft)
}

// Sizes are int here and 32 bits on the wire. Values out of range are clamped.
func fromSize(n int) uint32 { return uint32(min(max(n, 0), math.MaxUint32)) }

// FromInt clamps a count to the 32 bits of the wire.
func FromInt(n int) int32 { return int32(min(max(n, math.MinInt32), math.MaxInt32)) }

// FromRate returns the message for a rate with its interval.
func FromRate(r inspection.Rate) *assayv1.Rate {
	return &assayv1.Rate{
		Value: r.Value,
		Low:   r.Low,
		High:  r.High,
		Count: int32(r.Count),
		Of:    int32(r.Of),
	}
}
