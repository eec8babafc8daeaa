package store

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
)

// challengeRules is an immutable snapshot of the challenges that the active recipes define.
type challengeRules struct {
	// stamp identifies the version of the configuration from which the rules were read (see ConfigState.Stamp).
	stamp          string
	byRecipe       map[string]*trace.ChallengeRule
	challengeParts map[string]bool // challengeParts is the set of serial numbers of the challenge parts, across all recipes.
}

var (
	configStampQuery = SelectValues[string]("SELECT stamp FROM config_state WHERE one = 1")

	activeRevisionsQuery = selectRevisions(`c WHERE kind IN ('recipe', 'activation') AND revision =
		(SELECT max(revision) FROM config_revisions l WHERE l.kind = c.kind AND l.name = c.name)`)
)

// asOf returns the challenge rules for the configuration version `stamp`, which the caller has just read from q. It
// returns r if r is still current, and otherwise reloads the rules.
func (r *challengeRules) asOf(ctx context.Context, q Querier, stamp string) (*challengeRules, error) {
	if stamp == r.stamp {
		return r, nil
	}
	active, err := activeRevisionsQuery.All(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("read the recipes' challenges: %w", err)
	}
	next := &challengeRules{
		stamp:          stamp,
		byRecipe:       map[string]*trace.ChallengeRule{},
		challengeParts: map[string]bool{},
	}
	for _, revision := range active {
		if rule := challengeRuleOf(revision, active); rule != nil {
			next.byRecipe[rule.Name] = rule
			for _, m := range rule.Challenge.Parts {
				next.challengeParts[m.Serial] = true
			}
		}
	}
	return next, nil
}

// challengeRuleOf returns the challenge rule of a recipe revision. It returns nil if the revision is not a recipe or
// has no challenge. The recipe's model versions are looked up in `active`.
func challengeRuleOf(revision inspection.ConfigRevision, active []inspection.ConfigRevision) *trace.ChallengeRule {
	if revision.Kind != inspection.RevisionRecipe || !bytes.Contains(revision.Body, []byte("challenge")) {
		return nil
	}
	r, err := recipe.FromRevision(revision)
	// A parse error can be ignored here, because the node's status already reports it.
	if err != nil || r.Challenge == nil {
		return nil
	}
	rule := &trace.ChallengeRule{Recipe: r, Released: revision.Since, Active: map[string]string{}}
	followed := r.Models()
	for _, a := range active {
		isFollowed := slices.Contains(followed, inspection.ModelSelector{Name: a.Name})
		if a.Kind == inspection.RevisionActivation && isFollowed {
			rule.Released = max(rule.Released, a.Since)
			rule.Active[a.Name] = a.Digest
		}
	}
	return rule
}

// challengeStation identifies a station by its production line and name.
type challengeStation struct{ line, name string }

func selectChallengeStates(terms string, args ...any) Query[trace.ChallengeState] {
	return SelectRows(func(s *trace.ChallengeState) []Column {
		return []Column{
			{"line", &s.Line},
			{"station", &s.Station},
			{"recipe", &s.Recipe},
			{"state", JSONColumn{s}},
		}
	}, "challenge_states "+terms+" ORDER BY line, station, recipe", args...)
}

// lastLossQuery returns a query for when the database was last found to have lost commits, for example in a restore. It
// yields 0 if that has never happened.
func lastLossQuery(d Dialect) Query[inspection.Instant] {
	text := "SELECT coalesce(max(instant), 0) FROM restores"
	if _, shared := d.(postgresDialect); shared {
		text = "SELECT greatest(first_loss, (" + text + ")) FROM server WHERE one = 1"
	}
	return SelectValues[inspection.Instant](text)
}

// challengeView is an immutable snapshot of the challenge rules and of every station's challenge state.
type challengeView struct {
	*challengeRules
	states []trace.ChallengeState
	// suspects lists the periods in which a station may have misjudged parts, because it failed a challenge afterwards.
	// Parts from these periods are refused.
	suspects  []trace.SuspectRange
	byStation map[challengeStation][]trace.ChallengeState

	// openContainments is nonzero while any containment is open, and so may cause parts to be refused. It is cached
	// here because it is checked for every frame.
	openContainments int

	// ahead is true if this snapshot may be ahead of the database, because it includes events that are so far only in
	// this node's journal.
	ahead bool
}

