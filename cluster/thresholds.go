package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

const applyTimeout = 30 * time.Second

// MayHaveRecipe reports for each member whether it has a recipe. A member that does not answer counts as having it.
func (p *Peers) MayHaveRecipe(ctx context.Context, recipe string) map[string]bool {
	states := p.RecipeStates(ctx)
	members := map[string]bool{}
	for _, m := range p.liveMembers() {
		recipes, answered := states[m.Name]
		members[m.Name] = !answered ||
			slices.ContainsFunc(recipes, func(j RecipeState) bool {
				return j.Recipe.Name == recipe
			})
	}
	return members
}

// ApplyThresholds has another node edit its recipe file. The error's text is meant for the author of the change.
func (p *Peers) ApplyThresholds(ctx context.Context, node string, c inspection.ThresholdChange) error {
	members := p.liveMembers()
	i := slices.IndexFunc(members, func(m Member) bool { return m.Name == node })
	if i < 0 {
		return errors.New("it has just left the cluster: see 'assay cluster'")
	}
	ctx, cancel := context.WithTimeout(ctx, applyTimeout)
	defer cancel()
	conn, err := p.conns.get(members[i])
	if err == nil {
		req := &assayv1.ApplyThresholdsRequest{Change: proto.FromThresholdChange(c), At: timestamppb.New(c.At)}
		_, err = assayv1.NewThresholdServiceClient(conn).ApplyThresholds(ctx, req)
	}
	switch st := status.Convert(err); {
	case err == nil:
		return nil
	case st.Code() == codes.FailedPrecondition:
		return errors.New(st.Message())
	case st.Code() == codes.Unimplemented:
		return errors.New("its version cannot save thresholds: upgrade it")
	default:
		return fmt.Errorf("it did not confirm (%s): 'assay cluster' shows whether its recipe differs", st.Code())
	}
}
