package ingest

import (
	"math"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const (
	// MinCredits is the number of credits with which a stream starts, unless the settings give another number.
	MinCredits = 8
	maxCredits = 64
	// creditHeadroom allows for the frames that are being transferred or recorded, and so occupy no worker. It is small
	// because all further frames would wait in the queue, where they delay other cameras.
	creditHeadroom = 1.25
	// creditReviewInterval is how often the node checks whether a busy stream should get more credits.
	creditReviewInterval = 250 * time.Millisecond
)

// Credits returns how many credits a stream should have for frames like the one in job. The job has a recipe, but its
// deadline may not be set yet. The function must not block or retain the job's image.
type Credits func(job inspection.Job) int

// CreditsFor returns the credits, from 8 to 64, with which one camera can keep `concurrency` frames being judged at
// once. For example, 32 workers need 40 credits. Large frames get fewer credits, so that they fill at most half of
// inFlightBytes. The other half is left for the images that wait for the disk.
func CreditsFor(concurrency float64, frameBytes int, inFlightBytes int64) int {
	fitting := inFlightBytes / 2 / int64(max(frameBytes, 1))
	return max(MinCredits, int(min(math.Ceil(creditHeadroom*concurrency), float64(fitting), maxCredits)))
}

// grantCredits sends the camera further credits if it uses more than half of its credits, and more of its frames could
// be judged at once. The protocol has no way to take credits back. Only the receiving goroutine may call grantCredits.
func (st *stream) grantCredits(job inspection.Job) {
	isBusy := 2*st.unanswered.Load() > int64(st.credits)
	if st.svc.deps.Credits == nil || job.Recipe == nil || !isBusy || job.Received.Before(st.nextCreditReview) {
		return
	}
	st.nextCreditReview = job.Received.Add(creditReviewInterval)
	if more := st.svc.deps.Credits(job) - st.credits; more > 0 {
		st.credits += more
		credit := &assayv1.InspectResponse_Credit{Credit: &assayv1.Credit{Frames: uint32(more)}}
		st.enqueue(outgoing{msg: &assayv1.InspectResponse{Message: credit}})
	}
}

// takeCredit counts a frame as unanswered. It returns the status that ends the stream if the camera had no credit left.
func (st *stream) takeCredit(h *assayv1.FrameHeader) error {
	if n := st.unanswered.Add(1); n > int64(st.credits) {
		return status.Errorf(codes.FailedPrecondition,
			"frame %d was sent without a credit: at most %d frames may be without an answer", h.GetSeq(), st.credits)
	}
	return nil
}