// reread loads a fresh view from q.
func (v *challengeView) reread(ctx context.Context, q Querier) (_ *challengeView, err error) {
	next := &challengeView{}
	var restored inspection.Instant
	var stamp string
	reads := readBatch{
		configStampQuery.oneInto(&stamp),
		selectChallengeStates("").allInto(&next.states),
		lastLossQuery(q.Dialect()).oneInto(&restored),
		openSuspectsQuery.allInto(&next.suspects),
		openContainmentsQuery.oneInto(&next.openContainments),
	}
	if err := reads.run(ctx, q); err != nil {
		return nil, fmt.Errorf("read the states of challenges: %w", err)
	}
	for i := range next.states {
		next.states[i].Restored = restored
	}
	next.challengeRules, err = v.asOf(ctx, q, stamp)
	return next.with(), err
}

// with returns a copy of the view with the given states merged in.
func (v *challengeView) with(states ...trace.ChallengeState) *challengeView {
	next := *v
	next.ahead = len(states) > 0
	next.states = slices.Clone(v.states)
	for _, s := range states {
		i := slices.IndexFunc(next.states, func(o trace.ChallengeState) bool {
			return o.Line == s.Line && o.Station == s.Station && o.Recipe == s.Recipe
		})
		if i < 0 {
			next.states = append(next.states, s)
			continue
		}
		next.states[i].Merge(s)
		next.states[i].Transitions = next.states[i].Transitions.Newest()
	}
	next.byStation = map[challengeStation][]trace.ChallengeState{}
	for _, s := range next.states {
		at := challengeStation{s.Line, s.Station}
		next.byStation[at] = append(next.byStation[at], s)
	}
	return &next
}

// state returns a station's challenge state for a recipe. If there is none yet, it returns an empty state that starts
// at `began`.
func (v *challengeView) state(at challengeStation, recipe string, began trace.RunStart) trace.ChallengeState {
	for _, s := range v.byStation[at] {
		if s.Recipe == recipe {
			return s
		}
	}
	return trace.ChallengeState{Line: at.line, Station: at.name, Recipe: recipe, Began: began}
}

// challengeCache remembers whether each station has passed its challenge, so that checking a frame needs no query. With
// SQLite, each transaction updates the cache. In a cluster, each node must call RefreshChallenges.
type challengeCache struct {
	atomic.Pointer[challengeView]
	refreshing sync.Mutex // refreshing serialises reloads, so that older data never replaces newer data.
	changed    syncutil.Broadcast
}

func newChallengeCache() *challengeCache {
	c := &challengeCache{}
	c.Store(&challengeView{challengeRules: &challengeRules{}})
	return c
}

func (c *challengeCache) adopt(v *challengeView) {
	c.Store(v)
	c.changed.Notify()
}

