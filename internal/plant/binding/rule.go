// Package binding prevents a recipe's camera-specific settings from being used with the wrong camera.
//
// Some tools depend on constants, such as a scale, a colour or a grey level, that are valid only for the camera with
// which they were measured. A binding records that a tool's constants are valid for a camera. The camera that the
// recipe names as their origin is bound automatically. Without an origin, the first camera to use them is. At any other
// camera the tool gives UNDETERMINED until a person confirms it with a known part.
//
// The package is independent of the kinds of tool. See ADR 0140.
package binding

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// subject identifies what a user confirms: that one tool's camera-specific values, such as a scale, are right for one
// camera.
type subject struct {
	Tool string `json:"tool"`
	// View is the camera's view, exactly as the frame gave it. Normalise it with namedView before comparing.
	View   string `json:"view,omitempty"`
	Camera string `json:"camera"`
	// Values identifies the tool's camera-specific values, such as its scale. It is copied from inspection.Constants.
	Values string `json:"constants,omitempty"`
	// TakenFrom lists the origins that the recipe states for the constants. It is needed because Values omits limits,
	// which the editor may take anew from another camera's image.
	TakenFrom string `json:"taken_from,omitempty"`
	// Move is the number of the latest calibration which showed that the camera had moved. It is 0 if the tool measures
	// no length, or uses that calibration or a newer one.
	Move int `json:"move,omitempty"`
	// RestorePeriod increases with each database restore. Including it here invalidates all earlier bindings after a
	// restore.
	RestorePeriod int `json:"epoch,omitempty"`

	// Settings are the camera settings that the recipe requires, such as the exposure. They affect what the tool
	// measures, so the tool must be confirmed again when they change.
	Settings inspection.CameraSettings `json:"camera_settings,omitempty"`

	// Geometric is true if the tool depends on the image's geometry. Sensor and Calibration are set only for such a
	// tool, except that a size in pixels has a Sensor too.
	Geometric   bool   `json:"geometric,omitempty"`
	Sensor      string `json:"sensor,omitempty"`
	Calibration int    `json:"calibration,omitempty"`
}

func isInPixels(values string) bool { return strings.HasPrefix(values, inspection.SizeInPixels) }

func (s subject) dependsOnSensor() bool { return s.Geometric || isInPixels(s.Values) }

// toolName returns the tool's display name, which is "model" for a recipe without tools.
func (s subject) toolName() string { return cmp.Or(s.Tool, "model") }

// binding records that a tool's camera-specific values are valid for one camera. A recipe's bindings are stored as a
// JSON list, in a revision of the kind inspection.RevisionBinding.
type binding struct {
	subject
	Origin origin    `json:"origin"`
	By     string    `json:"by,omitempty"`
	At     time.Time `json:"at"`
	// Serial is the first serial number that the camera has reported for this binding, or "".
	Serial string `json:"serial,omitempty"`
	// Taken is the earliest time at which the known part's image can have been taken. It is zero for any other origin,
	// and in a confirmation from before Assay 0.7.0.
	Taken time.Time `json:"taken,omitzero"`
	// Readings are what the camera has measured on the known part. The binding counts only while the tool's tolerance
	// allows their errors.
	Readings []reading `json:"readings,omitempty"`

	// recipe is the recipe revision for which this node created the binding. It is nil in a binding that was read from
	// the database.
	recipe *inspection.Recipe
	views  []string // views is provenance.views, and is set together with recipe.
}

// origin says how a binding came about, for example by a recipe's first use with a camera. Do not change the values:
// they are stored in the database and appear in the API.
type origin string

const (
	byFirstUse  origin = "first_use"
	byOwnImage  origin = "own_image" // The recipe says that the constants were taken from this camera's image.
	byMaster    origin = "master"
	byKnownPart origin = "known_part"
	byUpgrade   origin = "upgrade"

	// earlierUse marks a camera that was already using the recipe before camera-specific values, such as a scale, were
	// added to the recipe. Unlike the other origins, it does not accept any values for the camera, and is hidden from
	// users.
	earlierUse origin = "earlier_use"
)

// cause is the reason why a tool cannot be used with a camera until a person confirms it with a known good part. The
// values are part of the API.
type cause string

const (
	otherCamera     cause = "other_camera"
	fromFile        cause = "from_file"
	replaced        cause = "camera_replaced"
	moved           cause = "camera_moved"
	errorTooLarge   cause = "error_too_large"
	edited          cause = "edited"
	imported        cause = "imported"
	opticsChanged   cause = "optics_changed"
	settingsChanged cause = "settings_changed"
	restored        cause = "restored"
	noCalibration   cause = "no_calibration"
	// upgraded means that an upgrade of Assay bound the tool to its camera, and nobody has checked that they fit. This
	// cause only produces a warning. All other causes stop the tool.
	upgraded cause = "upgrade"
)

