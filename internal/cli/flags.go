package cli

import (
	"fmt"
	"os"
	"os/user"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ParseVerdicts parses the values of a --verdict flag.
func ParseVerdicts(names []string) (verdicts []assayv1.Verdict, err error) {
	for _, name := range names {
		v, err := inspection.ParseVerdict(strings.ToUpper(name))
		if err != nil {
			return nil, fmt.Errorf("%w: --verdict: %w", usage.Err, err)
		}
		verdicts = append(verdicts, assayv1.Verdict(v))
	}
	return verdicts, nil
}

// PeriodFlags are the flags that select by time.
type PeriodFlags struct {
	since    time.Duration
	from, to string
}

// Register adds --since, --from and --to.
func (p *PeriodFlags) Register(flags *pflag.FlagSet) {
	flags.DurationVar(&p.since, "since", 0, "only those received within this duration, such as 2h")
	flags.StringVar(&p.from, "from", "",
		"only those received at or after this time, RFC 3339 such as 2026-11-22T08:00:00Z")
	flags.StringVar(&p.to, "to", "", "only those received before this time, RFC 3339")
}

// Times returns the start and end of the period. A nil value means that there is no such bound.
func (p *PeriodFlags) Times() (from, to *timestamppb.Timestamp, err error) {
	if p.since > 0 {
		from = timestamppb.New(time.Now().Add(-p.since))
	}
	if p.from != "" {
		if from, err = ParseTime("from", p.from); err != nil {
			return nil, nil, err
		}
	}
	if p.to != "" {
		to, err = ParseTime("to", p.to)
	}
	return from, to, err
}

// ParseTime parses the RFC 3339 value of a flag.
func ParseTime(flag, text string) (*timestamppb.Timestamp, error) {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return nil, fmt.Errorf("%w: --%s %q: write RFC 3339, such as 2026-11-22T08:00:00Z", usage.Err, flag, text)
	}
	return timestamppb.New(at), nil
}

// CurrentUser returns the current user as user@host.
func CurrentUser() string {
	name := "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	if host, err := os.Hostname(); err == nil {
		name += "@" + host
	}
	return name
}

// UseHelp is the help text of the flag --use.
const UseHelp = "what the images are for: teaching, or testing so that no model learns them"

// ParseUse parses the value of the flag --use, which may be empty.
func ParseUse(text string) (assayv1.ImageUse, error) {
	if !inspection.ImageUse(text).Valid() {
		return 0, fmt.Errorf("%w: --use is %q: give teaching or testing", usage.Err, text)
	}
	return proto.EnumByName[assayv1.ImageUse](text), nil
}
