package partdetails

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// These limits, in bytes of JSON, keep the lists in a part's details below 48 KiB in total, including the link to the
// review page. Each list has room for at least one entry of the largest possible size, even if every character needs a
// six-byte escape.
const (
	defectBytes = 16 << 10
	causeBytes  = 6 << 10
	codeBytes   = 7 << 10
	valueBytes  = 16 << 10

	// maxEntries caps the length of each list, to bound memory use. It is high enough that the byte limits above always
	// truncate the output first.
	maxEntries = 256
)

// Reported returns the defects to report to other systems: those that the recipe called, and those that an operator
// confirmed or added. Statistics and exports use the same rule.
func Reported(r *inspection.Result) []truth.Defect {
	return slices.DeleteFunc(truth.Defects(r), func(d truth.Defect) bool {
		return !d.Called && d.Decision != inspection.RealDefect && d.Decision != inspection.Escape
	})
}

// A rank is the primary sort key of a list entry. Entries with a lower rank come first.
const (
	rankFirst = iota
	rankUsual
	rankLast
)

// entry is one item of a list: a protobuf message and its sort keys.
type entry[M any] struct {
	message  M
	rank     int
	severity int
	score    float64
}

// list keeps the first maxEntries entries in sort order, and counts all entries that were added.
type list[M protoreflect.ProtoMessage] struct {
	entries []entry[M]
	count   int32
}

// add inserts e in sort order, after any equal entries. Entries are sorted by rank. Within a rank, the highest severity
// and then the highest score come first, as in inspection.PartSummary.
func (l *list[M]) add(e entry[M]) {
	l.count++
	at, _ := slices.BinarySearchFunc(l.entries, e, func(known, e entry[M]) int {
		return cmp.Or(cmp.Compare(known.rank, e.rank), cmp.Compare(e.severity, known.severity),
			cmp.Compare(e.score, known.score), -1)
	})
	l.entries = slices.Insert(l.entries, at, e)
	l.entries = l.entries[:min(len(l.entries), maxEntries)]
}

// within returns the first messages that fit into limit bytes of JSON.
func (l *list[M]) within(limit int) (messages []M) {
	bound := 0
	for _, e := range l.entries {
		bound += jsonSizeBound(e.message)
	}
	mayOverflow := bound > limit
	for _, e := range l.entries {
		if mayOverflow {
			if limit -= jsonSize(e.message); limit < 0 {
				break
			}
		}
		messages = append(messages, e.message)
	}
	return messages
}

// jsonSizeBound is never below jsonSize, and costs far less. A byte of the wire format takes at most six in JSON, and the
// constant covers the keys and the names of enums.
func jsonSizeBound(m protoreflect.ProtoMessage) int { return 6*pb.Size(m) + 400 }

// jsonSize returns an upper bound for the size of m in a JSON list. In some builds protojson adds a space after each
// comma. jsonSize always counts those spaces, so its result does not depend on the build.
func jsonSize(m protoreflect.ProtoMessage) int {
	// Marshalling cannot fail, because collector.text has replaced invalid UTF-8.
	text, _ := protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(m)
	// Re-encode with encoding/json, as the NDJSON output does. That changes the length: spaces are removed, and <, >
	// and & are escaped.
	text, _ = json.Marshal(json.RawMessage(text))
	return len(text) + bytes.Count(text, []byte(",")) + len(", ")
}

// collector gathers the details of one part from frames.
type collector struct {
	defects   list[*assayv1.PartDefect]
	causes    list[*assayv1.PartCause]
	codes     list[*assayv1.PartCode]
	values    list[*assayv1.PartValue]
	truncated bool
}

// addOwn adds the details of a frame that belongs to the run being reported.
func (c *collector) addOwn(r *inspection.Result, run int) {
	for _, d := range Reported(r) {
		c.addDefect(r, run, d)
	}
	if r.Effective.Verdict != inspection.Pass {
		c.addCause(r, run)
	}
	c.addCodes(r)
	c.addValues(r)
}

// addUnresolved adds the unresolved defects of r, a result from another run of the same part. They still count against
// the part, unless an operator has dismissed them as false calls.
func (c *collector) addUnresolved(r *inspection.Result, run int) {
	if r.Effective.Verdict == inspection.Pass {
		return
	}
	for _, d := range Reported(r) {
		if d.Decision != inspection.FalseCall {
			c.addDefect(r, run, d)
		}
	}
	c.addCause(r, run)
}

