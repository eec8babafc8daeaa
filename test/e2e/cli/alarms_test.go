package cli_test

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
)

func TestAlarmsShowsRaisedAndClearedAlarms(t *testing.T) {
	t.Parallel()
	n := testutil.StartDemoNode(t, "alarms.rules=[{kind: no_frames, for: 1ms}]", "alarms.clear_after=0")

	n.MustAssay("job", "--line", "l", "--station", "s", "--lot", "LOT-7")
	testutil.WaitFor(t, "the alarm is raised",
		func() bool { return strings.Contains(n.MustAssay("alarms"), "no_frames") })
	testutil.WantText(t, n.MustAssay("status"), "ALARM since", "no_frames at l/s: no frame")
	testutil.WantText(t, n.MustAssay("alarms", "--line", "other"), "No alarm is active")
	id := strings.Fields(n.MustAssay("alarms"))[0]
	n.MustAssay("alarms", "ack", id, "--by", "anna")
	testutil.WantText(t, n.MustAssay("alarms"), "raised   no_frames", "acknowledged by anna")
	testutil.WantText(t, n.MustAssay("audit"), "alarm.acknowledge", "no_frames l/s")
	n.MustAssay("job", "--line", "l", "--station", "s", "--lot", "")
	testutil.WaitFor(t, "the alarm is cleared", func() bool { return n.MustAssay("alarms", "--json") == "" })
	testutil.WantText(t, n.MustAssay("alarms", "--history"), "raised   no_frames", "cleared  no_frames", "by anna")
}
