package teach

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Request is a request to teach a model from the images of a product's collection.
type Request struct {
	Name string // Name is the model's name, which for a new product is also that of the recipe.
	// Options that the request leaves unset are inherited from the version that is replaced, as modelKind.inherit says.
	train.Options
	// Only has the IDs of the only images to teach from. If it is empty, all images for teaching are candidates.
	Only []string
	// Decisions also makes the operators' decisions in the collection candidates.
	Decisions bool
	// AcceptOutliers and AcceptEscapes accept the warnings Taught.Outliers and Taught.Comparison.MissedHeldOut. The new
	// version records each warning that is not accepted, so that the gate can object to it.
	AcceptOutliers, AcceptEscapes bool
	// Versions names the versions that a draft would give to the recipe's other models, such as a detector that finds
	// the objects. The active versions are the default.
	Versions []inspection.ModelSelector
	// Unsaved is true if the recipe comes from the editor or from a file.
	Unsaved bool
	// Base is the version on which the request builds, for example that of a draft. It may be nil.
	Base   *models.Model
	items  []inspection.TestItem // the images that were chosen from the collection
	choice choice
	// backboneOf is the version whose graph contains the backbone, if the request has inherited a grade that needs one.
	backboneOf *models.Model
	// Job is an optional idempotency key. Repeating a request with the same key does not train again.
	Job string
	By  string // the requester's name
}

// Taught is the response to Request.
type Taught struct {
	Model  inspection.ModelRef     // zero if nothing was saved
	Report *worker.Report          // nil after a dry run
	Recipe inspection.RecipeChange // Recipe has the text and the templates of a new product's recipe.
	Items  []string                // Items has the IDs of the chosen images, in the order of teaching.
	Images []worker.ScreenedImage  // Images contains the result of checking each image, in the order of Items.
	Notes  []string                // remaining steps for the user
	// Classes contains the cross-validation of a classifier, and is nil for a surface model.
	Classes *assayv1.ClassReport
	// Detector is nil and Detected is zero unless the model is a detector.
	Detector *assayv1.DetectorReport
	Detected DetectorFacts
	// Frames contains the measurements of the learned frames, from which the recipe's image limits come. It is empty if a
	// surface model is taught again, because a person must agree before a decided image widens a limit.
	Frames []inspection.ImageFacts
	// Objects has the sizes that the recipe needs with the new version. It is zero unless the model checks objects.
	Objects ObjectSizes
	// Changes has the thresholds that the recipe needs with the new version.
	Changes []inspection.RuleChange
	// RejectNotes says what becomes of the verdict FAIL with those thresholds. See Service.RejectNotes.
	RejectNotes []inspection.Problem
	// Hidden is the fraction of the image that is excluded from inspection, if that is more than half.
	Hidden float64
	// Outliers has the IDs of the newly learned decisions that are unlike most training images. A person must look at
	// them before the version gets a draft.
	Outliers []string
	// Comparison is nil unless the version replaces the active version of a surface model.
	Comparison *assayv1.TeachingComparison
	suspects   []inspection.Result // suspects lists the passed frames that the new version flags.
}
