package inspection

import (
	"errors"
	"fmt"
)

// Sentinel errors. Packages wrap them with context; server maps them to gRPC and HTTP codes in one place.
var (
	// ErrInvalid marks input that breaks a rule; the message names the field and the remedy.
	ErrInvalid = errors.New("invalid")
	// ErrNotFound means that the result, recipe, model or image does not exist.
	ErrNotFound = errors.New("not found")
	// ErrOtherLine marks a record of a production line that the caller may not see. To the caller it looks exactly like
	// ErrNotFound, but the audit log records it as a denial.
	ErrOtherLine = fmt.Errorf("%w", ErrNotFound)
	// ErrUnknownRecipe means that the frame names a recipe that this node does not have.
	ErrUnknownRecipe = errors.New("unknown recipe")
	// ErrUnknownModel means that a recipe or peer names a model, version or digest that this node does not have.
	ErrUnknownModel = errors.New("unknown model")
	// ErrNotReady means that the model is known, but not yet loaded and warmed up.
	ErrNotReady = errors.New("not ready")
	// ErrOverloaded means that a bounded queue is full. The caller should try another node or fall back.
	ErrOverloaded = errors.New("overloaded")
	// ErrDeviceLost means that a GPU has stopped working or responding.
	ErrDeviceLost = errors.New("device is lost")
	// ErrDeadline means that a frame has missed its deadline or is expected to miss it. It is also returned when a
	// query times out.
	ErrDeadline = errors.New("deadline exceeded")
	// ErrFrameConflict means that a recorded frame key was sent again with a different image.
	ErrFrameConflict = errors.New("same frame key with another image")
	// ErrImage means that the image is truncated or damaged, or has the wrong size or channels.
	ErrImage = errors.New("bad image")
	// ErrReduced means that the required pixels are unavailable, because only a reduced copy of the image was stored
	// (see FormatReduced). It wraps ErrRefused.
	ErrReduced = fmt.Errorf("%w: only a reduced image was kept", ErrRefused)
	// ErrImageTooLarge means that the image header exceeds the pixel or byte limits. It matches ErrImage.
	ErrImageTooLarge = errImageTooLarge{}
	// ErrNotLocated means that the part's position in a frame could not be determined. The frame must show exactly one
	// whole part, in an unambiguous position that the recipe allows.
	ErrNotLocated = errors.New("the part was not located")
	// ErrModelOutput means that a model's output is missing, has the wrong shape, or holds a non-finite value.
	ErrModelOutput = errors.New("bad model output")
	// ErrDiskFull means that the data directory is full. Nothing is recorded until space is freed.
	ErrDiskFull = errors.New("disk full")
	// ErrJournaled accompanies the error of a commit that could not be acknowledged, although its entries are in the
	// node's journal. The entries still reach the shared database when the journal is shipped.
	ErrJournaled = errors.New("the node's journal keeps the result")
	// ErrUnavailable means that a library (OpenCV, ONNX Runtime) is missing from the build or the installation.
	ErrUnavailable = errors.New("unavailable")
	// ErrExists means that the name or id is already in use.
	ErrExists = errors.New("exists already")
	// ErrRefused means that a precondition is not met. The message says which.
	ErrRefused = errors.New("refused")
	// ErrStale means that a disposition or change was based on an outdated revision. The author must reload and try
	// again.
	ErrStale = errors.New("stale")
	// ErrUnauthenticated means that the call needs a valid credential and has none.
	ErrUnauthenticated = errors.New("no valid credential")
	// ErrForbidden means that the caller is authenticated but lacks the permission.
	ErrForbidden = errors.New("not allowed")
	// ErrGolden means that a model fails its self-test on this device. Its outputs for the test images (the golden set)
	// differ from the expected outputs.
	ErrGolden = errors.New("golden check failed")
	// ErrClosed means that the component was closed.
	ErrClosed = errors.New("closed")
)

type errImageTooLarge struct{}

func (errImageTooLarge) Error() string        { return "image too large" }
func (errImageTooLarge) Is(target error) bool { return target == ErrImage }

// NoReplay returns an error, wrapping ErrNotFound, for an unknown replay id.
func NoReplay(id string) error {
	return fmt.Errorf("%w: there is no replay %.40q: see 'assay replay list'", ErrNotFound, id)
}
