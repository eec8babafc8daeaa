package cli_test

import (
	"strings"
	"testing"
)

func TestAnAlarmOnTheCommandLine(t *testing.T) {
	n := node(t, "alarms.rules=[{kind: no_frames, for: 1ms}]", "alarms.clear_after=0")
	run := func(args ...string) string {
		t.Helper()
		out, errs, status := assay(t, nil, append([]string{"--addr", n.GRPC}, args...)...)
		if status != 0 {
			t.Fatalf("%q: exit status %d\n%s", args, status, errs)
		}
		return out
	}
	run("job", "--line", "l", "--station", "s", "--lot", "LOT-7")
	until(t, "the alarm is raised", func() bool { return strings.Contains(run("alarms"), "no_frames") })
	contains(t, run("status"), "ALARM since", "no_frames at l/s: no frame")
	contains(t, run("alarms", "--line", "other"), "No alarm is active")
	run("job", "--line", "l", "--station", "s", "--lot", "")
	until(t, "the alarm is cleared", func() bool { return run("alarms", "--json") == "" })
	contains(t, run("alarms", "--history"), "raised   no_frames", "cleared  no_frames")
}

// The demo checks each system itself. RabbitMQ is too slow to start here.
func TestDemoMESReachesEverySystem(t *testing.T) {
	out, errs, status := runProgram(t, "assay-lab", []string{"DEMO_SECONDS=0", "ASSAY_RABBITMQ="}, "mes")
	if status != 0 {
		t.Fatalf("exit status %d\n%s%s", status, out, errs)
	}
	contains(
		t,
		out,
		"IPC-CFX is left out",
		"FailedBoard=2",
		"0x0001",
		"MQTT (mosquitto)",
		"CSV files",
		"12 passed, 3 failed, 1 repair, alarm raised and cleared",
	)
}