func (s *Store) readChallenges(ctx context.Context) (v *challengeView, err error) {
	err = s.nodePool.Snapshot(ctx, func(q Querier) (err error) {
		v, err = s.w.challenges.Load().reread(ctx, q)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	return v, nil
}

// RefreshChallenges reloads the cache behind the methods IsChallengePart and Stopped. A cluster node must call it
// whenever TopicChallenges or TopicConfig changes. The node must also keep calling it while ChallengesAhead returns
// true.
func (s *Store) RefreshChallenges(ctx context.Context) error {
	c := s.w.challenges
	c.refreshing.Lock()
	defer c.refreshing.Unlock()
	if j := s.w.journal.Load(); j != nil {
		return j.refreshChallenges(ctx)
	}
	v, err := s.readChallenges(ctx)
	if err == nil {
		c.adopt(v)
	}
	return err
}

// ChallengesAhead reports whether the challenge cache includes changes from the local journal that may not have reached
// the database yet. It does no I/O.
func (s *Store) ChallengesAhead() bool { return s.w.challenges.Load().ahead }

// FollowOwnChange refreshes this node's cache of challenges and containments. Call it after changing either, so that
// the change applies to the very next frame.
func (db DB) FollowOwnChange(ctx context.Context) {
	db.Notify() // Wake the watchers, because the change may have cleared an alarm.
	if db.Shared {
		_ = db.store.RefreshChallenges(ctx) // Ignore an error, because the next poll refreshes the cache again.
	}
}

// NextChallengeChange returns a channel that is closed when the challenge cache is next updated.
func (s *Store) NextChallengeChange() <-chan struct{} { return s.w.challenges.changed.Next() }

// IsChallengePart reports whether an active recipe lists the serial number as a challenge part. It does no I/O.
func (s *Store) IsChallengePart(serial string) bool {
	return s.w.challenges.Load().challengeParts[serial]
}

// Stopped returns why f's station is not allowed to pass f, or "" if it is allowed. It does no I/O.
//
// A station is stopped when its challenge has failed, or is overdue at f's capture time. A failed challenge also stops
// delayed frames that were captured between the last passed challenge and the failure.
func (s *Store) Stopped(f *inspection.Frame) (why string) {
	v := s.w.challenges.Load()
	states := v.byStation[challengeStation{f.Key.Line, f.Key.Station}]
	rule := v.byRecipe[f.Recipe]
	if len(states) == 0 && rule == nil || f.Simulated || v.challengeParts[f.Serial] {
		return ""
	}
	taken := s.w.monotonic.Load().entryCaptureTime(&inspection.Entry{Frame: f}).Taken
	own := trace.ChallengeState{Recipe: f.Recipe}
	for i := range states {
		if why := states[i].Refuses(f.Recipe, taken); why != "" {
			return why
		}
		if states[i].Recipe == f.Recipe {
			own = states[i]
		}
	}
	for _, r := range v.suspects {
		if r.Includes(taken) && r.Line == f.Key.Line && r.Station == f.Key.Station {
			return "the image was taken before a failed challenge: measure the part again"
		}
	}
	own.NotePart(rule, taken)
	return own.Refuses(f.Recipe, taken)
}

// storedStop is a period in which a station may pass no parts, for example after a failed challenge. It is read from
// the table check_marks.
type storedStop struct {
	recipe string
	kind   inspection.ChallengeEventKind
	until  inspection.Instant
}

// reason explains to the user why the station was stopped. It returns "" for the zero value.
func (s storedStop) reason() string {
	if s.kind == "" {
		return ""
	}
	return trace.StopReason(s.recipe, s.kind, s.isOpen())
}

func (s storedStop) isOpen() bool { return s.until == trace.StillStopped }

func (s storedStop) fact() interlock.Fact {
	if why := s.reason(); why != "" {
		return interlock.Refuse(why)
	}
	return interlock.Clear()
}

// selectStop returns a query for the station's latest stop period that overlaps the run. If orOpen is true, a stop that
// is still in force also matches, even if it began after `run`.
func selectStop(run *trace.Run, orOpen bool) Query[storedStop] {
	const refusing = `check_marks WHERE line = $1 AND station = $2 AND until > $3 AND (since <= $4 OR until = $5)
		AND (kind <> 'overdue' OR recipe IN ($6, $7)) ORDER BY until DESC, kind DESC LIMIT 1`
	var open inspection.Instant
	if orOpen {
		open = trace.StillStopped
	}
	return SelectRows(func(s *storedStop) []Column {
		return []Column{{"recipe", &s.recipe}, {"kind", &s.kind}, {"until", &s.until}}
	}, refusing, run.Line, run.Station, int64(run.Order.Start), int64(run.Order.Latest), int64(open), run.Recipe, run.OtherRecipe)
}

// readChallengeFacts prepares the queries that fill in the facts about challenges. Each fact is a reason to refuse the
// run:
//   - f.Stopped: the station is stopped, or was stopped while it inspected `run`.
//   - f.ChallengePart: `run` is itself a challenge part.
//
// The caller must run `reads` and then call `done`.
func (s *Store) readChallengeFacts(
	q Querier,
	run *runRow,
	f *interlock.Facts,
) (reads readBatch, done func(context.Context) error) {
	reads = readBatch{selectStop(&run.Run, true).then(func(found []storedStop) {
		f.Stopped = firstOrZero(found).fact()
	})}

	known := s.w.challenges.Load().challengeRules
	stamp := known.stamp
	// Check whether another node has changed the rules. With SQLite there is no other node, so the cached rules are
	// always current.
	if s.cfg.shared() {
		reads = append(reads, configStampQuery.oneInto(&stamp))
	}
	return reads, func(ctx context.Context) error {
		rules, err := known.asOf(ctx, q, stamp)
		run.IsChallengePart = run.IsChallengePart || err == nil && rules.challengeParts[run.Serial]
		f.ChallengePart = interlock.RefuseIf(run.IsChallengePart)
		return err
	}
}

func (v *challengeView) statuses(q trace.ChallengeQuery, now inspection.Instant) []trace.ChallengeStatus {
	var all []trace.ChallengeStatus
	for _, s := range v.states {
		if !q.Matches(s.Line, s.Station) {
			continue
		}
		rule := v.byRecipe[s.Recipe]
		status := s.Status(rule, now)
		for _, r := range v.suspects {
			if r.Line == s.Line && r.Station == s.Station && r.Recipe == s.Recipe {
				status.Suspects = append(status.Suspects, r)
			}
		}
		if rule != nil || s.Stopped() || len(status.Suspects) > 0 {
			all = append(all, status)
		}
	}
	return all
}

// Challenges returns the challenge status of each station and recipe, sorted in that order. A recipe is listed if it
// defines a challenge and has been used at the station. A failed challenge and its suspect periods stay listed even if
// the challenge is later removed from the recipe.
func (s *Store) Challenges(ctx context.Context, q trace.ChallengeQuery) ([]trace.ChallengeStatus, error) {
	v, err := s.readChallenges(ctx)
	if err != nil {
		return nil, err
	}
	return v.statuses(q, s.Now()), nil
}

// KnownChallenges is like Challenges, but answers from this node's cache without I/O.
func (s *Store) KnownChallenges(q trace.ChallengeQuery) []trace.ChallengeStatus {
	return s.w.challenges.Load().statuses(q, s.Now())
}

// ChallengeEvents returns one page of the history of challenges, newest first.
func (s *Store) ChallengeEvents(ctx context.Context, q trace.ChallengeQuery) ([]trace.ChallengeEvent, error) {
	limit, err := PageSize(q.Limit)
	if err != nil {
		return nil, err
	}
	sel := filterSQL{dialect: s.dialect()}
	sel.addTerm("n < %s", cmp.Or(q.Before, math.MaxInt64))
	if q.Line != "" {
		sel.addTerm("line = %s", q.Line)
	}
	if q.Station != "" {
		sel.addTerm("station = %s", q.Station)
	}
	sel.restrictToLines("line", q.Lines)
	from := "challenge_events WHERE " + rowByRow(sel.terms...) + " ORDER BY n DESC LIMIT " + sel.addArg(limit)
	events, err := ReadAll(ctx, s.queryPool, SelectChallengeEvents(from, sel.args...))
	if err != nil {
		return nil, fmt.Errorf("store: read the history of challenges: %w", err)
	}
	return events, nil
}

// SelectChallengeEvents returns a query for rows of the table challenge_events. The argument `from` is the SQL that
// follows FROM.
func SelectChallengeEvents(from string, args ...any) Query[trace.ChallengeEvent] {
	return SelectRows(func(e *trace.ChallengeEvent) []Column {
		return []Column{
			{"n", &e.Number},
			{"line", &e.Line},
			{"station", &e.Station},
			{"recipe", &e.Recipe},
			{"kind", &e.Kind},
			{"serial", &e.Serial},
			{"part", &e.Run},
			{"detail", &e.Detail},
			{"at", TimeColumn{&e.At}},
			{"suspect_from", TimeColumn{&e.Suspect.From}},
			{"suspect_to", TimeColumn{&e.Suspect.To}},
		}
	}, from, args...)
}
