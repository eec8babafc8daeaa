package replay

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Side identifies a recipe and its models by their digests. A replay compares two Sides: the edited recipe and the
// active recipe. The zero value means that there is no recipe.
type Side struct {
	Recipe inspection.RecipeRef `json:"recipe"` // Revision is 0 if the recipe exists only in a draft
	Model  inspection.ModelRef  `json:"model"`  // the combined reference to all of the recipe's models
	// Variant is zero unless the side must judge with one particular graph. Only a draft's side may set it.
	Variant Variant `json:"variant,omitzero"`
}

// Key identifies the side by the digests of its recipe and model. It returns "" for the zero Side.
func (s Side) Key() string {
	if s.Recipe.Digest == "" {
		return ""
	}
	key := s.Recipe.Digest + "/" + s.Model.Digest
	if s.Variant.Name != "" {
		key += "/" + s.Variant.Model.Label() + ":" + s.Variant.Name
	}
	return key
}

// Purpose identifies the feature that started a replay. It is empty if a user started the replay directly.
type Purpose string

// The features that start replays.
const (
	ForRelease     Purpose = "release"
	ForLearning    Purpose = "learning"
	ForContainment Purpose = "containment"
	ForCollection  Purpose = "collection"
	ForRollback    Purpose = "rollback"
)

// Request describes a replay of one recipe. Exactly one of TestSet, Filter and Items selects the images.
type Request struct {
	// DraftID identifies the unreleased change under test. It is empty when an already released recipe is tested.
	DraftID string `json:"draft_id,omitempty"`
	Draft   Side   `json:"draft"`
	// Baseline is the active recipe, with which Draft is compared. It is zero if there is none.
	Baseline Side    `json:"baseline"`
	Purpose  Purpose `json:"purpose,omitempty"`
	By       string  `json:"by"`
	// ScoreKey is set only for the automatic test of a collection. It is the same for all versions that give an image
	// the same scores.
	ScoreKey string `json:"-"`

	TestSet string `json:"test_set,omitempty"`
	// Only is an optional label, such as "defective". If it is set, just the test items with that label are replayed.
	Only inspection.Truth `json:"only,omitempty"`
	// Replaces lists the recipe's predecessors. Their test images are replayed along with TestSet.
	Replaces []string `json:"-"`
	// Filter selects the recorded frames to replay. Its recipe and paging fields are ignored. Frames that arrive after
	// the replay has started are not included.
	Filter *inspection.Query `json:"filter,omitempty"`
	// Items lists the images to replay. Each image is read from the test set if the set has a copy (ImageKept), and
	// otherwise from the original inspection result.
	Items []inspection.TestItem `json:"-"`

	// LiveShare, if above 0, makes the replay use incoming parts instead of stored images. It is the fraction of parts
	// to sample, up to 1. A live replay runs for LiveFor, which defaults to 8 hours, and can be filtered only by line,
	// station and lot.
	LiveShare float64       `json:"live_share,omitempty"`
	LiveFor   time.Duration `json:"live_for_ns,omitempty"`
}

// Live reports whether the replay judges incoming frames instead of stored images.
func (r Request) Live() bool { return r.LiveShare != 0 }

// State says whether a replay has ended, and how.
type State string

// The states of a replay.
const (
	Running   State = "running"
	Done      State = "done"
	Failed    State = "failed"
	Cancelled State = "cancelled"
)

// Replay is a background job that shows what a recipe change would do. It inspects stored images with the changed
// recipe, and compares the verdicts with the active recipe's verdicts. All nodes share the work. No inspection results
// are recorded.
type Replay struct {
	ID      string
	Request // Request is the request that started the replay. Its Items field is not kept.
	// SetDigest and DefectDigest are the test set's digests at the start of the replay.
	SetDigest, DefectDigest string

	State State
	// Detail says why the replay failed, who cancelled it, or what it waits for.
	Detail      string
	Listed      bool // all images have been listed, so Total is final
	Total, Done int  // the numbers of listed and of finished images
	// Skipped counts the incoming frames that were not tested because a node could not keep up.
	Skipped int
	// Kept is true if the replay must never be deleted, for example because its report justified a release.
	Kept           bool
	Started, Ended time.Time
	Report         *Report // set once State is Done
}

