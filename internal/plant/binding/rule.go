// Package binding keeps track of the cameras for which a recipe's measured constants hold, and makes a tool
// UNDETERMINED at every other camera. It does not know the kinds of tool. See ADR 0116.
package binding

import (
	"cmp"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// subject is what a binding vouches for: one tool with certain constants, at one camera in a certain state.
type subject struct {
	Tool   string `json:"tool"`
	View   string `json:"view,omitempty"` // as the frame stated it; ledger.as turns it into the namedView
	Camera string `json:"camera"`
	Values string `json:"constants,omitempty"` // inspection.Constants.Values
	Epoch  int    `json:"epoch,omitempty"`     // epoch.Number

	// Sensor and Calibration are set only for a Geometric tool.
	Geometric   bool   `json:"geometric,omitempty"`
	Sensor      string `json:"sensor,omitempty"`
	Calibration int    `json:"calibration,omitempty"`
}

// toolName returns what people call the tool. The model of a recipe without tools has no name of its own.
func (s subject) toolName() string { return cmp.Or(s.Tool, "model") }

// binding is one entry in the body of an inspection.RevisionBinding.
type binding struct {
	subject
	Origin origin    `json:"origin"`
	By     string    `json:"by,omitempty"`
	At     time.Time `json:"at"`

	recipe *inspection.Recipe // the revision under which this node made the binding; nil for a stored one
}

// origin says how a binding came about. The values are stored, and are part of the API.
type origin string

const (
	byFirstUse  origin = "first_use"
	byMaster    origin = "master"
	byKnownPart origin = "known_part"
	byUpgrade   origin = "upgrade"

	// earlierUse binds nothing, and is not shown. It records that a camera used the recipe before it had constants.
	earlierUse origin = "earlier_use"
)

// cause says why a tool needs a known part. The values are part of the API.
type cause string

const (
	otherCamera   cause = "other_camera"
	edited        cause = "edited"
	imported      cause = "imported"
	opticsChanged cause = "optics_changed"
	restored      cause = "restored"
	noCalibration cause = "no_calibration"
	upgraded      cause = "upgrade" // the only cause with which the tool goes on judging
)

const howToConfirm = "take an image of a known good part, and confirm it on the station's page " +
	"or with 'assay stations confirm'"

var explanations = map[cause]string{
	otherCamera:   "its scale, colour or grey levels were set with another camera: " + howToConfirm,
	edited:        "its scale, colour or grey levels were edited, and several cameras use them: " + howToConfirm,
	imported:      "it was set with another camera, at the plant that it was imported from: " + howToConfirm,
	opticsChanged: "the camera's calibration or sensor region has changed: " + howToConfirm,
	restored: "a backup was restored, and the camera may have been moved or calibrated since that backup: " +
		howToConfirm,
	noCalibration: "the camera lacks the calibration that the recipe names: calibrate the camera under that name",
	upgraded:      "the upgrade has bound it to this camera without a check: in setup mode, " + howToConfirm,
}

// ledger has the bindings of one recipe, the oldest first.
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

// at returns the bindings of all tools at a camera and view.
func (l ledger) at(camera, view string) ledger {
	return l.where(func(b binding) bool { return b.Camera == camera && b.View == view })
}

// hasOtherCamera reports whether the constants of the subject's view may come from another camera. It looks at all
// tools, so that a tool cannot get around the rule by being renamed.
func (l ledger) hasOtherCamera(s subject) bool {
	return l.has(func(b binding) bool {
		return b.View == s.View && b.Camera != s.Camera && (b.Values != "" || b.Origin == earlierUse)
	})
}

// preempts reports whether the stored ledger l shows that another camera came before an unsaved first use.
func (l ledger) preempts(b binding) bool {
	if b.recipe != nil {
		l = l.as(b.recipe)
		b.View = namedView(b.recipe, b.View)
	}
	_, stored := l.find(b.subject)
	return !stored && b.Origin == byFirstUse && b.Values != "" && l.hasOtherCamera(b.subject)
}

// with returns the stored ledger l with further bindings. Only a known part replaces a binding of the same subject.
func (l ledger) with(more ledger) ledger {
	all := slices.Clone(l)
	for _, b := range more {
		if _, known := all.find(b.subject); b.Origin == byKnownPart || !known && !l.preempts(b) {
			all = append(all.where(func(old binding) bool { return old.subject != b.subject }), b)
		}
	}
	return all
}

// circumstances is what the rule needs to know about a recipe at one camera and view.
type circumstances struct {
	ledger     ledger
	imported   bool
	fromBackup bool // the recipe is older than the last restore

	calibrationFromBackup bool // the frame's calibration is older than the last restore
	calibrationProven     bool // a known part of any product has confirmed that calibration since the restore
}

// objection says why a tool that has no binding for the subject needs a known part. If it returns "", the tool binds
// by being used.
func (c circumstances) objection(s subject, constants inspection.Constants) cause {
	here := c.ledger.at(s.Camera, s.View)
	confirmed := here.has(func(b binding) bool { return b.Origin == byKnownPart && b.Epoch == s.Epoch })
	// A master cannot be older than the calibration that it names.
	masteredSinceRestore := constants.Mastered && s.Calibration != 0 && !c.calibrationFromBackup
	switch {
	case s.Values == "":
		return "" // the binding only records that the tool works without a calibration
	case c.fromBackup && !confirmed && !masteredSinceRestore,
		s.Geometric && c.calibrationFromBackup && !c.calibrationProven:
		return restored
	case constants.Mastered:
		return ""
	case s.Geometric && here.hasOnlyOtherOptics(s):
		return opticsChanged
	case c.imported && !confirmed:
		return imported
	case constants.Foreign, c.ledger.hasOtherCamera(s) && len(here) == 0:
		return otherCamera
	case c.ledger.hasOtherCamera(s):
		return edited
	}
	return ""
}

// hasOnlyOtherOptics reports whether the tool was bound before, but never with the subject's calibration and sensor
// region. For a new or renamed tool, the other tools answer that.
func (l ledger) hasOnlyOtherOptics(s subject) bool {
	earlier := l.where(func(b binding) bool { return b.Geometric })
	if own := earlier.where(func(b binding) bool { return b.Tool == s.Tool }); len(own) > 0 {
		earlier = own
	}
	same := func(b binding) bool { return b.Sensor == s.Sensor && b.Calibration == s.Calibration }
	return len(earlier) > 0 && !earlier.has(same)
}

// namedView returns the view under which a frame's bindings are compared. All views that the recipe does not name share
// one set of constants and so count as one. Otherwise a second camera could bind by calling its view differently.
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

// as returns the ledger as a revision of its recipe sees it, so that bindings outlast an edit that names their view.
func (l ledger) as(r *inspection.Recipe) ledger {
	l = slices.Clone(l)
	for i := range l {
		l[i].View = namedView(r, l[i].View)
	}
	return l
}
