package proto

import (
	"github.com/assay-vision/assay/inspection/trace"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromChallenges converts each station's challenge status to a protobuf message.
func FromChallenges(all []trace.ChallengeStatus) []*assayv1.Challenge {
	return MapSlice(all, func(s trace.ChallengeStatus) *assayv1.Challenge {
		return &assayv1.Challenge{
			Line:      s.Line,
			Station:   s.Station,
			Recipe:    s.Recipe,
			Phase:     string(s.Phase),
			Stopped:   s.Stopped,
			Cause:     string(s.Cause),
			DueIn:     FromDuration(s.DueIn),
			GraceLeft: FromDuration(s.GraceLeft),
			Awaited:   s.Awaited,
			LastGood:  FromTime(s.LastGood),
			Failure:   s.Failure,
			Suspects:  MapSlice(s.Suspects, fromSuspectRange),
			Etag:      s.ETag,
		}
	})
}

// FromChallengeEvents converts the events of challenges to protobuf messages.
func FromChallengeEvents(all []trace.ChallengeEvent) []*assayv1.ChallengeEvent {
	return MapSlice(all, func(e trace.ChallengeEvent) *assayv1.ChallengeEvent {
		return &assayv1.ChallengeEvent{
			Number:  e.Number,
			Line:    e.Line,
			Station: e.Station,
			Recipe:  e.Recipe,
			Kind:    string(e.Kind),
			Serial:  e.Serial,
			PartId:  string(e.Run),
			Detail:  e.Detail,
			At:      FromTime(e.At),
			Suspect: fromSuspectRange(e.Suspect),
		}
	})
}

func fromSuspectRange(r trace.SuspectRange) *assayv1.SuspectRange {
	if r.To.IsZero() {
		return nil
	}
	return &assayv1.SuspectRange{From: FromTime(r.From), To: FromTime(r.To), Id: string(r.ID), Failure: r.Failure}
}
