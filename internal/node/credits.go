package node

import (
	"cmp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/ingest"
)

// creditsFor implements ingest.Credits. Peers count by their speed, so three equal nodes can judge three times as many
// frames at once as this node alone.
func (n *Node) creditsFor(job inspection.Job) int {
	limits := n.cfg.Limits
	if limits.StreamCredits > 0 {
		return limits.StreamCredits
	}
	concurrency := float64(n.engine.Concurrency(job))
	job.Deadline = job.Received.Add(cmp.Or(job.Frame.Budget, job.Recipe.Budget))
	if n.router != nil {
		concurrency *= max(1, n.supplyFor(job).Speed)
	}
	return ingest.CreditsFor(concurrency, job.Frame.Image.Data.Len(), int64(limits.InFlightBytes))
}
