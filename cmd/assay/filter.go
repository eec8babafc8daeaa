package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// resultFlags are the flags that select results.
type resultFlags struct {
	filter    *assayv1.ResultFilter
	verdicts  []string
	period    period
	simulated string
}

func (f *resultFlags) register(cmd *cobra.Command) {
	f.filter = &assayv1.ResultFilter{}
	flags := cmd.Flags()
	for _, s := range []struct {
		field      *string
		name, help string
	}{
		{&f.filter.Serial, "serial", "part serial"},
		{&f.filter.RunId, "run", "run id"},
		{&f.filter.Lot, "lot", "production batch"},
		{&f.filter.WorkOrder, "work-order", "work order"},
		{&f.filter.Line, "line", "line"},
		{&f.filter.Station, "station", "station"},
		{&f.filter.Camera, "camera", "camera"},
		{&f.filter.Session, "session", "session of a camera client"},
		{&f.filter.Product, "product", "product"},
		{&f.filter.Recipe, "recipe", "recipe"},
		{&f.filter.Model, "model", "model"},
		{&f.filter.ModelVersion, "model-version", "model version"},
		{&f.filter.DefectClass, "defect", "class of a called defect"},
	} {
		flags.StringVar(s.field, s.name, "", "only this "+s.help)
	}
	flags.StringSliceVar(&f.verdicts, "verdict", nil, "only these effective verdicts: PASS, FAIL, REVIEW, UNDETERMINED")
	flags.BoolVar(&f.filter.Open, "open", false, "only results that await review")
	flags.BoolVar(&f.filter.Held, "held", false, "only results that an operator held for an engineer, with the note")
	f.period.register(flags)
	flags.StringVar(
		&f.simulated,
		"simulated",
		"exclude",
		"simulated frames (eval, replay, benchmarks): exclude, only or include",
	)
}

func (f *resultFlags) build() (*assayv1.ResultFilter, error) {
	var err error
	if f.filter.Verdicts, err = parseVerdicts(f.verdicts); err != nil {
		return nil, err
	}
	side, ok := map[string]assayv1.Simulated{
		"exclude": 0,
		"only":    assayv1.Simulated_SIMULATED_ONLY,
		"include": assayv1.Simulated_SIMULATED_INCLUDE,
	}[f.simulated]
	if !ok {
		return nil, fmt.Errorf("%w: --simulated %q: give exclude, only or include", errUsage, f.simulated)
	}
	f.filter.Simulated = side
	f.filter.From, f.filter.To, err = f.period.times()
	return f.filter, err
}

func parseVerdicts(names []string) (verdicts []assayv1.Verdict, err error) {
	for _, name := range names {
		v, err := inspection.ParseVerdict(strings.ToUpper(name))
		if err != nil {
			return nil, fmt.Errorf("%w: --verdict: %w", errUsage, err)
		}
		verdicts = append(verdicts, assayv1.Verdict(v))
	}
	return verdicts, nil
}

// period are the flags that select by time.
type period struct {
	since    time.Duration
	from, to string
}

func (p *period) register(flags *pflag.FlagSet) {
	flags.DurationVar(&p.since, "since", 0, "only those received within this duration, such as 2h")
	flags.StringVar(
		&p.from,
		"from",
		"",
		"only those received at or after this time, RFC 3339 such as 2026-11-22T08:00:00Z",
	)
	flags.StringVar(&p.to, "to", "", "only those received before this time, RFC 3339")
}

func (p *period) times() (from, to *timestamppb.Timestamp, err error) {
	if p.since > 0 {
		from = timestamppb.New(time.Now().Add(-p.since))
	}
	if p.from != "" {
		if from, err = parseTime("from", p.from); err != nil {
			return nil, nil, err
		}
	}
	if p.to != "" {
		to, err = parseTime("to", p.to)
	}
	return from, to, err
}

func parseTime(flag, text string) (*timestamppb.Timestamp, error) {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return nil, fmt.Errorf("%w: --%s %q: write RFC 3339, such as 2026-11-22T08:00:00Z", errUsage, flag, text)
	}
	return timestamppb.New(at), nil
}
