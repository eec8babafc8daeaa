package binding

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync"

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
	unsaved     map[string]ledger // bindings that are not in the database yet, keyed by recipe
	// provisional is the set of recipes that were used before their first camera binding could be saved. Another node
	// may have bound a different camera in the meantime.
	provisional map[string]bool
	saveErr     error // the error from the last attempt to save
	// conflicts contains warnings about bindings made during a database outage. In each case, this node bound a recipe
	// to a camera, but another camera turned out to have been first.
	conflicts   []string
	period      restorePeriod
	periodSaved bool
}

// source is a cache key that combines a frame's recipe revision, view and optics.
type source struct {
	recipe, digest, view string
	optics               inspection.Optics
}

// maxSources limits the size of the Service's caches. Their keys include view names, so a client could otherwise grow
// them without bound.
const maxSources = 4096

// toolState says whether one tool of a recipe may judge one camera's frames.
type toolState struct {
	// subject identifies the tool and the camera. subject.View is copied from the frame without normalisation.
	subject   subject
	constants inspection.Constants
	cause     cause // cause is why a person must confirm the tool, or "" if no confirmation is needed.
	bound     bool
	// contested is true if this node has accepted the camera as the recipe's first user, but has not saved that to the
	// database yet. Until it has, another node may accept a different camera as the first.
	contested bool
}

func (t toolState) isWithheld() bool { return t.cause != "" && t.cause != upgraded }

// Open loads the bindings, which record the cameras that may use each recipe. Older versions of Assay had no bindings,
// so after an upgrade Open creates them for the cameras already in use. It also detects whether the database has been
// restored.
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
		periodSaved:  true,
	}
	s.reread()
	if err := s.adopt(ctx); err != nil {
		return nil, err
	}
	isUpgrade := !st.OpenedRestored() && len(plant.AllActive(inspection.RevisionBinding)) == 0 &&
		plant.Active(inspection.RevisionRestorePeriod, restorePeriodName).Number == 0
	if err := s.followRestores(ctx, isUpgrade); err != nil {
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

func (s *Service) decode(r inspection.ConfigRevision) (l ledger) {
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
func (s *Service) assess(r *inspection.Recipe, view string, o inspection.Optics) []toolState {
	key := source{r.Name, r.Digest, view, o}
	if states, ok := s.assessments[key]; ok {
		return states
	}
	if len(s.assessments) >= maxSources {
		clear(s.assessments)
	}
	s.assessments[key] = s.assessWith(s.ledgerOf(r.Name), r, view, o)
	return s.assessments[key]
}

// assessWith is like assess, but uses the bindings in l and bypasses the cache. The caller must hold mu.
func (s *Service) assessWith(l ledger, r *inspection.Recipe, view string, o inspection.Optics) []toolState {
	c := circumstances{
		ledger:                l.as(r),
		imported:              r.Imported || s.parsed(r.Name).imported,
		fromBackup:            slices.Contains(s.period.Recipes, r.Name),
		calibrationFromBackup: o.Calibration != 0 && o.Calibration <= s.period.Calibrations[o.Camera],
	}
	c.calibrationProven = c.calibrationFromBackup && s.isProven(o)
	isNewHere := len(s.storedLedger(r.Name).as(r).at(o.Camera, namedView(r, view))) == 0
	var states []toolState
	constants := r.ConstantsOf(view, o)
	for _, tool := range slices.Sorted(maps.Keys(constants)) {
		t := toolState{subject: newSubject(tool, view, o, constants[tool], s.period.Number), constants: constants[tool]}
		if dependsOnLight(t.constants) {
			t.subject.Settings = r.SettingsFor(view)
		}
		named := t.subject
		named.View = namedView(r, view)
		b, bound := c.ledger.find(named)
		t.bound = bound
		t.contested = isNewHere && b.Origin == byFirstUse && b.Values != ""
		switch {
		case named.Geometric && !s.hasNamedCalibration(r, o):
			t.cause = noCalibration
		case !bound:
			t.cause = c.objection(named, t.constants)
		case b.Origin == byUpgrade && b.Values != "":
			t.cause = upgraded
		}
		states = append(states, t)
	}
	return states
}

func newSubject(tool, view string, o inspection.Optics, c inspection.Constants, period int) subject {
	s := subject{
		Tool:          tool,
		View:          view,
		Camera:        o.Camera,
		Values:        c.Values,
		RestorePeriod: period,
		Geometric:     c.Geometric,
	}
	if c.Geometric {
		s.Sensor = o.Sensor
		s.Calibration = o.Calibration
	}
	return s
}

// isProven reports whether the calibration in o has been checked with a known good part since the last database
// restore. The caller must hold mu.
func (s *Service) isProven(o inspection.Optics) bool {
	proves := func(b binding) bool {
		sameCalibration := b.Camera == o.Camera && b.Calibration == o.Calibration
		return sameCalibration && b.Origin == byKnownPart && b.RestorePeriod == s.period.Number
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
	digest   string // digest is the digest of the recipe's active revision.
	imported bool   // imported is true if the recipe was originally imported from another plant.
}

func (s *Service) parsed(name string) (p parsedRecipe) {
	history := s.plant.History(inspection.RevisionRecipe, name)
	if len(history) == 0 {
		return p
	}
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
	views := slices.Collect(maps.Keys(r.PxPerMM))
	for _, g := range r.Regions {
		views = append(views, g.View)
	}
	return slices.ContainsFunc(views, func(view string) bool {
		return len(r.ConstantsOf(view, inspection.Optics{})) > 0
	})
}