// Recipe returns the name of the recipe that is replayed.
func (r Request) Recipe() string { return r.Draft.Recipe.Name }

// Source returns a readable description of the replayed images, such as "test set cups" or "frames of lot 7 to
// 2026-11-22T08:00:00Z".
func (r Request) Source() string {
	switch {
	case r.Draft.Variant.Name != "":
		variant := r.Draft.Variant
		r.Draft.Variant = Variant{}
		return fmt.Sprintf("%s, with %s", r.Source(), variant)
	case r.TestSet != "" && r.Only != "":
		return fmt.Sprintf("the %s images of test set %s", r.Only, r.TestSet)
	case r.TestSet != "":
		return "test set " + r.TestSet
	case r.Filter == nil:
		return "given images"
	}
	var terms []string
	add := func(name, value string) {
		if value != "" {
			terms = append(terms, name+" "+value)
		}
	}
	add("of lot", r.Filter.Lot)
	add("of line", r.Filter.Line)
	add("of station", r.Filter.Station)
	if !r.Filter.From.IsZero() {
		add("from", r.Filter.From.UTC().Format(time.RFC3339))
	}
	add("to", r.Filter.To.UTC().Format(time.RFC3339))
	if r.Live() {
		return fmt.Sprintf("%g %% of the live frames %s", float32(100*r.LiveShare), strings.Join(terms, " "))
	}
	return "frames " + strings.Join(terms, " ")
}

// Err returns nil if the replay is done. Otherwise it returns an error that wraps ErrNotReady if the replay is still
// running, or ErrRefused if it failed or was cancelled.
func (r Replay) Err() error {
	switch r.State {
	case Done:
		return nil
	case Running:
		return fmt.Errorf("%w: replay %s is still running: see 'assay replay show %[2]s'", inspection.ErrNotReady, r.ID)
	case Failed, Cancelled:
	}
	return fmt.Errorf("%w: replay %s %s: %s", inspection.ErrRefused, r.ID, r.State, r.Detail)
}

// Query selects replays, newest first. Fields with a zero value are ignored.
type Query struct {
	Recipe      string
	DraftID     string
	DraftKey    string // DraftKey selects the replays whose Draft.Key() has this value.
	State       State
	ScoreKey    string // ScoreKey selects the automatic tests with this Request.ScoreKey.
	NoAutomatic bool   // NoAutomatic leaves out the automatic tests of collections.
	After       string // the id of the last replay of the previous page
	Limit       int    // 1..1000; 0 means DefaultLimit
}

// Report summarises how a draft performed compared with the active recipe (the baseline).
type Report struct {
	Images   int `json:"images"`   // all images, judged or not
	Missing  int `json:"missing"`  // images that no longer exist
	Unjudged int `json:"unjudged"` // images that could not be judged for another reason
	Changed  int `json:"changed"`  // Changed counts the images on which the draft and the active revision disagree.
	// ChangedClassOnly counts those of the Changed images that keep their verdict, but get another class.
	ChangedClassOnly int `json:"changed_class_only,omitempty"`
	// Lost counts regressions: defective images that pass with the edited recipe, but not with the active recipe.
	Lost int `json:"lost"`
	// BadObjects counts the marked objects, each of which is a bad part, and ImagesWithBadObjects the images that show
	// them. Both are 0 unless the draft checks objects.
	BadObjects           int `json:"bad_objects,omitempty"`
	ImagesWithBadObjects int `json:"images_with_bad_objects,omitempty"`
	// Fitted counts the labelled images for which ReplayImage.Fitted is true.
	Fitted int `json:"fitted,omitempty"`

	// Unseen scores the images that neither model was trained on, and is the only score that predicts performance in
	// production. Learned scores the remaining images, and All scores both together.
	Unseen  Comparison `json:"unseen"`
	Learned Comparison `json:"learned"`
	All     Comparison `json:"all"`

	DraftLatency    Latency `json:"draft_latency"`
	BaselineLatency Latency `json:"baseline_latency"`
}

