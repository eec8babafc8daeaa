package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli/usage"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ResultFlags are the flags that select results.
type ResultFlags struct {
	// Filter is complete only after Build.
	Filter    *assayv1.ResultFilter
	verdicts  []string
	period    PeriodFlags
	simulated string
}

// Register adds the flags to cmd.
func (f *ResultFlags) Register(cmd *cobra.Command) {
	f.Filter = &assayv1.ResultFilter{}
	flags := cmd.Flags()
	for _, s := range []struct {
		field      *string
		name, help string
	}{
		{&f.Filter.Serial, "serial", "part serial"},
		{&f.Filter.RunId, "run", "run id"},
		{&f.Filter.Lot, "lot", "production batch"},
		{&f.Filter.WorkOrder, "work-order", "work order"},
		{&f.Filter.Line, "line", "line"},
		{&f.Filter.Station, "station", "station"},
		{&f.Filter.Camera, "camera", "camera"},
		{&f.Filter.Session, "session", "session of a camera client"},
		{&f.Filter.Product, "product", "product"},
		{&f.Filter.Recipe, "recipe", "recipe"},
		{&f.Filter.Model, "model", "model"},
		{&f.Filter.ModelVersion, "model-version", "model version"},
		{&f.Filter.DefectClass, "defect", "class of a called defect"},
	} {
		flags.StringVar(s.field, s.name, "", "only this "+s.help)
	}
	flags.StringVar(&f.Filter.Field, "field", "", FieldFilterHelp)
	flags.StringSliceVar(&f.verdicts, "verdict", nil, "only these effective verdicts: PASS, FAIL, REVIEW, UNDETERMINED")
	flags.BoolVar(&f.Filter.Open, "open", false, "only results that await review")
	flags.BoolVar(&f.Filter.Held, "held", false, "only results that an operator held for an engineer, with the note")
	RegisterStopped(flags, &f.Filter.Stopped)
	f.period.Register(flags)
	flags.StringVar(&f.simulated, "simulated", "exclude",
		"simulated frames (eval, benchmarks): exclude, only or include")
}

// Build returns the filter that the parsed flags describe.
func (f *ResultFlags) Build() (*assayv1.ResultFilter, error) {
	var err error
	if f.Filter.Verdicts, err = ParseVerdicts(f.verdicts); err != nil {
		return nil, err
	}
	simulated, ok := map[string]assayv1.Simulated{
		"exclude": assayv1.Simulated(0), // The API's zero value excludes simulated frames.
		"only":    assayv1.Simulated_SIMULATED_ONLY,
		"include": assayv1.Simulated_SIMULATED_INCLUDE,
	}[f.simulated]
	if !ok {
		return nil, fmt.Errorf("%w: --simulated %q: give exclude, only or include", usage.Err, f.simulated)
	}
	f.Filter.Simulated = simulated
	f.Filter.From, f.Filter.To, err = f.period.Times()
	return f.Filter, err
}
