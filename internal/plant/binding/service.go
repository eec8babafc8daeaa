package binding

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/plant/calibration"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store"
)

// Service tracks which cameras each recipe is valid for, because some settings, such as a scale, depend on the camera.
// It checks frames against an in-memory copy of these bindings. It is safe for concurrent use.
type Service struct {
	store        *store.Store
	plant        *revisions.Log
	calibrations *calibration.Revisions
	log          *slog.Logger

	recipes sync.Map   // maps recipe names to parsedRecipe
	saving  sync.Mutex // held while bindings are written to the database
	// claimed is notified when a camera has been accepted automatically, so that this gets saved.
	claimed   syncutil.Broadcast
	attempted syncutil.Broadcast // notified after each attempt to save

	// mu guards the fields below. Acquire it with s.lock, which also clears outdated caches.
	mu sync.Mutex
	// logChanged is closed when the plant's configuration changes, which makes the caches below outdated.
	logChanged  <-chan struct{}
	stored      map[string]ledger
	assessments map[source][]toolState
	choices     map[source]bool   // choices caches whether a recipe uses a camera's default calibration.
	refreshed   map[source]bool   // refreshed lists the sources for which Service.refresh has nothing left to do.
	serials     map[string]string // serials maps each camera to the serial number that it last reported to this node.
	unsaved     map[string]ledger // bindings that are not in the database yet, keyed by recipe
	// provisional is the set of recipes that were used before their first camera binding could be saved. Another node
	// may have bound a different camera in the meantime.
	provisional map[string]bool
	saveErr     error // the error from the last attempt to save
	// conflicts contains warnings about bindings made during a database outage. In each case, this node bound a recipe
	// to a camera, but another camera turned out to have been first.
	conflicts   []inspection.Problem
	period      restorePeriod
	periodSaved bool
}

// source is a cache key that combines a frame's recipe revision, view and optics.
type source struct {
	recipe, digest, view string
	optics               inspection.Optics
	serial               string // the camera's serial number, or ""
}

// maxSources limits the size of the Service's caches. Their keys include view names, so a client could otherwise grow
// them without bound.
const maxSources = 4096

// toolState says whether one tool of a recipe may judge one camera's frames.
type toolState struct {
	// subject identifies the tool and the camera. subject.View is copied from the frame without normalisation.
	subject    subject
	constants  inspection.Constants
	provenance provenance
	cause      cause // cause is why a person must confirm the tool, or "" if no confirmation is needed.
	bound      bool
	binding    binding // binding is set if bound is true.
	// inaccurate is the reading that the tolerance does not allow, if the cause is errorTooLarge.
	inaccurate reading
	// contested is true if this node has accepted the camera as the recipe's first user, but has not saved that to the
	// database yet. Until it has, another node may accept a different camera as the first.
	contested bool
}

func (t toolState) isWithheld() bool { return t.cause != "" && t.cause != upgraded }

// Open loads the bindings, which record the cameras that may use each recipe. It also detects whether the database
// has been restored.
//
// Call Open before the first frame, and then run the feature that [Service.Feature] returns.
func Open(
	ctx context.Context,
	st *store.Store,
	plant *revisions.Log,
	calibrations *calibration.Revisions,
	log *slog.Logger,
) (*Service, error) {
	s := &Service{
		store:        st,
		plant:        plant,
		calibrations: calibrations,
		log:          log,
		unsaved:      map[string]ledger{},
		provisional:  map[string]bool{},
		serials:      map[string]string{},
		periodSaved:  true,
	}
	s.reread()
	if err := s.followRestores(ctx); err != nil {
		return nil, err
	}
	s.saveAll(ctx) // Start even if saving fails, for example on a full disk. Service.run will retry.
	return s, nil
}

// lock acquires mu, and clears the caches if the plant's configuration has changed.
func (s *Service) lock() {
	s.mu.Lock()
	select {
	case <-s.logChanged:
		s.reread()
	default:
	}
}

// reread empties the caches. mu must be held.
func (s *Service) reread() {
	s.logChanged = s.plant.Changed()
	s.stored = map[string]ledger{}
	s.assessments = map[source][]toolState{}
	s.choices = map[source]bool{}
	s.refreshed = map[source]bool{}
	var latest restorePeriod
	body := s.plant.Active(inspection.RevisionRestorePeriod, restorePeriodName).Body
	if json.Unmarshal(body, &latest) == nil && latest.Number >= s.period.Number {
		s.period = latest
		s.periodSaved = true
	}
}

