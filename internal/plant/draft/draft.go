package draft

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// State says what has become of a Draft.
type State string

// The states of a draft, as they are stored and sent.
const (
	Open      State = "open"
	Released  State = "released"
	Discarded State = "discarded"
)

// Draft is a proposed change of what judges: recipe revisions, model versions to activate, or both. It is active nowhere
// until it is released, and its content never changes (ADR 0074).
type Draft struct {
	ID      string                // see New
	Seq     uint64                // counts the stored drafts from 1; the page shows it as the draft's number
	Recipes []Recipe              // by name
	Models  []inspection.ModelRef // by name

	// Author is the first authenticated caller who saved it. Until there is one, it is the name that the first caller
	// gave, and Authenticated is false.
	Author        string
	Authenticated bool
	Reason        string
	At            time.Time

	State      State
	WhyRefused string // why the gate last refused it, with the remedy; empty: it has not
	ClosedBy   string // who released or discarded it
	ClosedAt   time.Time
}

// Recipe is the revision that a draft proposes for one recipe.
type Recipe struct {
	Name        string                  `json:"name"`
	Base        int                     `json:"base"` // the revision that it replaces; 0: the recipe is new
	Digest      string                  `json:"digest"`
	Body        []byte                  `json:"body"`                  // YAML
	Attachments []inspection.Attachment `json:"attachments,omitempty"` // its templates
}

// Revision returns the recipe as a revision without a number.
func (r Recipe) Revision() inspection.Revision {
	return inspection.Revision{
		Kind:        inspection.RevisionRecipe,
		Name:        r.Name,
		Digest:      r.Digest,
		Body:        r.Body,
		Attachments: r.Attachments,
	}
}

