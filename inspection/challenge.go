package inspection

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Challenge says how a station proves that it still tells good parts from bad ones: by inspecting master parts, whose
// truth is known. See docs/how-to/challenge-parts.md.
type Challenge struct {
	Every           time.Duration // from a good check until the next one is due; 0: never by time
	AfterChangeover bool          // a job order for another lot, work order, product or recipe makes a check due
	AfterRelease    bool          // so does a new revision of the recipe, or a new active version of its models
	// Grace is how long a station may inspect parts while a check is due. It adds up until a good check or a
	// waiver: see GraceClock. Only a part makes a station overdue, so an idle one never is.
	Grace       time.Duration
	StopOverdue bool     // an overdue check stops the station, besides its alarm
	Masters     []Master // at least one is bad
}

// Master is a part with a known truth.
type Master struct {
	Serial string
	Bad    bool   // a model must call it, with FAIL or REVIEW; otherwise a model must pass it
	Region string // of the recipe, in which a bad master must be called; empty: any but a code's
	Value  string // of Region, which a bad master must have outside its limits; empty: any call there
}

// HasMaster reports whether a serial is that of one of the masters. c may be nil.
func (c *Challenge) HasMaster(serial string) bool {
	_, ok := c.master(serial)
	return ok
}

func (c *Challenge) master(serial string) (Master, bool) {
	if c != nil {
		if i := slices.IndexFunc(c.Masters, func(m Master) bool { return m.Serial == serial }); i >= 0 {
			return c.Masters[i], true
		}
	}
	return Master{}, false
}

// expected returns the lot that the codes in a view's regions must have, and what a product's print must show. A master
// keeps the lot that it was made in. The recipe alone decides that, and so a peer judges a forwarded frame alike.
func (r *Recipe) expected(o Observation, regions []Region) (lot string, m Marking) {
	m = Marking{Identity: o.Stated, Time: o.Marking.Time, AnyIfUnknown: r.OnlyStated}
	for _, g := range regions {
		tool := r.Tools[g.Tool]
		if tool.Identity == (IdentityRule{}) {
			continue
		}
		if read := tool.judge(o.Regions[g.Name], o.Stated).Reading; read != nil {
			m.Serial = cmp.Or(m.Serial, read.Serial)
			lot = cmp.Or(lot, read.Lot)
		}
	}
	m.Lot = cmp.Or(m.Lot, lot)
	if r.Challenge.HasMaster(m.Serial) {
		return lot, m
	}
	return o.Stated.Lot, m
}

// markingOf lets a master have any lot and date, except in the region that it is to fail.
func (r *Recipe) markingOf(region string, m Marking) Marking {
	if master, ok := r.Challenge.master(m.Serial); ok && master.Region != region {
		return Marking{Identity: Identity{Serial: m.Serial}, AnyIfUnknown: true}
	}
	return m
}

// calls returns a master's called defects, without a mismatch of its lot or date. expected cannot prevent one if the
// serial comes from another view, or is bound later.
func (m Master) calls(j Judgement) []Defect {
	return slices.DeleteFunc(slices.Clone(j.Called()), func(d Defect) bool {
		if d.Class == ClassLotOrDate {
			return d.Region != m.Region
		}
		return d.Class == ClassCodeMismatch && slices.ContainsFunc(j.Codes, func(c CodeReading) bool {
			agrees := !m.contradicts(c) && !slices.ContainsFunc(j.Codes, c.contradicts)
			return c.Region == d.Region && c.Lot != "" && agrees
		})
	})
}

// contradicts reports whether a code has the serial of another part.
func (m Master) contradicts(c CodeReading) bool { return c.Serial != "" && c.Serial != m.Serial }

// ChallengeEventKind says what happened in a station's checks. The values are part of the API and the database.
type ChallengeEventKind string

// The kinds. The first three are the outcomes of one run of a master.
const (
	ChallengeRight    ChallengeEventKind = "right"    // the master got its verdict
	ChallengeWrong    ChallengeEventKind = "wrong"    // it did not: the check has failed
	ChallengeUnproven ChallengeEventKind = "unproven" // the run proves nothing
	ChallengeGood     ChallengeEventKind = "good"     // all masters were right
	ChallengeOverdue  ChallengeEventKind = "overdue"  // the grace is over
	ChallengeResumed  ChallengeEventKind = "resumed"  // a person has waived the check
	ChallengeMoved    ChallengeEventKind = "moved"    // the station has left a node that may know of a failed check
)

