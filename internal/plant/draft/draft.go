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

// State says whether a Draft is still open, has been made active (released), or has been discarded.
type State string

// The states of a draft. These strings are stored and are part of the API.
const (
	Open      State = "open"
	Released  State = "released"
	Discarded State = "discarded"
)

// Draft is a proposed change that consists of recipe revisions, model versions to activate, or both. It has no effect
// until it is released, and its content is immutable (ADR 0074).
type Draft struct {
	ID string // ID is a hash of the draft's content, computed by New.
	// Seq numbers the stored drafts from 1. The web console shows it as the draft's number.
	Seq     uint64
	Recipes []Recipe              // sorted by name
	Models  []inspection.ModelRef // sorted by name

	// Author is the first logged-in user who saved the draft. Until there is one, Author is the unverified name given
	// by whoever saved it first, and Authenticated is false.
	Author        string
	Authenticated bool
	Reason        string
	At            time.Time

	State State
	// BlockedReason says why the draft last failed the release checks, and what to do. It is empty if the draft never
	// failed them. The API and the database call it "held".
	BlockedReason string
	ClosedBy      string // ClosedBy is who released or discarded the draft.
	ClosedAt      time.Time
}

// Recipe is the revision that a draft proposes for one recipe.
type Recipe struct {
	Name string `json:"name"`
	// Base is the number of the revision to replace, or 0 for a new recipe.
	Base   int    `json:"base"`
	Digest string `json:"digest"`
	Body   []byte `json:"body"` // YAML
	// Attachments are the recipe's template images.
	Attachments []inspection.Attachment `json:"attachments,omitempty"`
}

// Revision returns the recipe as a revision without a number.
func (r Recipe) Revision() inspection.ConfigRevision {
	return inspection.ConfigRevision{
		Kind:        inspection.RevisionRecipe,
		Name:        r.Name,
		Digest:      r.Digest,
		Body:        r.Body,
		Attachments: r.Attachments,
	}
}

// New returns an open draft. Its ID is 12 hexadecimal digits of a hash of the content digests and base revisions, so
// the same change gets the same ID regardless of author and node.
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

// Request describes the changes from which to create a Draft.
type Request struct {
	// Recipes lists the recipe changes. The fields By, Reason and Override of each change are ignored.
	Recipes []inspection.RecipeChange
	// Models lists the model versions to activate. Each selector must name a version.
	Models     []inspection.ModelSelector
	By, Reason string
}

// ResolvedRecipe is a recipe together with the exact model versions that it uses.
type ResolvedRecipe struct {
	// Recipe has Revision 0 if it comes from a draft. Its template images are empty until they are loaded.
	Recipe *inspection.Recipe
	Model  inspection.ModelRef // Model combines the versions of all the recipe's models in one reference.
}

// Same reports whether r and other have the same recipe content and the same models.
func (r ResolvedRecipe) Same(other ResolvedRecipe) bool {
	return r.Recipe.Ref().Digest == other.Recipe.Ref().Digest && r.Model.Digest == other.Model.Digest
}

// Effect describes one recipe before and after a proposed change (a draft).
type Effect struct {
	Draft ResolvedRecipe
	// Active is the recipe as it runs in production now. If it is not running (it is new, is retired or lacks its
	// model), Active is the older recipe that it replaces. If there is no such recipe either, Active is zero.
	Active ResolvedRecipe
	// Rule is the release rule that the draft must meet, or nil if there is none. It is taken from the active
	// configuration, so that a draft cannot pass by relaxing the rule.
	Rule *inspection.ReleaseRule
	// Replaces names the older recipes whose test images this recipe inherits. It includes the names listed before the
	// change as well as after it. Drops contains the names that the change removes.
	Replaces, Drops []string
	// Risks lists unsafe settings that block the draft's release; see inspection.Recipe.Risks. It is set only when a
	// draft is being checked for release.
	Risks []inspection.Problem
	// BlindModels describes the models that could stop a part before the change, or are new, and that can stop no part
	// after it. It is set only when a draft is being checked for release.
	BlindModels []inspection.Problem
	// Edited is true if the draft changes the recipe itself, other than by a rollback. The field is set only when the
	// draft is checked for release.
	Edited bool
	// Needed is true if the line may depend on the change at once: it is a rollback, or it gives a recipe from a file
	// its first version. The field is set only when the draft is checked for release.
	Needed bool
}

// ReleaseRequest is a request to put a draft into production.
type ReleaseRequest struct {
	// Reason may be empty if no station has run the affected recipes, unless Override or Accept is set.
	By, Reason string
	// Override makes the draft active even if it fails the release checks. Only an admin may override a ReleaseRule.
	Override bool
	// Accept names the bad images that the draft may newly miss, each by its test item's ID or by an unambiguous name.
	// It may also contain an Objection.Consent. The consent holds for this request only. It lifts no other objection,
	// and a ReleaseRule still counts the images.
	Accept []string
	// Unattended is true if no person made the request, for example when a recipe file was edited. Such a request is
	// always blocked if the recipe has a ReleaseRule.
	Unattended bool
	// OnNotes receives GateResult.Notes once the release is committed. It may be nil.
	OnNotes func([]inspection.Problem)
}

