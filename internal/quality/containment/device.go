package containment

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// clockMargin extends the time range of a device's containment, because the node that received a forwarded frame may
// estimate the database's clock differently. The margin adds no other parts, since the device has lost the model.
const clockMargin = time.Minute

// disagreement is an inspection.Disagreement together with the node that has the device.
type disagreement struct {
	inspection.Disagreement
	node string
}

// id returns the ID of the containment. It derives from the cause, so that a repeated report finds the containment of
// the first report, and does not bring back holds that somebody has undone. The node's name may change, so only the
// exact time tells the disagreements of two nodes apart.
func (d disagreement) id() string {
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %d", d.Device, d.Model.Digest, d.At.UnixNano()))
	return fmt.Sprintf("c-%x", digest[:4])
}

// ReportDisagreement has the parts put on hold that a device of the named node has passed with d.Model. It does not
// block. [Service.Run] applies the containment, and retries for as long as the database is unreachable.
func (s *Service) ReportDisagreement(node string, d inspection.Disagreement) {
	// A standalone node has judged all frames itself, perhaps under other names, as each new container gets its own.
	if !s.store.DB().Shared {
		node = ""
	}
	s.disagreements.Store(disagreement{d, node}, nil)
	s.wakeUp()
}

// containDisagreements applies the containment of each reported disagreement that the database does not have yet.
func (s *Service) containDisagreements(ctx context.Context) (err error) {
	for key := range s.disagreements.Range {
		d, _ := key.(disagreement)
		if failed := s.store.CreateContainment(ctx, d.containment(s.store.WallClock().UTC())); failed != nil {
			err = errors.Join(err, failed)
		} else {
			s.disagreements.Delete(key)
		}
	}
	return err
}

func (d disagreement) containment(now time.Time) Containment {
	scope := inspection.ContainmentScope{Device: d.Device, Node: d.node, Model: d.Model, To: now.Add(clockMargin)}
	reason := fmt.Sprintf("%s computed %s differently from the CPU: %s", deviceName(scope), d.Model.Label(), d.Reason)
	step := Step{By: "device check", Reason: inspection.TruncateDetail(reason), At: now}
	return Containment{ID: d.id(), Scope: scope, HoldsUnjudged: true, Created: step, Applied: step}
}

// deviceName returns a text such as "cuda:0 of node a".
func deviceName(scope inspection.ContainmentScope) string {
	if scope.Node == "" {
		return scope.Device
	}
	return scope.Device + " of node " + scope.Node
}

// passedByDevice says what the frames of a device's containment have in common.
func passedByDevice(scope inspection.ContainmentScope) string {
	return fmt.Sprintf("passed by %s with model %s", deviceName(scope), scope.Model.Label())
}

// uncontainedWarnings warns about each disagreement whose containment is not in the database yet. It does no I/O.
func (s *Service) uncontainedWarnings() (warnings []inspection.Problem) {
	for key := range s.disagreements.Range {
		d, _ := key.(disagreement)
		warnings = append(warnings, inspection.Problemf("DEVICE_PARTS_NOT_HELD",
			"device %s computed model %s wrongly, but the parts that it passed are not on hold yet: "+
				"check that this node can write to its database", d.Device, d.Model.Label()).
			With("device", d.Device).With("model", d.Model.Label()))
	}
	return warnings
}

// deviceWarnings warns about a device's containment until people have decided on its parts. Nobody has asked for such a
// containment, so nobody would look for the parts that have left the line.
func (s *Service) deviceWarnings(ctx context.Context, c Containment) ([]inspection.Problem, error) {
	if c.Scope.Device == "" {
		return nil, nil
	}
	const undecided = `SELECT 1 FROM containment_items i WHERE i.containment = $1 AND (i.state = 'listed'
		OR i.state = 'held' AND (SELECT r.effective_reason FROM results r WHERE r.n = i.result) = $2) LIMIT 1`
	query := store.SelectValues[int](undecided, c.ID, string(inspection.ReasonContained))
	if found, err := store.ReadFirst(ctx, s.store.DB().Queries, query); err != nil || found == 0 {
		return nil, err
	}
	warning := inspection.Problemf("DEVICE_PARTS_HELD",
		"containment %s holds the parts %s, because that device disagrees with the CPU: "+
			"list them with 'assay containments %[1]s --all', and decide them on the review page",
		c.ID, passedByDevice(c.Scope))
	return []inspection.Problem{warning.With("device", c.Scope.Device).With("model", c.Scope.Model.Label())}, nil
}
