package delivery_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/report/delivery/destination"
	"github.com/assay-vision/assay/internal/store/storetest"
)

const recipeWithChallengeParts = `name: board
model: pcb-pair
budget: 1s
classes: {"*": {review_at: 0.3, reject_at: 0.6}}
image: {size: [640, 480]}
regions: [{name: left, kind: include, box: [0, 0, 100, 100]}]
challenge: {every: 8h, parts: {GOOD: {verdict: PASS}, BAD: {verdict: FAIL, region: left}}}
`

// failChallengeAfter records a passed part, and then a failed challenge, while the CFX consumer is stopped. If isProven
// is true, a good challenge comes between them. It returns the consumer's dead letters after its first attempt to
// deliver. No broker listens, so a message that is not withheld fails to connect.
func failChallengeAfter(t *testing.T, serial string, isProven bool) (deadLetters string) {
	s := open(t, t.TempDir())
	r, err := recipe.Parse("board", []byte(recipeWithChallengeParts), nil)
	must(t, err)
	change := recipe.Change(r, []byte(recipeWithChallengeParts))
	change.Author = "ana"
	change.Reason = "test"
	_, err = s.AddRevisions(t.Context(), change)
	must(t, err)
	broker := destination.CFX{Subscription: subscription(), Address: "/queues/mes"}
	broker.URL = "amqp://127.0.0.1:1"
	_, stop := run(t, s, broker)
	stop()

	var seq uint64
	inspect := func(serial string, v inspection.Verdict) {
		seq++
		e := storetest.TakenNow(storetest.RunEntry(seq, serial, "", v), s.Store)
		e.Image.XXH128 = storetest.XXH128(fmt.Append(nil, seq))
		e.Judgement.Recipe = inspection.RecipeRef{Name: r.Name, Revision: 1, Digest: r.Digest}
		commit(t, s, e)
	}
	inspect(serial, inspection.Pass)
	if isProven {
		inspect("GOOD", inspection.Pass)
		inspect("BAD", inspection.Fail)
	}
	inspect("BAD", inspection.Pass)

	o, _ := run(t, s, broker)
	waitForStatus(t, o, func(d delivery.Status) bool {
		return strings.Contains(d.LastError, "127.0.0.1:1") || d.Behind == 0
	})
	_, withheld, err := s.DeadLetters(t.Context(), "mes")
	must(t, err)
	return fmt.Sprint(withheld)
}

// A CFX message must not report a part as Passed if the station has since failed a challenge. A suspect part is
// reported at once, as an error. For an earlier part no further event is certain, so its message waits.
func TestDelayedCFXMessageWithholdsPassedAtAStoppedStation(t *testing.T) {
	for name, serial := range map[string]string{"with a serial": "SN-1", "without a serial": ""} {
		t.Run(name, func(t *testing.T) {
			if got := failChallengeAfter(t, serial, true); !strings.Contains(got, "the interlock says STOPPED") {
				t.Errorf("got the dead letters %s; want the part to be withheld as STOPPED", got)
			}
			if got := failChallengeAfter(t, serial, false); got != "[]" {
				t.Errorf("got the dead letters %s; want the suspect part to be sent", got)
			}
		})
	}
}