const howToConfirm = "take an image of a known good part, and confirm it on the station's page " +
	"or with 'assay stations confirm'"

var explanations = map[cause]string{
	otherCamera:     "its scale, colour or grey levels were set with another camera: " + howToConfirm,
	fromFile:        "its scale, colour or grey levels were taken from an image file: " + howToConfirm,
	replaced:        "the camera reports another serial number than before: " + howToConfirm,
	moved:           "a new calibration has shown that the camera has moved: " + howToConfirm,
	edited:          "its scale, colour or grey levels were edited, and several cameras use them: " + howToConfirm,
	imported:        "it was set with another camera, at the plant that it was imported from: " + howToConfirm,
	opticsChanged:   "the camera's calibration or sensor region has changed: " + howToConfirm,
	settingsChanged: "the recipe's exposure, gain or user set has changed: " + howToConfirm,
	errorTooLarge: "the camera has measured its known part with a larger error than the present tolerance allows: " +
		"adjust or calibrate the camera, " + howToConfirm,
	restored: "a backup was restored, and the camera may have been moved or calibrated since that backup: " +
		howToConfirm,
	noCalibration: "the camera lacks the calibration that the recipe names: calibrate the camera under that name",
	upgraded:      "the upgrade has bound it to this camera without a check: in setup mode, " + howToConfirm,
}

// ledger records which of a recipe's tools are accepted for which cameras, oldest entry first.
type ledger []binding

func (l ledger) where(keep func(binding) bool) ledger {
	return slices.DeleteFunc(slices.Clone(l), func(b binding) bool { return !keep(b) })
}

func (l ledger) has(match func(binding) bool) bool { return slices.ContainsFunc(l, match) }

func (l ledger) find(s subject) (binding, bool) {
	for _, b := range slices.Backward(l) {
		if b.subject == s {
			return b, true
		}
	}
	return binding{}, false
}

// The method `at` returns the entries for the given camera and view.
func (l ledger) at(camera, view string) ledger {
	return l.where(func(b binding) bool { return b.Camera == camera && b.View == view })
}

// preempts reports whether another camera won the race to be a recipe's first camera. It is true if the unsaved binding
// b was made on first use, but l already has a binding for another camera. The caller must then drop b.
func (l ledger) preempts(b binding) bool {
	if b.recipe == nil || b.Origin != byFirstUse || b.Values == "" {
		return false
	}
	l = l.as(b.recipe)
	b.View = namedView(b.recipe, b.View)
	_, stored := l.find(b.subject)
	return !stored && len(l.rivals(b.Camera, b.views)) > 0
}

// with returns a copy of l, merged with the bindings in `more`. A binding is added if its subject is new, and it has
// not lost the race to be the recipe's first camera (see preempts). For a known subject, only a missing serial number
// is filled in.
func (l ledger) with(more ledger) ledger {
	all := slices.Clone(l)
	for _, b := range more {
		if i := slices.IndexFunc(all, func(old binding) bool { return old.subject == b.subject }); i >= 0 {
			all[i].Serial = cmp.Or(all[i].Serial, b.Serial)
		} else if !l.preempts(b) {
			all = append(all, b)
		}
	}
	return all
}

// replacing returns a copy of l that ends with the bindings in `newer`, and has no other binding for their subjects.
func (l ledger) replacing(newer ledger) ledger {
	return append(l.where(func(b binding) bool {
		_, isReplaced := newer.find(b.subject)
		return !isReplaced
	}), newer...)
}

// circumstances contains the facts that decide whether a camera may use a recipe's tools without a person's
// confirmation.
type circumstances struct {
	ledger     ledger
	imported   bool
	fromBackup bool // fromBackup is true if the recipe was restored from a backup.

	// calibrationFromBackup is true if the camera's calibration was restored from a backup.
	calibrationFromBackup bool
	// calibrationProven is true if a calibration that came from a backup has since been verified on a known good part.
	// The part may be of any product.
	calibrationProven bool

	move    inspection.ConfigRevision // move is the latest calibration which showed that the camera had moved.
	created time.Time                 // created is the time of the recipe's first revision.
}

// objection returns the reason why a tool's constants cannot be trusted for camera s.Camera, or "" if they can. To
// overcome an objection, a person must check the tool with a known good part.
func (c circumstances) objection(s subject, constants inspection.Constants, p provenance) cause {
	here := c.ledger.at(s.Camera, s.View)
	confirmed := here.has(func(b binding) bool { return b.Origin == byKnownPart && b.RestorePeriod == s.RestorePeriod })
	switch {
	case s.Values == "":
		// The tool has no camera-specific values for a person to check. The ledger lists such a tool only to record
		// that it has run without a calibration.
		return ""
	case isSampleFolder(s.Camera) && p.isOnly(inspection.OriginFile) && !constants.Foreign:
		return ""
	case c.predatesMove(s):
		return moved
	case c.predatesRestore(s, constants, confirmed):
		return restored
	case dependsOnLight(constants) && c.ledger.predatesSettings(s):
		return settingsChanged
	case constants.Mastered:
		return ""
	case s.dependsOnSensor() && here.hasOnlyOtherOptics(s):
		return opticsChanged
	case c.imported && !confirmed:
		return imported
	case constants.Foreign:
		return otherCamera
	}
	return c.ledger.originObjection(s, p)
}

