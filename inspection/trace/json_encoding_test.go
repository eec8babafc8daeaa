package trace

import (
	"testing"

	"github.com/assay-vision/assay/inspection/jsontest"
)

func TestJSONEncodingIsStable(t *testing.T) {
	jsontest.Pin[ChallengeState](t, "challenge_state")
	jsontest.Pin[FindingHistory](t, "finding_history")
	jsontest.Pin[RunOrder](t, "run_order")
	jsontest.Pin[RunQuery](t, "run_query")
}