// New returns an open draft. Its ID is 12 hexadecimal digits of a hash over digests and bases, so the same change
// is the same draft, whoever makes it and on whichever node.
func New(recipes []Recipe, models []inspection.ModelRef) Draft {
	d := Draft{Recipes: slices.Clone(recipes), Models: slices.Clone(models), State: Open}
	slices.SortFunc(d.Recipes, func(a, b Recipe) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(d.Models, func(a, b inspection.ModelRef) int { return cmp.Compare(a.Name, b.Name) })
	var content []byte
	for _, r := range d.Recipes {
		content = fmt.Appendf(content, "recipe %q %d %s\n", r.Name, r.Base, r.Digest)
	}
	for _, m := range d.Models {
		content = fmt.Appendf(content, "model %q %q %s\n", m.Name, m.Version, m.Digest)
	}
	sum := sha256.Sum256(content)
	d.ID = fmt.Sprintf("%x", sum[:6])
	return d
}

var draftID = regexp.MustCompile(`^[0-9a-f]{12}$`)

// IsID reports whether text has the form of a draft's ID.
func IsID(text string) bool { return draftID.MatchString(text) }

// Label names what the draft changes, as in "recipe board, model pcb@2".
func (d Draft) Label() string {
	var parts []string
	for _, r := range d.Recipes {
		parts = append(parts, "recipe "+r.Name)
	}
	for _, m := range d.Models {
		parts = append(parts, "model "+m.Label())
	}
	return strings.Join(parts, ", ")
}

// Request asks for a Draft.
type Request struct {
	Recipes    []inspection.RecipeChange  // their By, Reason and Override are not used
	Models     []inspection.ModelSelector // each with a version
	By, Reason string
}

// ResolvedRecipe is a recipe with its model versions: all that decides the judgement of its frames.
type ResolvedRecipe struct {
	Recipe *inspection.Recipe  // that of a draft has Revision 0; its templates have data only once it is loaded
	Model  inspection.ModelRef // the versions of Recipe.Models, joined
}

// Same reports whether both have the same content.
func (r ResolvedRecipe) Same(other ResolvedRecipe) bool {
	return r.Recipe.Ref().Digest == other.Recipe.Ref().Digest && r.Model.Digest == other.Model.Digest
}

// Effect is one recipe with and without a draft.
type Effect struct {
	Draft ResolvedRecipe
	// Active is zero if the recipe is new or retired, or lacks a model. If it replaces a recipe that judges, it is then
	// that one's.
	Active ResolvedRecipe
	Rule   *inspection.ReleaseRule // the one in force, never the draft's; nil: none
	// Replaces names the recipes whose test sets it inherits, now or with the draft. Drops are those of them that it
	// would no longer inherit from.
	Replaces, Drops []string
	// Risks are the draft's inspection.Recipe.Risks to which the gate must object. The catalog sets them only for the gate.
	Risks []string
	// Edited says that the draft edits the recipe, and is no rollback. The catalog sets it only for the gate.
	Edited bool
}

// ReleaseRequest asks for the release of a draft.
type ReleaseRequest struct {
	By, Reason string
	// Override releases it although the gate objects. Only an admin may override a ReleaseRule.
	Override bool
	// Unattended says that no person asks, as for a file edit. That never satisfies a ReleaseRule.
	Unattended bool
}

// ObjectionCause says why the gate objects. See the enum of this name in proto/assay/v1/drafts.proto.
type ObjectionCause string

// The causes of objections, as they are sent.
const (
	ObjectionNoReport       ObjectionCause = "no_report"
	ObjectionEscapes        ObjectionCause = "escapes"
	ObjectionFalseCalls     ObjectionCause = "false_calls"
	ObjectionNoDefects      ObjectionCause = "no_defects"
	ObjectionNoGoodImages   ObjectionCause = "no_good_images"
	ObjectionNotJudged      ObjectionCause = "not_judged"
	ObjectionPassesDefects  ObjectionCause = "passes_defects"
	ObjectionCallsElsewhere ObjectionCause = "calls_elsewhere"
	ObjectionRefusesImages  ObjectionCause = "refuses_images"
	ObjectionNoIdentity     ObjectionCause = "no_identity"
	ObjectionNoSecondPerson ObjectionCause = "no_second_person"
	ObjectionTooSlow        ObjectionCause = "too_slow"
	ObjectionDropsTestSets  ObjectionCause = "drops_test_sets"
	ObjectionUnsafeTool     ObjectionCause = "unsafe_tool"
)

// Objection is one reason why the gate refuses a draft.
type Objection struct {
	Recipe          string
	Cause           ObjectionCause
	Text            string // it may name serials
	ByRule          bool   // only an admin can override it
	Count           int    // the images that it is about
	Report, TestSet string // the replay that shows it; empty: none does
}

// GateResult is what the gate says of a draft: in a dry run, or at a release that it lets through.
type GateResult struct {
	Objections []Objection // at a release, they were overridden
	Reports    []string    // the ids of the replays that it rests on
	Unchecked  []string    // names the confirmed defects whose images are gone, by recipe
	Pending    []string    // of a dry run: the test sets that a release would replay first
	Remedy     string      // the next command; empty without objections
}

// AuditDetail describes the result of a release for the audit log. It is empty if the gate had nothing to check.
func (r GateResult) AuditDetail() string {
	var parts []string
	if len(r.Reports) > 0 {
		parts = append(parts, "report "+strings.Join(r.Reports, ", "))
	}
	for _, objection := range r.Objections {
		parts = append(parts, "overridden: "+objection.Text)
	}
	for _, gap := range r.Unchecked {
		parts = append(parts, "not checked: "+gap)
	}
	return strings.Join(parts, "; ")
}

// GateError says that the gate has refused a change, which is kept as a draft. It wraps ErrRefused.
type GateError struct {
	Draft      string   // its id
	Objections []string // each names its recipe
	Summaries  []string // the objections without serials
	ByRule     bool     // a ReleaseRule objects, which only an admin can override
	Lost       int      // confirmed defects that are called now, and would pass
	Remedy     string   // the next command
}

func (e *GateError) Error() string {
	objections := strings.Join(e.Objections, "; ")
	return fmt.Sprintf(
		"%v: the change is kept as draft %s: %s: %s",
		inspection.ErrRefused,
		e.Draft,
		objections,
		e.Remedy,
	)
}

// Why returns the objections and the remedy. It names no part, because every line may read drafts and recipes.
func (e *GateError) Why() string { return strings.Join(e.Summaries, "; ") + ": " + e.Remedy }

// Unwrap returns ErrRefused.
func (e *GateError) Unwrap() error { return inspection.ErrRefused }