func (c *collector) addDefect(r *inspection.Result, run int, d truth.Defect) {
	class, code := d.Named()
	m := &assayv1.PartDefect{
		ResultId: string(r.ID),
		Run:      int32(run),
		View:     c.name(r.Frame.View),
		Class:    c.name(class),
		Code:     c.name(code),
		Severity: int32(d.Severity),
		Score:    d.Score,
		Region:   c.name(d.Region),
		Decision: proto.FromDispositionKind(d.Decision),
	}
	if d.Value != nil {
		m.Value = c.value(*d.Value)
	}
	if d.Box != (inspection.Box{}) {
		m.Box = proto.FromBox(d.Box)
	}
	rank := rankUsual
	switch {
	// List a defect last if it was dismissed or its frame now passes, for example after a bulk disposition.
	case d.Decision == inspection.FalseCall, r.Effective.Verdict == inspection.Pass:
		rank = rankLast
	// Give top rank to a defect that Assay missed and an operator found. It has no severity or score, so it would
	// otherwise sort last and be cut from a long list.
	case d.Decision == inspection.Escape:
		rank = rankFirst
	}
	c.defects.add(entry[*assayv1.PartDefect]{message: m, rank: rank, severity: d.Severity, score: d.Score})
}

func (c *collector) addCause(r *inspection.Result, run int) {
	e := r.Effective
	m := &assayv1.PartCause{
		ResultId:  string(r.ID),
		Run:       int32(run),
		View:      c.name(r.Frame.View),
		Effective: proto.FromEffectiveVerdict(e),
	}
	isEffective := func(j inspection.Judgement) bool {
		return j.Kind.Counts() && j.Verdict == e.Verdict && j.Source == e.Source && j.Reason == e.Reason
	}
	if i := slices.IndexFunc(r.Judgements, isEffective); i >= 0 {
		m.Detail = c.text(r.Judgements[i].Detail, inspection.MaxDetail)
	}
	// Sort the strictest verdict first. The rank is the number of verdicts that are stricter than e.Verdict.
	rank := 0
	for _, v := range [...]inspection.Verdict{inspection.Fail, inspection.Review, inspection.Undetermined} {
		if v.StricterThan(e.Verdict) {
			rank++
		}
	}
	c.causes.add(entry[*assayv1.PartCause]{message: m, rank: rank})
}

// addCodes adds each distinct code, such as a barcode, that was read in a frame. If a frozen camera repeated an old
// image, the codes are skipped, because they belong to an earlier part.
func (c *collector) addCodes(r *inspection.Result) {
	type reading struct{ tool, region, text, fault string }
	seen := map[reading]bool{}
	for _, j := range r.Judgements {
		if !j.Kind.Counts() || j.Frozen() {
			continue
		}
		for _, code := range j.Codes {
			key := reading{code.Tool, code.Region, code.Text, code.Fault}
			if seen[key] {
				continue
			}
			seen[key] = true
			rank := rankUsual
			if code.Fault != "" {
				rank = rankFirst
			}
			c.codes.add(entry[*assayv1.PartCode]{rank: rank, message: &assayv1.PartCode{
				View:   c.name(r.Frame.View),
				Region: c.name(code.Region),
				Text:   c.text(code.Text, inspection.MaxDetail),
				Fault:  code.Fault,
			}})
		}
	}
}

func (c *collector) addValues(r *inspection.Result) {
	for _, g := range r.MeasuredRegions() {
		for _, v := range g.Values {
			rank := rankUsual
			if v.Fault() != "" {
				rank = rankFirst
			}
			c.values.add(entry[*assayv1.PartValue]{rank: rank, message: &assayv1.PartValue{
				View:   c.name(r.Frame.View),
				Region: c.name(g.Name),
				Value:  c.value(v),
			}})
		}
	}
}

func (c *collector) value(v inspection.Value) *assayv1.ToolValue {
	v.Name = c.name(v.Name)
	v.Unit = c.name(v.Unit)
	v.Text = c.text(v.Text, inspection.MaxDetail)
	return proto.FromValue(v)
}

func (c *collector) name(s string) string { return c.text(s, inspection.MaxName) }

// text returns s as valid UTF-8. If s is longer than limit bytes, it is truncated and an ellipsis is appended.
func (c *collector) text(s string, limit int) string {
	if s = strings.ToValidUTF8(s, "\uFFFD"); len(s) <= limit {
		return s
	}
	c.truncated = true
	return strings.ToValidUTF8(s[:limit], "") + "…"
}

func (c *collector) details() *assayv1.PartDetails {
	d := &assayv1.PartDetails{
		Defects:     c.defects.within(defectBytes),
		DefectCount: c.defects.count,
		Causes:      c.causes.within(causeBytes),
		CauseCount:  c.causes.count,
		Codes:       c.codes.within(codeBytes),
		CodeCount:   c.codes.count,
		Values:      c.values.within(valueBytes),
		ValueCount:  c.values.count,
	}
	listed := len(d.GetDefects()) + len(d.GetCauses()) + len(d.GetCodes()) + len(d.GetValues())
	d.Truncated = c.truncated || listed < int(c.defects.count+c.causes.count+c.codes.count+c.values.count)
	return d
}