// ObjectionCause says why a draft failed the release checks. The values are documented in proto/assay/v1/drafts.proto.
type ObjectionCause string

// The reasons why a draft can fail the release checks. These strings are part of the API.
const (
	ObjectionNoReport        ObjectionCause = "no_report"
	ObjectionEscapes         ObjectionCause = "escapes"
	ObjectionFalseCalls      ObjectionCause = "false_calls"
	ObjectionNoDefects       ObjectionCause = "no_defects"
	ObjectionNoGoodImages    ObjectionCause = "no_good_images"
	ObjectionNotJudged       ObjectionCause = "not_judged"
	ObjectionPassesDefects   ObjectionCause = "passes_defects"
	ObjectionCallsElsewhere  ObjectionCause = "calls_elsewhere"
	ObjectionRefusesImages   ObjectionCause = "refuses_images"
	ObjectionNoIdentity      ObjectionCause = "no_identity"
	ObjectionNoSecondPerson  ObjectionCause = "no_second_person"
	ObjectionTooSlow         ObjectionCause = "too_slow"
	ObjectionDropsTestSets   ObjectionCause = "drops_test_sets"
	ObjectionUnsafeTool      ObjectionCause = "unsafe_tool"
	ObjectionUntriedSettings ObjectionCause = "untried_settings"

	ObjectionCameraNotSettable ObjectionCause = "camera_not_settable"
	ObjectionChangesClasses    ObjectionCause = "changes_classes"
	ObjectionMislabelled       ObjectionCause = "mislabelled"
	ObjectionTeachingWarning   ObjectionCause = "teaching_warning"
	ObjectionForgetsImages     ObjectionCause = "forgets_images"
	ObjectionMoreFalseCalls    ObjectionCause = "more_false_calls"
	ObjectionStaleThresholds   ObjectionCause = "stale_thresholds"

	// Nobody can override these two objections.
	ObjectionOtherPreprocessing ObjectionCause = "other_preprocessing"
	ObjectionOutdatedTool       ObjectionCause = "outdated_tool"
)

// Objection is one reason why a draft may not become active.
type Objection struct {
	// Problem explains the objection. Its Text may contain the serial numbers of parts.
	inspection.Problem

	Recipe string
	Cause  ObjectionCause
	// ByRule is true if the draft violates a recipe's ReleaseRule. Only an admin can override such an objection.
	ByRule bool
	Count  int // the number of images concerned
	// Report and TestSet identify the test run and the set of images that revealed the problem. They may be empty.
	Report, TestSet string
	// Items lists the IDs of the test items whose defects would pass. It is empty for any other cause.
	Items []string
	// ItemNames has the serial or the file name of each of Items.
	ItemNames []string
	// Consent is the word in ReleaseRequest.Accept that lifts this objection alone, or "" if there is no such word.
	Consent string
}

// GateResult is the outcome of the checks that a draft must pass to become active. It comes from a dry run or from a
// successful release.
type GateResult struct {
	// Objections lists the failed checks. After a successful release, these are the checks that were overridden.
	Objections []Objection
	// Accepted describes the newly missed images and the objections that ReleaseRequest.Accept covers.
	Accepted []string
	Reports  []string // Reports lists the IDs of the replays on which the result is based.
	// Unchecked describes, for each recipe, the confirmed defects that could not be tested because their images are no
	// longer stored.
	Unchecked []inspection.Problem
	// Notes says what the person who releases the draft should know. A note blocks nothing.
	Notes []inspection.Problem
	// Pending lists the sets of test images on which the draft has not been tested yet. Only a dry run sets it.
	Pending []string
	Remedy  string // the command to run next; empty if there are no objections
}

// AuditDetail describes the outcome of the release checks for the audit log. It returns "" if there was nothing to
// check.
func (r GateResult) AuditDetail() string {
	var parts []string
	if len(r.Reports) > 0 {
		parts = append(parts, "report "+strings.Join(r.Reports, ", "))
	}
	for _, objection := range r.Objections {
		parts = append(parts, "overridden: "+objection.Text)
	}
	for _, images := range r.Accepted {
		parts = append(parts, "accepted: "+images)
	}
	for _, gap := range r.Unchecked {
		parts = append(parts, "not checked: "+gap.Text)
	}
	for _, note := range r.Notes {
		parts = append(parts, "note: "+note.Text)
	}
	return strings.Join(parts, "; ")
}

// GateError reports that a change failed the release checks and is kept as a draft. It wraps ErrRefused.
type GateError struct {
	Draft      string   // the draft's id
	Objections []string // Objections describes the failed checks. Each message names its recipe.
	Summaries  []string // Summaries is like Objections, but omits the serial numbers of parts.
	ByRule     bool     // ByRule is true if the draft violates a ReleaseRule, which only an admin can override.
	// Lost counts the confirmed defects that the active recipe detects but the draft would miss.
	Lost   int
	Remedy string // the command to run next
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

// Why returns the failed checks and the remedy. It omits the serial numbers of parts, because users of every production
// line can see this text.
func (e *GateError) Why() string { return strings.Join(e.Summaries, "; ") + ": " + e.Remedy }

// Unwrap returns ErrRefused.
func (e *GateError) Unwrap() error { return inspection.ErrRefused }