// storedLedger returns a recipe's saved bindings. The caller must hold mu.
func (s *Service) storedLedger(name string) ledger {
	l, ok := s.stored[name]
	if !ok {
		l = s.decode(s.plant.Active(inspection.RevisionBinding, name))
		s.stored[name] = l
	}
	return l
}

// decode returns the bindings in a revision, each with its readings.
func (s *Service) decode(r inspection.ConfigRevision) ledger {
	l := s.unmarshal(r)
	for i, b := range l {
		if b.Origin == byKnownPart && b.Taken.IsZero() && b.Readings == nil {
			l[i].Readings = s.recoverReadings(b)
		}
	}
	return l
}

func (s *Service) unmarshal(r inspection.ConfigRevision) (l ledger) {
	if err := json.Unmarshal(r.Body, &l); err != nil && r.Number != 0 {
		s.log.Error("the bindings of a recipe cannot be read", "recipe", r.Name, "error", err)
	}
	return l
}

// ledgerOf returns all of the named recipe's camera bindings, including those not yet saved to the database. The caller
// must hold mu.
func (s *Service) ledgerOf(name string) ledger { return s.storedLedger(name).with(s.unsaved[name]) }

// assess checks whether a recipe's tools are valid for the given camera and view. It returns a state for each tool
// whose settings depend on the camera, sorted by tool name. The slice is cached and must not be modified. The caller
// must hold mu.
func (s *Service) assess(r *inspection.Recipe, view string, o inspection.Optics, serial string) []toolState {
	key := source{r.Name, r.Digest, view, o, serial}
	if states, ok := s.assessments[key]; ok {
		return states
	}
	if len(s.assessments) >= maxSources {
		clear(s.assessments)
	}
	s.assessments[key] = s.assessWith(s.ledgerFor(r), r, view, o, serial)
	return s.assessments[key]
}

// assessWith is like assess, but uses the bindings in l and bypasses the cache. The caller must hold mu.
func (s *Service) assessWith(
	l ledger,
	r *inspection.Recipe,
	view string,
	o inspection.Optics,
	serial string,
) []toolState {
	c := circumstances{
		ledger:                l.as(r),
		imported:              s.isImported(r),
		fromBackup:            slices.Contains(s.period.Recipes, r.Name),
		calibrationFromBackup: o.Calibration != 0 && o.Calibration <= s.period.Calibrations[o.Camera],
		move:                  s.calibrations.LastMove(o.Camera),
		created:               s.parsed(r.Name).created,
	}
	isNewHere := len(s.storedLedger(r.Name).as(r).at(o.Camera, namedView(r, view))) == 0
	states := s.toolsAt(r, view, o)
	for i := range states {
		t := &states[i]
		c.calibrationProven = c.calibrationFromBackup && s.isProven(o, t.constants.Proof)
		named := t.subject
		named.View = namedView(r, view)
		t.binding, t.bound = c.ledger.lookUp(named, t.provenance.origins)
		b := t.binding
		t.contested = isNewHere && b.recipe != nil && b.Origin == byFirstUse && b.Values != ""
		switch {
		case named.Geometric && !s.hasNamedCalibration(r, o):
			t.cause = noCalibration
		case c.ledger.isReplaced(named, b, serial):
			t.cause = replaced
		case !t.bound:
			t.cause = c.objection(named, t.constants, t.provenance)
		case b.Origin == byUpgrade && b.Values != "":
			t.cause = upgraded
		}
		if r, isInaccurate := c.ledger.inaccuracy(named, *t); isInaccurate && t.cause == "" {
			t.cause = errorTooLarge
			t.inaccurate = r
		}
	}
	return states
}

