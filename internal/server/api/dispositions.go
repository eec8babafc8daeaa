package api

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// RecordDispositions implements assayv1.ResultServiceServer.
func (s *ResultService) RecordDispositions(
	ctx context.Context,
	r *assayv1.RecordDispositionsRequest,
) (*assayv1.RecordDispositionsResponse, error) {
	id := inspection.ResultID(r.GetId())
	if err := ValidateID(id); err != nil {
		return nil, err
	}
	dispositions, err := parseDispositions(ctx, r.GetOperator(), r.GetDispositions())
	if err != nil {
		return nil, err
	}
	if err := s.giveClasses(ctx, id, dispositions); err != nil {
		return nil, fmt.Errorf("dispositions on result %s: %w", id, err)
	}
	res, err := s.Results.Dispose(ctx, id, dispositions...)
	if err != nil {
		return nil, fmt.Errorf("dispositions on result %s: %w", id, err)
	}
	return &assayv1.RecordDispositionsResponse{Result: fromResult(s.Node, res)}, nil
}

// giveClasses completes each disposition that gives a class, by the rules of the recipe revision that called the
// defect. This needs no transaction, because neither a stored judgement nor a revision ever changes.
func (s *ResultService) giveClasses(ctx context.Context, id inspection.ResultID, all []inspection.Disposition) error {
	if !slices.ContainsFunc(all, func(d inspection.Disposition) bool { return d.ClassNumber != 0 }) {
		return nil
	}
	res, err := s.Results.Get(ctx, id)
	if err != nil {
		return err
	}
	for i, d := range all {
		if d.ClassNumber == 0 {
			continue
		}
		if d.Judgement < 0 || d.Judgement >= len(res.Judgements) {
			return fmt.Errorf("%w: judgement %d: the result has %d, counted from 0",
				inspection.ErrInvalid, d.Judgement, len(res.Judgements))
		}
		j := &res.Judgements[d.Judgement]
		recipe, err := recipeRevision(ctx, s.Catalog, j.Recipe.Name, j.Recipe.Revision)
		if err != nil {
			return err
		}
		if recipe == nil {
			return fmt.Errorf("%w: no released recipe made judgement %d, so it has no classes: leave class_number out",
				inspection.ErrInvalid, d.Judgement)
		}
		if all[i], err = recipe.GiveClass(j, d); err != nil {
			return err
		}
	}
	return nil
}

// parseDispositions converts the operator's dispositions in a request to their internal form. It fails if the caller
// may not decide in that operator's name.
func parseDispositions(
	ctx context.Context,
	operator string,
	dispositions []*assayv1.NewDisposition,
) ([]inspection.Disposition, error) {
	if n := len(dispositions); n == 0 || n > inspection.MaxDispositions {
		return nil, fmt.Errorf("%w: dispositions has %d entries: give 1 to %d",
			inspection.ErrInvalid, n, inspection.MaxDispositions)
	}
	by, err := resolveOperator(ctx, operator)
	if err != nil {
		return nil, err
	}
	return proto.ToDispositions(by, dispositions), nil
}

// resolveOperator returns the name to record as the author of a disposition. Authenticated callers can use only their
// own name. Local callers are anonymous, so their operator argument is taken on trust.
func resolveOperator(ctx context.Context, operator string) (string, error) {
	stated := inspection.CleanName(operator) // Clean the name, because a badge scanner may add stray characters.
	by := inspection.CleanName(AuthorName(ctx, stated))
	if stated != "" && stated != by {
		// The caller may not record a disposition under another operator's name. This can happen by accident, if the
		// browser still has unsent dispositions from the previous user.
		return "", fmt.Errorf(
			"%w: operator is %q, but the credential is that of %q: "+
				"let the author send it, or leave operator out to decide as %[3]q",
			inspection.ErrForbidden,
			stated,
			by,
		)
	}
	return by, nil
}