// BadParts returns the number of bad parts in the given number of bad images, which include those of the report.
func (r *Report) BadParts(images int) int { return images - r.ImagesWithBadObjects + r.BadObjects }

// Comparison contains the scores of the draft and of the active revision (the baseline) on one group of images.
type Comparison struct {
	Good      int   `json:"good"`
	Defective int   `json:"defective"`
	Undecided int   `json:"undecided"` // images without a good/bad label
	Draft     Score `json:"draft"`
	Baseline  Score `json:"baseline"`
}

// Score contains the error counts of either the draft or the active revision. The confidence intervals are exact
// (Clopper-Pearson).
type Score struct {
	// Escapes is the fraction of bad parts that were missed, not counting those that were UNDETERMINED. To avoid
	// bias, it is measured only on uploaded images that the model was not trained on.
	Escapes inspection.Rate `json:"escapes"`
	// FalseCalls is the share of good parts that did not get PASS. See goodImage.
	FalseCalls inspection.Rate `json:"false_calls"`
	// Refused counts the defective images that were UNDETERMINED. They did not pass, but no defect was found.
	Refused int `json:"refused"`
	Passed  int `json:"passed"` // all images that got PASS, whatever their label
	// Missed counts the bad parts whose defect was not found. An image is one part, except that each marked object is a
	// part of its own. The release gate uses this count.
	Missed int `json:"missed"`
}

// Latency summarises the time taken to judge one image, excluding queueing. It is measured on a sample of images that
// were judged without batching. The quantiles are at most 2 % too high.
type Latency struct {
	Images int           `json:"images"`
	P50    time.Duration `json:"p50_ns"`
	P99    time.Duration `json:"p99_ns"`
	Max    time.Duration `json:"max_ns"`
	// Budget is the shortest time limit per image that was set by the draft recipe or by any frame whose replay was
	// timed.
	Budget     time.Duration `json:"budget_ns"`
	OverBudget int           `json:"over_budget"` // images that exceeded their time limit
}

// ImageState says what became of an image of a replay.
type ImageState string

// The states of an image in a replay. ImageOpen means that the image has yet to be judged. All other states are final.
const (
	ImageOpen ImageState = "open"
	// ImageSame means that the recipe change affects neither the image's verdict nor its classes. It is also used if
	// there is no active recipe to compare with.
	ImageSame ImageState = "same"
	// ImageChanged means that the edited and the active recipe give different verdicts or classes, or that the active
	// recipe gave no verdict.
	ImageChanged  ImageState = "changed"
	ImageMissing  ImageState = "missing"  // the image is gone for good, or was never kept
	ImageUnjudged ImageState = "unjudged" // judging failed, or the image's node stayed unreachable
)