// toolsAt describes each tool that depends on the camera, sorted by name. It does not look at any binding. The caller
// must hold mu.
func (s *Service) toolsAt(r *inspection.Recipe, view string, o inspection.Optics) (states []toolState) {
	constants := r.ConstantsOf(view, o)
	byView := constantsByView(r)
	move := s.calibrations.LastMove(o.Camera).Number
	lens, _ := s.calibrations.Find(o) // A gauge does not judge with an unknown calibration.
	for _, tool := range slices.Sorted(maps.Keys(constants)) {
		c := constants[tool]
		if c.Geometric && lens != nil {
			c.UsesPxPerMM = false // The calibration takes the place of the recipe's scale.
		}
		t := toolState{constants: c, provenance: provenanceOf(r, tool, namedView(r, view), c, byView)}
		t.subject = subject{
			Tool:          tool,
			View:          view,
			Camera:        o.Camera,
			Values:        c.Values,
			TakenFrom:     strings.Join(t.provenance.origins, ", "),
			RestorePeriod: s.period.Number,
			Geometric:     c.Geometric,
		}
		if t.subject.dependsOnSensor() {
			t.subject.Sensor = o.Sensor
		}
		if c.Geometric {
			t.subject.Calibration = o.Calibration
		}
		if c.MeasuresLength && t.subject.Calibration < move {
			t.subject.Move = move
		}
		if dependsOnLight(c) {
			t.subject.Settings = r.SettingsFor(view)
		}
		states = append(states, t)
	}
	return states
}

// isProven reports whether the calibration in o has been checked with a known good part since the last database
// restore, as accurately as the proof demands. The caller must hold mu.
func (s *Service) isProven(o inspection.Optics, proof inspection.Proof) bool {
	proves := func(b binding) bool {
		sameCalibration := b.Camera == o.Camera && b.Calibration == o.Calibration
		_, isInaccurate := firstInaccurate(b.Readings, proof)
		return sameCalibration && b.Origin == byKnownPart && b.RestorePeriod == s.period.Number && !isInaccurate
	}
	return slices.ContainsFunc(s.plant.AllActive(inspection.RevisionBinding), func(r inspection.ConfigRevision) bool {
		return s.storedLedger(r.Name).has(proves)
	})
}

// parsedRecipe is a recipe parsed directly from the revision log. The service cannot get recipes from package catalog,
// because the catalog is opened later.
type parsedRecipe struct {
	// latest is the recipe's most recent content, even if the recipe has since been retired. It is nil if that content
	// cannot be parsed.
	latest   *inspection.Recipe
	digest   string    // digest is the digest of the recipe's active revision.
	imported bool      // imported is true if the recipe was originally imported from another plant.
	created  time.Time // created is the time of the recipe's first revision.
}

func (s *Service) parsed(name string) (p parsedRecipe) {
	history := s.plant.History(inspection.RevisionRecipe, name)
	if len(history) == 0 {
		return p
	}
	p.created = history[0].At
	p.digest = history[len(history)-1].Digest
	if known, ok := s.recipes.Load(name); ok && known.(parsedRecipe).digest == p.digest {
		return known.(parsedRecipe)
	}
	for _, revision := range slices.Backward(history) {
		if !recipe.IsRetirement(revision) {
			p.latest, _ = recipe.FromRevision(revision) // the catalog reports the error
			break
		}
	}
	if p.latest.MayHaveConstants() {
		first, err := recipe.FromRevision(history[0])
		p.imported = err == nil && first.Imported
	}
	s.recipes.Store(name, p)
	return p
}

// active returns the active revision of a recipe. It returns nil if the recipe is unknown or retired, or cannot have
// camera-specific values.
func (s *Service) active(name string) *inspection.Recipe {
	if p := s.parsed(name); p.digest != inspection.RetiredDigest && p.latest.MayHaveConstants() {
		return p.latest
	}
	return nil
}

// recipesWithConstants returns the names of the recipes that have, or once had, camera-specific values such as a scale.
// Retired recipes are included.
func (s *Service) recipesWithConstants() (names []string) {
	for _, revision := range s.plant.AllActive(inspection.RevisionRecipe) {
		isBound := s.plant.Active(inspection.RevisionBinding, revision.Name).Number != 0
		if isBound || hasConstants(s.parsed(revision.Name).latest) {
			names = append(names, revision.Name)
		}
	}
	return names
}

// hasConstants reports whether a recipe has any camera-specific values, such as a scale or a colour. The recipe may be
// nil.
func hasConstants(r *inspection.Recipe) bool {
	if !r.MayHaveConstants() {
		return false
	}
	return slices.ContainsFunc(viewsOf(r), func(view string) bool {
		return len(r.ConstantsOf(view, inspection.Optics{})) > 0
	})
}
