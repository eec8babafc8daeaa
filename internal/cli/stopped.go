package cli

import (
	"strconv"

	"github.com/spf13/pflag"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// RegisterStopped adds the flag --stopped. *filter stays nil unless the flag is given.
func RegisterStopped(flags *pflag.FlagSet, filter **bool) {
	const help = "only parts that the interlock refuses; with =false, only the others"
	flags.BoolFunc("stopped", help, func(text string) error {
		stopped, err := strconv.ParseBool(text)
		*filter = &stopped
		return err
	})
}

// ShownVerdict returns the verdict for a table. It is STOPPED instead of PASS if the interlock refuses the part.
func ShownVerdict(v assayv1.Verdict, refusal *assayv1.PartRefusal) string {
	if v == assayv1.Verdict_VERDICT_PASS && refusal != nil {
		return "STOPPED"
	}
	return VerdictName(v)
}

// WithRefusal begins the last column of a table with the reason why a part is stopped although its verdict is PASS.
func WithRefusal(v assayv1.Verdict, refusal *assayv1.PartRefusal, text string) string {
	if v != assayv1.Verdict_VERDICT_PASS || refusal == nil {
		return text
	}
	if text == "" || text == "-" {
		return refusal.GetProblem().GetCode()
	}
	return refusal.GetProblem().GetCode() + "; " + text
}
