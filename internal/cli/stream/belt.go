package stream

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
)

// unobservedPeriods has the latest report of each period in which a belt was not observed, by the period's number.
type unobservedPeriods map[uint64]inspection.UnobservedPeriod

// periodJSON is a period in the output of --json.
type periodJSON struct {
	From         time.Time                   `json:"from"`
	VideoSeconds *float64                    `json:"video_seconds,omitempty"`
	Seconds      float64                     `json:"seconds"`
	Reason       inspection.UnobservedReason `json:"reason"`
	Detail       string                      `json:"detail"`
}

// note keeps a report, and tells the user at once if its period is new.
func (u unobservedPeriods) note(p inspection.UnobservedPeriod, notices io.Writer) {
	if _, known := u[p.Key.Seq]; !known {
		from := p.From.Format(time.TimeOnly)
		if p.VideoTime != nil {
			from = fmt.Sprintf("second %.1f of the video", p.VideoTime.Seconds())
		}
		fmt.Fprintf(notices, "assay: the belt is unobserved from %s: %s\n", from, cli.Sanitize(p.Detail))
	}
	u[p.Key.Seq] = p
}

func (u unobservedPeriods) forJSON() (all []periodJSON) {
	for _, number := range slices.Sorted(maps.Keys(u)) {
		p := u[number]
		j := periodJSON{From: p.From, Seconds: p.Duration.Seconds(), Reason: p.Reason, Detail: p.Detail}
		if p.VideoTime != nil {
			j.VideoSeconds = new(p.VideoTime.Seconds())
		}
		all = append(all, j)
	}
	return all
}

// check returns an error for the exit status if there is a period.
func (u unobservedPeriods) check() error {
	if len(u) == 0 {
		return nil
	}
	var total time.Duration
	for _, p := range u {
		total += p.Duration
	}
	return &cli.CheckError{Reason: fmt.Sprintf(
		"the belt was unobserved for %.1f s in %s, so parts may be missing or counted twice",
		total.Seconds(), english.Plural(len(u), "period", ""))}
}
