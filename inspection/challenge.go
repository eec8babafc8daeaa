package inspection

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Challenge configures the regular test of whether a station can still tell good parts from bad ones. The station is
// tested with challenge parts, which are known to be good or bad. See docs/how-to/challenge-parts.md.
type Challenge struct {
	// Every is how long after a successful challenge the next one is due. Zero disables periodic challenges.
	Every time.Duration
	// AfterChangeover requires a new challenge whenever a job order changes the station's lot, work order, product or
	// recipe.
	AfterChangeover bool
	// AfterRelease requires a new test whenever the recipe or one of its models is updated.
	AfterRelease bool
	// Grace is how long a station may keep inspecting parts between a challenge becoming due and becoming overdue. An
	// idle station does not become overdue until it inspects another part. Passing or waiving the challenge resets the
	// grace period; see GraceClock.
	Grace time.Duration
	// StopOverdue says what happens if a challenge is still outstanding after Grace. If it is true, the station stops.
	// Otherwise only an alarm is raised.
	StopOverdue bool
	// Parts lists the challenge parts. At least one must be bad.
	Parts []ChallengePart
}

// ChallengePart is a part that is known to be good or bad and is used to test a station. The API, the exports and the
// database call it a master.
type ChallengePart struct {
	Serial string
	// Bad is true for a known bad part, whose expected verdict is FAIL or REVIEW. Otherwise the expected verdict is
	// PASS.
	Bad bool
	// Region names the recipe region in which a bad part's defect must be found. If Region is empty, a defect anywhere
	// counts, except in a region that reads a barcode.
	Region string
	// Value names the measurement in Region that must be out of limits, such as "diameter". If Value is empty, any
	// defect in Region counts.
	Value string
}

// HasPart reports whether serial identifies one of the challenge parts. c may be nil.
func (c *Challenge) HasPart(serial string) bool {
	_, ok := c.partBySerial(serial)
	return ok
}

func (c *Challenge) partBySerial(serial string) (ChallengePart, bool) {
	if c != nil {
		if i := slices.IndexFunc(c.Parts, func(m ChallengePart) bool { return m.Serial == serial }); i >= 0 {
			return c.Parts[i], true
		}
	}
	return ChallengePart{}, false
}

// expected returns the lot that the part's barcodes must contain, and the Marking that its printed text must match.
//
// The lot is normally the one sent with the frame. A challenge part was made in an earlier lot, so the lot in its own
// barcode is accepted. Challenge parts are recognised from the recipe alone, so that every node reaches the same
// verdict.
func (r *Recipe) expected(o Observation, regions []Region) (lot string, m Marking) {
	m = Marking{Identity: o.Stated, Time: o.Marking.Time, Expiry: o.Marking.Expiry, AnyIfUnknown: r.OnlyStated}
	for _, g := range regions {
		tool := r.Tools[g.Tool]
		if tool.Identity == (IdentityRule{}) {
			continue
		}
		if read := tool.judge(g, o.Regions[g.Name], o.Stated).Reading; read != nil {
			m.Serial = cmp.Or(m.Serial, read.Serial)
			lot = cmp.Or(lot, read.Lot)
		}
	}
	m.Lot = cmp.Or(m.Lot, lot)
	if r.Challenge.HasPart(m.Serial) {
		return lot, m
	}
	return o.Stated.Lot, m
}

// markingOf returns the serial, lot and date that should be printed in a region. For a production part, that is m.
// Challenge parts may carry any lot and date, except in the region where they are meant to fail.
func (r *Recipe) markingOf(region string, m Marking) Marking {
	if challengePart, ok := r.Challenge.partBySerial(m.Serial); ok && challengePart.Region != region {
		return Marking{Identity: Identity{Serial: m.Serial}, AnyIfUnknown: true}
	}
	return m
}

