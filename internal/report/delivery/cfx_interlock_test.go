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

// A CFX message must not report a part as Passed if the station has since failed a challenge. The test needs no message
// broker, because the message is never sent.
func TestDelayedCFXMessageWithholdsPassedAtAStoppedStation(t *testing.T) {
	for name, serial := range map[string]string{"with a serial": "SN-1", "without a serial": ""} {
		t.Run(name, func(t *testing.T) {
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

			for i, passed := range []string{serial, "BAD"} {
				e := storetest.TakenNow(storetest.RunEntry(uint64(i+1), passed, "", inspection.Pass), s.Store)
				e.Judgement.Recipe = inspection.RecipeRef{Name: r.Name, Revision: 1, Digest: r.Digest}
				commit(t, s, e)
			}

			o, _ := run(t, s, broker)
			waitForStatus(
				t,
				o,
				func(d delivery.Status) bool { return strings.Contains(d.LastError, "127.0.0.1:1") || d.Behind == 0 },
			)
			_, withheld, err := s.DeadLetters(t.Context(), "mes")
			if err != nil || !strings.Contains(fmt.Sprint(withheld), "the interlock says STOPPED") {
				t.Errorf("got the dead letters %v, %v; want the part to be withheld as STOPPED", withheld, err)
			}
		})
	}
}