// ReplayImage is one image of a replay, with the metadata needed to judge it and the outcome.
type ReplayImage struct {
	N     int        `json:"-"` // the image's position in the replay, from 1
	State ImageState `json:"-"`

	Result inspection.ResultID `json:"result,omitempty"` // empty for an uploaded file
	// Item is the image's ID in its test set. It is empty for a frame that was selected by a filter.
	Item  string               `json:"item,omitempty"`
	File  string               `json:"file,omitempty"`
	Image inspection.ImageInfo `json:"image"`
	Truth inspection.Truth     `json:"truth"`
	Class string               `json:"class,omitempty"` // Class is the class of the confirmed defect, if known.
	// Boxes marks the confirmed defects, in pixels of the frame.
	Boxes []inspection.Box `json:"boxes,omitempty"`

	Decided inspection.DecidedCalls `json:"decided,omitzero"`

	Line      string `json:"line,omitempty"`
	Station   string `json:"station,omitempty"`
	View      string `json:"view,omitempty"`
	Reference string `json:"reference,omitempty"`
	// Serial is the part's serial number, as stored in the result.
	Serial string `json:"serial,omitempty"`
	RunID  string `json:"run_id,omitempty"`
	// Stated is the serial number and lot that were sent with the frame. Barcodes in the image are checked against
	// these values.
	Stated inspection.Identity `json:"stated,omitzero"`
	// Repeated is true if the image was identical to the camera's previous image.
	Repeated bool          `json:"repeated,omitempty"`
	Budget   time.Duration `json:"budget_ns,omitempty"`

	// The following fields are copied from inspection.Frame.
	Camera      string    `json:"camera,omitempty"`
	Sensor      string    `json:"sensor,omitempty"`
	Calibration int       `json:"calibration,omitempty"`
	LocalTime   time.Time `json:"local_time,omitzero"`
	Expiry      string    `json:"expiry,omitempty"`

	// Draft and Baseline are the judgements by the edited and the active recipe, or nil if that recipe did not judge
	// the image. To save space, they have no heatmaps. In a replay of production frames (Request.Filter), a PASS is cut
	// down further. See the function stored.
	Draft    *inspection.Judgement `json:"draft,omitempty"`
	Baseline *inspection.Judgement `json:"baseline,omitempty"`

	// Independent is true for a defective image that a person uploaded. Such an image is an unbiased test, unlike a
	// defect that is known only because a model found it.
	Independent bool `json:"independent,omitempty"`

	// Recorded is true if Baseline was taken from the production result instead of being computed again.
	Recorded bool `json:"recorded,omitempty"`
	// Learned is true if a model was trained on this image, or on another image of the same part.
	Learned bool `json:"learned,omitempty"`
	// Fitted is true if the image has chosen settings or limits of the draft or of the active revision.
	Fitted bool `json:"fitted,omitempty"`
	// Batched is true if the image was judged in a batch. Such images are left out of the latency figures.
	Batched bool `json:"batched,omitempty"`
	// Problem says why the draft or the active revision gave no judgement.
	Problem string `json:"problem,omitempty"`
	Node    string `json:"node,omitempty"` // the node that judged the image
	// Away is true if the image was not judged because the node that stores it is unreachable.
	Away bool `json:"away,omitempty"`
}

// Name returns the file's name, or the result's id.
func (im ReplayImage) Name() string { return cmp.Or(im.File, string(im.Result), im.Item) }

// Lost reports whether the draft recipe passes a defective image that the active recipe does not pass.
func (im ReplayImage) Lost() bool {
	passes := func(j *inspection.Judgement) bool { return j != nil && j.Verdict == inspection.Pass }
	return im.Truth == inspection.TruthDefective && passes(im.Draft) && !passes(im.Baseline)
}

// changesVerdict reports whether the draft gives another verdict than the active recipe, which may have given none. It
// requires that the draft has judged the image.
func (im ReplayImage) changesVerdict() bool {
	if im.Baseline == nil {
		return im.Problem != ""
	}
	return im.Baseline.Verdict != im.Draft.Verdict
}

// ClassChanges returns the regions and objects to which the draft gives another class than the active recipe.
func (im ReplayImage) ClassChanges() []inspection.ClassChange {
	if im.Baseline == nil || im.Draft == nil {
		return nil
	}
	return inspection.ClassChanges(im.Baseline.Regions, im.Draft.Regions)
}

// KnownDefect returns what people have said about the image's defect.
func (im ReplayImage) KnownDefect() inspection.KnownDefect {
	return inspection.KnownDefect{Marks: im.Boxes, Class: im.Class, Decided: im.Decided}
}

// Finds returns those defects in j that could be the real defect that a person confirmed in this image.
func (im ReplayImage) Finds(j *inspection.Judgement) []inspection.Defect {
	return im.KnownDefect().Finds(j)
}
