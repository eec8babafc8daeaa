package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

var draftStates = map[inspection.DraftState]assayv1.DraftState{
	inspection.DraftOpen:      assayv1.DraftState_DRAFT_STATE_OPEN,
	inspection.DraftReleased:  assayv1.DraftState_DRAFT_STATE_RELEASED,
	inspection.DraftDiscarded: assayv1.DraftState_DRAFT_STATE_DISCARDED,
}

// FromDraft returns the message for a draft, without the texts of its recipes.
func FromDraft(d inspection.Draft) *assayv1.Draft {
	m := &assayv1.Draft{
		Id:            d.ID,
		Author:        d.Author,
		Authenticated: d.Authenticated,
		Reason:        d.Reason,
		Time:          FromTime(d.At),
		State:         draftStates[d.State],
		Held:          d.WhyRefused,
		ClosedBy:      d.ClosedBy,
		CloseTime:     FromTime(d.ClosedAt),
	}
	for _, r := range d.Recipes {
		m.Recipes = append(m.Recipes, &assayv1.DraftRecipe{Name: r.Name, Base: int32(r.Base), Digest: r.Digest})
	}
	for _, ref := range d.Models {
		m.Models = append(m.Models, FromModelRef(ref))
	}
	return m
}

// FromDraftEffect returns the message for what a draft does to one recipe.
func FromDraftEffect(e inspection.DraftEffect) *assayv1.DraftEffect {
	m := &assayv1.DraftEffect{Recipe: e.Draft.Recipe.Name, DraftModel: FromModelRef(e.Draft.Model)}
	if e.Active.Recipe != nil {
		m.ActiveRecipe = FromRecipeRef(e.Active.Recipe.Ref())
		m.ActiveModel = FromModelRef(e.Active.Model)
	}
	if r := e.Rule; r != nil {
		m.Rule = &assayv1.ReleaseRule{
			MaxEscapes:    int32(r.MaxEscapes),
			MaxFalseCalls: r.MaxFalseCalls,
			OtherApprover: r.OtherApprover,
		}
	}
	return m
}

// FromGateResult returns the message for a dry run of the gate.
func FromGateResult(a inspection.GateResult) *assayv1.CheckDraftResponse {
	m := &assayv1.CheckDraftResponse{
		PendingTestSets: a.Pending,
		Reports:         a.Reports,
		Unchecked:       a.Unchecked,
		Remedy:          a.Remedy,
	}
	for _, o := range a.Objections {
		m.Objections = append(m.Objections, &assayv1.Objection{
			Recipe:  o.Recipe,
			Cause:   enumByName[assayv1.ObjectionCause](o.Cause),
			Text:    o.Text,
			ByRule:  o.ByRule,
			Count:   int32(o.Count),
			Report:  o.Report,
			TestSet: o.TestSet,
		})
	}
	return m
}
