package proto

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromRevision converts a revision's metadata to a protobuf message. The revision's content is not included.
func FromRevision(r inspection.ConfigRevision) *assayv1.Revision {
	return &assayv1.Revision{
		Name:     r.Name,
		Number:   int32(r.Number),
		Digest:   r.Digest,
		Author:   r.Author,
		Time:     FromTime(r.At),
		Reason:   r.Reason,
		Rollback: r.Rollback,
	}
}

// FromHistory converts revisions to messages, and reverses their order from oldest first to newest first.
func FromHistory(history []inspection.ConfigRevision) (all []*assayv1.Revision) {
	for _, r := range slices.Backward(history) {
		all = append(all, FromRevision(r))
	}
	return all
}