// predatesMove reports whether a tool's scale may have been measured before the camera was moved.
func (c circumstances) predatesMove(s subject) bool {
	here := c.ledger.at(s.Camera, s.View)
	switch {
	case s.Move == 0:
		return false
	case here.has(func(b binding) bool { return b.Tool == s.Tool && b.Values == s.Values && b.Move != s.Move }):
		return true
	case here.has(func(b binding) bool { return b.Move == s.Move && b.Calibration == s.Calibration }):
		return false // The recipe has been bound since the move, so this is a later edit.
	}
	wasBound := here.has(func(b binding) bool { return b.At.Before(c.move.At) })
	return s.Calibration != 0 || wasBound || c.created.Before(c.move.At)
}

// predatesRestore reports whether a tool relies on a calibration or other camera-specific values that came from a
// backup and have not been verified since. Such values may be wrong, because the camera may have moved after the
// backup.
func (c circumstances) predatesRestore(s subject, constants inspection.Constants, confirmed bool) bool {
	// A mastered tool got its values by measuring a part of known size. If it was mastered with a calibration that is
	// newer than the backup, its values cannot come from the backup either.
	masteredSinceRestore := constants.Mastered && s.Calibration != 0 && !c.calibrationFromBackup
	// A recipe that is newer than the restore can still inherit its predecessor's bindings from the backup.
	fromBackup := c.fromBackup || c.ledger.has(func(b binding) bool {
		return b.Values != "" && b.RestorePeriod < s.RestorePeriod
	})
	return fromBackup && !confirmed && !masteredSinceRestore ||
		s.Geometric && c.calibrationFromBackup && !c.calibrationProven
}

// dependsOnLight reports whether a change of exposure or similar camera settings means that c must be confirmed again.
// Only a model's pixels-per-mm scale is unaffected. It is recognised by having ImageWidth as its proof.
func dependsOnLight(c inspection.Constants) bool { return c.Proof.Value != inspection.ImageWidth }

// predatesSettings reports whether the tool values in s may have been measured under other camera settings, such as
// another exposure. That is assumed if:
//   - a binding has the same values but other settings, or
//   - the newest binding has other settings. This case covers a tool that was renamed or edited when the settings
//     changed.
//
// It uses the bindings of s.Camera, or those of all cameras if s.Camera has none.
func (l ledger) predatesSettings(s subject) bool {
	earlier := l.where(func(b binding) bool { return b.View == s.View && b.Values != "" })
	if own := earlier.at(s.Camera, s.View); len(own) > 0 {
		earlier = own
	}
	wasBoundWithOthers := earlier.has(func(b binding) bool { return b.Values == s.Values && b.Settings != s.Settings })
	return wasBoundWithOthers || len(earlier) > 0 && earlier[len(earlier)-1].Settings != s.Settings
}

// hasOnlyOtherOptics reports whether the camera's optics have changed: l has bindings for s.Tool, but none with the
// calibration and sensor area in s. If the tool has no bindings, as after a rename, those of the other tools are
// checked instead.
func (l ledger) hasOnlyOtherOptics(s subject) bool {
	earlier := l.where(func(b binding) bool { return b.dependsOnSensor() && b.Geometric == s.Geometric })
	if own := earlier.where(func(b binding) bool { return b.Tool == s.Tool }); len(own) > 0 {
		earlier = own
	}
	same := func(b binding) bool { return b.Sensor == s.Sensor && b.Calibration == s.Calibration }
	return len(earlier) > 0 && !earlier.has(same)
}

// namedView returns the view name under which a binding is kept. Views that the recipe does not mention all share the
// same settings, so they get the same name. Otherwise a second camera could use those settings without confirmation,
// just by sending a new view name.
func namedView(r *inspection.Recipe, view string) string {
	_, hasScale := r.PxPerMM[view]
	hasRegion := slices.ContainsFunc(r.Regions, func(g inspection.Region) bool { return g.View == view })
	switch {
	case view != "" && (hasScale || hasRegion || slices.Contains(r.Views, view)):
		return view
	case len(r.Views) == 1:
		return r.Views[0]
	}
	return ""
}

// The `as` method returns a copy of l in which views that recipe r does not define are replaced by r's default view.
// The stored entries keep their original views, because a later revision of r may define them.
func (l ledger) as(r *inspection.Recipe) ledger {
	l = slices.Clone(l)
	for i := range l {
		l[i].View = namedView(r, l[i].View)
	}
	return l
}
