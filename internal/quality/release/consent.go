package release

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// consents has the word in draft.ReleaseRequest.Accept that lifts the objections with a certain cause, and no others.
var consents = map[draft.ObjectionCause]string{
	draft.ObjectionForgetsImages:   "forgotten-images",
	draft.ObjectionMoreFalseCalls:  "false-calls",
	draft.ObjectionStaleThresholds: "thresholds",
}

// objectUnlessAccepted records an objection whose cause is in consents. If the request accepts that cause, it records
// the consent for the audit log instead.
func (c *check) objectUnlessAccepted(cause draft.ObjectionCause, e evidence, p inspection.Problem) {
	if slices.Contains(c.release.Accept, consents[cause]) {
		c.accepted = append(c.accepted, c.about(p).Text)
		return
	}
	c.object(passesDefects, cause, e, p).Consent = consents[cause]
}

// consentRemedy says how to get past objections that an engineer may accept or override. The argument `release` is the
// start of the command, without its closing quote.
func (c *check) consentRemedy(release string) string {
	var flags []string
	others := ""
	for _, o := range c.objections {
		switch {
		case o.Consent != "":
			flags = append(flags, o.Consent)
		case len(o.Items) > 0:
			flags = append(flags, "IMAGE")
		default:
			others = ". Other objections need --override"
		}
	}
	if len(flags) == 0 {
		return "correct the change, or accept that with " + release + " --override'"
	}
	what := "that"
	if slices.Contains(flags, "IMAGE") {
		what = "each image"
	}
	slices.Sort(flags)
	for _, flag := range slices.Compact(flags) {
		release += " --accept " + flag
	}
	return fmt.Sprintf("correct the change, or accept %s with %s'%s", what, release, others)
}
