package inspection

import "time"

// Query selects results. A result must match every field that is set. Simulated results are left out unless Simulated
// asks for them.
type Query struct {
	Serial       string `json:"Serial"`
	RunID        string `json:"RunID"`
	Lot          string `json:"Lot"`
	WorkOrder    string `json:"WorkOrder"`
	Line         string `json:"Line"`
	Station      string `json:"Station"`
	Camera       string `json:"Camera"`
	Session      string `json:"Session"`
	Product      string `json:"Product"`
	Recipe       string `json:"Recipe"`
	Model        string `json:"Model"`
	ModelVersion string `json:"ModelVersion"`
	// Field selects the results that have one of the plant's fields. See ParseFieldFilter.
	Field Fields `json:"Field,omitempty"`
	// DefectClass matches a defect that any judgement reported, or a class that an operator chose.
	DefectClass string `json:"DefectClass"`
	// Verdicts is compared with the effective verdict, after dispositions.
	Verdicts []Verdict `json:"Verdicts"`
	// From and To select results that were received in the range [From, To).
	From      time.Time       `json:"From"`
	To        time.Time       `json:"To"`
	Simulated SimulatedFilter `json:"Simulated"`
	// Open selects only results that await an operator's review. See NeedsReview.
	Open bool `json:"Open"`
	// Held selects only results that an operator has put on hold for an engineer. See IsHeld.
	Held bool `json:"Held,omitempty"`
	// Decided selects only results with a disposition that has not been withdrawn.
	Decided bool `json:"Decided,omitempty"`
	// Flagged selects the results that drew attention: those that did not pass, those picked for a spot check, and
	// those on which an operator has ever decided.
	Flagged bool `json:"Flagged,omitempty"`
	// Products excludes the challenge parts. See Result.IsChallengePart.
	Products bool `json:"Products,omitempty"`
	// Stopped, if set, selects the results that have a Refusal, or those that have none.
	Stopped *bool `json:"Stopped,omitempty"`
	// FullSize excludes results whose image was stored only in part (see FormatReduced).
	FullSize bool `json:"FullSize,omitempty"`
	// Lines restricts the query to the production lines that the caller may see. An empty list allows all lines.
	Lines []string `json:"Lines,omitempty"`
	// Search matches serials that begin or end with this text, ignoring ASCII case. The query returns one result per
	// serial, its newest. There is no paging: if too many serials match, the most recently changed are returned. Search
	// may be combined only with Lines and Limit.
	Search string `json:"Search,omitempty"`

	// Ascending returns the oldest results first. By default the newest come first.
	Ascending bool `json:"Ascending"`
	Limit     int  `json:"Limit"` // page size, 1..1000; 0 means DefaultLimit
	// Cursor continues an earlier query. Set it to the Next field of the previous Page.
	Cursor string `json:"Cursor"`
}

// SimulatedFilter selects production results, simulated results or both.
type SimulatedFilter uint8

// The filters. The zero value excludes simulated results.
const (
	SimulatedExclude SimulatedFilter = iota
	SimulatedOnly
	SimulatedInclude
)

// DefaultLimit is the page size if a query sets none.
const DefaultLimit = 100

// Page is one page of a query's results. They are sorted by time of arrival, and then by result number.
type Page struct {
	Results []Result
	Next    string // cursor of the next page; empty at the end
	// Left is the total number of matching results on all pages. It is set only for Query.Open and Query.Held.
	Left int
}