// JudgeMaster says what the frames of one run of a master prove, and why. doubt is what the caller knows against that
// run, or empty.
//
// Only the primary judgements count. So no operator can make a master right, and neither can a late judgement: the line
// had the fallback by then.
func (r *Recipe) JudgeMaster(serial string, frames []Result, doubt string) (outcome ChallengeEventKind, why string) {
	m, listed := r.Challenge.master(serial)
	if !listed {
		return ChallengeUnproven, fmt.Sprintf("it is no master of recipe %q, which judged it", r.Name)
	}
	if doubt != "" {
		return ChallengeUnproven, doubt
	}

	region := r.regionNamed(m.Region)
	verdict := Pass
	called := "" // describes the first call
	proof := ""  // and the first one that a bad master is there for
	seen := false
	for _, f := range frames {
		j := f.Primary().WithValues()
		calls := m.calls(j)
		if len(calls) > 0 || len(j.Called()) == 0 {
			verdict = Strictest(verdict, j.Verdict)
		}
		seen = seen || region.applies(f.Frame.View)
		for _, d := range calls {
			if region.containsDefect(f.Frame.View, d, &j) && m.isMadeFor(d) {
				proof = cmp.Or(proof, m.describeProof(d, &j))
			}
			called = cmp.Or(called, describeCall(d))
		}
	}
	called = cmp.Or(called, "no defect was named")
	switch {
	case !m.Bad && verdict == Pass:
		return ChallengeRight, "PASS"
	case !m.Bad:
		return ChallengeWrong, fmt.Sprintf("the good master got %s: %s", verdict, called)
	case proof != "" && slices.ContainsFunc(frames, m.showsOtherPart):
		return ChallengeUnproven, "its code has the serial of another part"
	case proof != "":
		return ChallengeRight, proof
	case !seen:
		return ChallengeUnproven, fmt.Sprintf("view %s, which has region %s, is missing", region.View, m.Region)
	}
	return m.explainMiss(frames, verdict, called)
}

func (m Master) isMadeFor(d Defect) bool { return m.Value == "" || m.Value == d.ValueName() }

// describeProof describes the call that makes a bad master right, and says so if another value could have done that.
func (m Master) describeProof(d Defect, j *Judgement) string {
	text := fmt.Sprintf("%s: %s", d.Verdict, describeCall(d))
	if names := j.limitedValues(d.Region); m.Value == "" && len(names) > 1 {
		text += fmt.Sprintf("; any of %q would count: give the master its region and value", names)
	}
	return text
}

// explainMiss judges a run in which a bad master was not called for its defect. called describes the first other call.
func (m Master) explainMiss(frames []Result, verdict Verdict, called string) (ChallengeEventKind, string) {
	var names []string
	for _, f := range frames {
		names = append(names, new(f.Primary()).limitedValues(m.Region)...)
	}
	switch {
	case verdict == Pass:
		return ChallengeWrong, "the bad master got PASS"
	case m.Region == "":
		return ChallengeWrong, fmt.Sprintf("the bad master got %s, but no model called a defect: %s", verdict, called)
	case m.Value == "":
		return ChallengeWrong, fmt.Sprintf("the bad master got %s, but nothing was called in region %s: %s",
			verdict, m.Region, called)
	case !slices.Contains(names, m.Value): // a misspelt name must not make a shift's parts suspect
		return ChallengeUnproven, fmt.Sprintf("region %s gave no value %q with limits, but %q: "+
			"correct the master's value", m.Region, m.Value, names)
	}
	return ChallengeWrong, fmt.Sprintf("the bad master got %s, but its %s in region %s is within the limits: %s",
		verdict, m.Value, m.Region, called)
}

// limitedValues returns the names of a region's values that have a limit.
func (j *Judgement) limitedValues(region string) (names []string) {
	for _, g := range j.Regions {
		for _, v := range g.Values {
			if g.Name == region && (v.Min != nil || v.Max != nil) {
				names = append(names, v.Name)
			}
		}
	}
	return names
}

// showsOtherPart reports whether a code outside the master's defect has another serial.
func (m Master) showsOtherPart(f Result) bool {
	return slices.ContainsFunc(f.Primary().Codes, func(c CodeReading) bool {
		return m.contradicts(c) && c.Region != m.Region
	})
}

// regionNamed returns a region, or the zero value, which applies to every view.
func (r *Recipe) regionNamed(name string) Region {
	if i := slices.IndexFunc(r.Regions, func(g Region) bool { return g.Name == name }); i >= 0 {
		return r.Regions[i]
	}
	return Region{}
}

// containsDefect reports whether a defect was called in the region. A defect names only one of the include regions that it
// touches, so those are tested by geometry. The zero region holds any defect but an auxiliary one.
func (g Region) containsDefect(view string, d Defect, j *Judgement) bool {
	if j.IsAuxiliary(d) && d.Tool != "" {
		return d.Region == g.Name
	}
	return g.Name == "" || d.Region == g.Name || g.Tool == "" && g.applies(view) && j.Facts.templateShape(d).touches(&g)
}

func describeCall(d Defect) string {
	if d.Value != nil {
		return fmt.Sprintf("%v in region %s", d.Value, d.Region)
	}
	if d.Region != "" {
		return fmt.Sprintf("%s (score %.2f) in region %s", d.Class, d.Score, d.Region)
	}
	return fmt.Sprintf("%s (score %.2f)", d.Class, d.Score)
}

// StoppedJudgement returns what keeps a frame from passing at a stopped station. It stands beside the frame's primary
// judgement, which the frame needs if it turns out to show a master.
func StoppedJudgement(primary Judgement, why string) Judgement {
	return Judgement{
		Role:   RoleLate,
		Source: SourceRule,
		Reason: ReasonStationStopped,
		Detail: why,
		Recipe: primary.Recipe,
		Node:   primary.Node,
		At:     primary.At,
	}
}

// Stopped reports whether the frame was inspected by a stopped station.
func (r *Result) Stopped() bool {
	return slices.ContainsFunc(r.Judgements, func(j Judgement) bool { return j.Reason == ReasonStationStopped })
}