// calls returns the defects that j found on the challenge part m. A challenge part may come from an old lot, so a wrong
// lot or date is ignored. The exception is printed text in m.Region, where the part is meant to fail.
//
// [Recipe.expected] also allows an old lot during judging, but only if the part's serial is known by then.
func (m ChallengePart) calls(j Judgement) []Defect {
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

// contradicts reports whether barcode c contains a serial number other than m.Serial.
func (m ChallengePart) contradicts(c CodeReading) bool { return c.Serial != "" && c.Serial != m.Serial }

// ChallengeEventKind is the type of an event in the history of a station's challenges. The values are part of the API
// and are stored in the database.
type ChallengeEventKind string

// The kinds of challenge event. The first three are the possible outcomes of inspecting one challenge part.
const (
	ChallengeRight ChallengeEventKind = "right" // the part got the expected verdict
	ChallengeWrong ChallengeEventKind = "wrong" // the part got the wrong verdict, so the challenge failed
	// ChallengeUnproven means that the run neither passes nor fails the challenge.
	ChallengeUnproven ChallengeEventKind = "unproven"
	ChallengeGood     ChallengeEventKind = "good"    // all challenge parts got the expected verdict
	ChallengeOverdue  ChallengeEventKind = "overdue" // the grace period has expired
	// ChallengeResumed means that a person has let the station continue without passing the test.
	ChallengeResumed ChallengeEventKind = "resumed"
	// ChallengeMoved means that the station has failed over to another node. This matters because a challenge may have
	// failed on the old node without reaching the database.
	ChallengeMoved ChallengeEventKind = "moved"
)

// JudgeChallengePart checks whether a station got a challenge part right, given the frames from one run of it. A
// non-empty doubt says why those frames cannot be trusted, and makes the outcome ChallengeUnproven.
//
// The check uses each frame's first judgement, because that is what the production line acted on. Late judgements and
// dispositions are ignored.
func (r *Recipe) JudgeChallengePart(
	serial string,
	frames []Result,
	doubt string,
) (outcome ChallengeEventKind, why string) {
	m, listed := r.Challenge.partBySerial(serial)
	if !listed {
		return ChallengeUnproven, fmt.Sprintf("it is not a challenge part of recipe %q, which judged it", r.Name)
	}
	if doubt != "" {
		return ChallengeUnproven, doubt
	}

	region := r.regionNamed(m.Region)
	verdict := Pass
	called := "" // called describes the first defect of any kind.
	proof := ""  // proof describes the first defect that matches the bad part's known defect.
	seen := false
	for _, f := range frames {
		j := f.Primary()
		calls := m.calls(j)
		if len(calls) > 0 || len(j.Called()) == 0 {
			verdict = Strictest(verdict, j.Verdict)
		}
		seen = seen || region.applies(f.Frame.View)
		for _, d := range calls {
			if region.containsDefect(f.Frame.View, d, &j) && r.proves(m, d, &j) {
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
		return ChallengeWrong, fmt.Sprintf("the good challenge part got %s: %s", verdict, called)
	case proof != "" && slices.ContainsFunc(frames, m.showsOtherPart):
		return ChallengeUnproven, "its code has the serial of another part"
	case proof != "":
		return ChallengeRight, proof
	case !seen:
		return ChallengeUnproven, fmt.Sprintf("view %s, which has region %s, is missing", region.View, m.Region)
	}
	return m.explainMiss(frames, verdict, called, region.Each.limitedMeasures())
}

// proves reports whether defect d, which lies in the right region, shows that the check for which the bad part m was
// made still works. An auxiliary check proves no model, so it counts only if m names the check's value, or a region that
// has no model or is a finder.
func (r *Recipe) proves(m ChallengePart, d Defect, j *Judgement) bool {
	if m.Value != "" {
		return m.Value == d.ValueName()
	}
	known := KnownDefect{
		Class: d.Class,
	} // A challenge part that names a code's region was made for a fault of the code.
	isForOtherCheck := m.Region != "" && (r.Tools[d.Tool].Model.Name == "" || r.Finds(d.Tool))
	provesModel := !j.IsAuxiliary(d) && !r.Finds(d.Tool)
	return known.IsFoundBy(j, d) && (provesModel || isForOtherCheck || d.Tool == "")
}

// describeProof describes d, the defect that was found on the bad challenge part m. If any of several measurements
// could have failed the part, it also advises the user to name the intended one in the recipe.
func (m ChallengePart) describeProof(d Defect, j *Judgement) string {
	text := fmt.Sprintf("%s: %s", d.Verdict, describeCall(d))
	if names := j.limitedValues(d.Region); m.Value == "" && len(names) > 1 {
		text += fmt.Sprintf("; any of %q would count: set region and value for this challenge part", names)
	}
	return text
}

// explainMiss returns the outcome, with an explanation, of a challenge in which the station missed m's known defect.
// `called` describes the first defect that the station found instead. `names` lists the values with limits that a
// judgement records only if they fail.
func (m ChallengePart) explainMiss(
	frames []Result,
	verdict Verdict,
	called string,
	names []string,
) (ChallengeEventKind, string) {
	for _, f := range frames {
		names = append(names, new(f.Primary()).limitedValues(m.Region)...)
	}
	switch {
	case verdict == Pass:
		return ChallengeWrong, "the bad challenge part got PASS"
	case m.Region == "":
		return ChallengeWrong, fmt.Sprintf("the bad challenge part got %s, but no model found a defect: %s",
			verdict, called)
	case m.Value == "":
		return ChallengeWrong, fmt.Sprintf(
			"the bad challenge part got %s, but nothing was found in region %s by its own check: %s",
			verdict,
			m.Region,
			called,
		)
	// No measurement has the configured name. That is probably a typo in the recipe, so do not fail the challenge.
	case !slices.Contains(names, m.Value):
		return ChallengeUnproven, fmt.Sprintf("region %s gave no value %q with limits, but %q: "+
			"correct the challenge part's value", m.Region, m.Value, names)
	}
	return ChallengeWrong, fmt.Sprintf(
		"the bad challenge part got %s, but its %s in region %s is within the limits: %s",
		verdict, m.Value, m.Region, called)
}

// limitedValues returns the names of the measurements in a region that have a minimum or a maximum.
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

// showsOtherPart reports whether the frame contains a barcode with a serial other than m.Serial. It ignores m.Region,
// where a wrong code may be the intended defect.
func (m ChallengePart) showsOtherPart(f Result) bool {
	return slices.ContainsFunc(f.Primary().Codes, func(c CodeReading) bool {
		return m.contradicts(c) && c.Region != m.Region
	})
}

// regionNamed returns the region with the given name. If there is none, it returns the zero Region, which applies to
// every view.
func (r *Recipe) regionNamed(name string) Region {
	if i := slices.IndexFunc(r.Regions, func(g Region) bool { return g.Name == name }); i >= 0 {
		return r.Regions[i]
	}
	return Region{}
}

// containsDefect reports whether defect d lies in region g. d.Region names only one region, but a defect can touch
// several regions that have no tool, so those are tested geometrically.
//
// The zero Region stands for the whole image. It matches all defects except those from auxiliary tools, such as a code
// reader (see [Judgement.IsAuxiliary]).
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

// StoppedJudgement returns the judgement that keeps a frame from passing while its station is stopped. It does not
// replace `primary`, the recipe's own judgement. Both are stored, because a challenge of the stopped station needs to
// see what the recipe found.
func StoppedJudgement(primary Judgement, why string) Judgement {
	return Judgement{
		Kind:   JudgementLate,
		Source: SourceRule,
		Reason: ReasonStationStopped,
		Detail: why,
		Recipe: primary.Recipe,
		Node:   primary.Node,
		At:     primary.At,
	}
}

// Stopped reports whether the frame was taken while its station was stopped by a failed or overdue challenge.
func (r *Result) Stopped() bool {
	return slices.ContainsFunc(r.Judgements, func(j Judgement) bool { return j.Reason == ReasonStationStopped })
}
