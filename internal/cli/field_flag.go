package cli

import (
	"github.com/spf13/pflag"

	"github.com/assay-vision/assay/inspection"
)

// FieldFilterHelp is the help text of the flag --field of a list.
const FieldFilterHelp = "only those with this field of the plant, as `NAME=VALUE`"

// RegisterFields adds the repeatable flag --field NAME=VALUE, which sets the plant's fields in *fields.
func RegisterFields(flags *pflag.FlagSet, fields *inspection.Fields, help string) {
	var pairs []string
	flags.Func("field", help+", as `NAME=VALUE`; repeat it for further fields", func(pair string) (err error) {
		pairs = append(pairs, pair)
		*fields, err = inspection.ParseFields(pairs...)
		return err
	})
}
