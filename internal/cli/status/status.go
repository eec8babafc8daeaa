package status

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Command returns "assay status".
func Command(a *cli.App) *cobra.Command {
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the node's readiness, storage and frame counts",
		Long: "Show the node's readiness, alarms, warnings, devices, storage, frame counts and each station's capacity.\n\n" +
			"Exit status: 0 ready, 1 an error, 2 wrong usage, 3 not ready.",
		Example: "  assay status\n" +
			"  assay status --wait 1m\n" +
			"  assay --addr 10.0.0.5:7070 status --json",
		Args: cli.Args(0, 0, "none"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := a.AwaitStatus(cmd, wait, (*assayv1.GetStatusResponse).GetReady)
			if err != nil {
				return err
			}
			if a.JSON {
				err = a.PrintProto(s)
			} else {
				err = printStatus(a, s)
			}
			if err != nil {
				return err
			}
			if !s.GetReady() {
				return &cli.CheckError{Reason: "the node is not ready: " + strings.Join(s.GetReasons(), "; ")}
			}
			return nil
		},
	}
	cmd.Flags().DurationVar(&wait, "wait", 0, "wait this long for the node to start and become ready")
	return cmd
}

// describeDevice formats a device for the status table. It omits the device's message, which is printed as a warning.
func describeDevice(d *assayv1.Device) string {
	text := cli.DeviceName(d)
	if d.GetState() != assayv1.DeviceState_DEVICE_STATE_READY && d.GetSince() != nil {
		text += " since " + cli.FormatTimestamp(d.GetSince())
	}
	for _, detail := range []string{d.GetName(), d.GetDriver()} {
		if detail != "" {
			text += ", " + cli.Sanitize(detail)
		}
	}
	if d.GetSoftware() {
		text += ", a software adapter"
	}
	return text
}

// printFrames prints the frame counts since the node's start, including the work that it has shared with other nodes.
func printFrames(w io.Writer, s *assayv1.GetStatusResponse) {
	frames := cli.FormatCounts(s.GetFrames())
	if n := s.GetJudgedForPeers(); n > 0 {
		frames = fmt.Sprintf("%d judged for other nodes; from its own cameras: %s", n, frames)
	}
	fmt.Fprintf(w, "frames\t%s; %d answered after their deadline\n", frames, s.GetDeadlineMisses())
	var forwarded []string
	for _, node := range slices.Sorted(maps.Keys(s.GetJudgedBy())) {
		if node != s.GetNode() {
			forwarded = append(forwarded, fmt.Sprintf("%d to %s", s.GetJudgedBy()[node], cli.Sanitize(node)))
		}
	}
	if len(forwarded) > 0 {
		fmt.Fprintf(w, "forwarded\t%s\n", strings.Join(forwarded, ", "))
	}
}

func printMemory(w io.Writer, m *assayv1.Memory) {
	if m.GetResidentBytes() > 0 {
		fmt.Fprintf(w, "memory\t%s of %s\n", humanize.IBytes(m.GetResidentBytes()), humanize.IBytes(m.GetLimitBytes()))
	}
	for _, name := range slices.Sorted(maps.Keys(m.GetLoaded())) {
		cost := m.GetLoaded()[name]
		text := humanize.IBytes(cost.GetOwnBytes())
		if shared := cost.GetSharedBytes(); shared > 0 {
			text += ", and a shared backbone of " + humanize.IBytes(shared)
		}
		fmt.Fprintf(w, "loaded\t%s: about %s\n", name, text)
	}
	for _, name := range m.GetUnloaded() {
		fmt.Fprintf(w, "not loaded\t%s\n", name)
	}
}

// describeCapacity formats how many parts per minute a station could inspect, and how many it inspects now. It also
// shows how close the inspections come to their time limit.
func describeCapacity(c *assayv1.StationCapacity) string {
	var most string
	switch {
	case c.GetState() == assayv1.CapacityState_CAPACITY_STATE_MEASURING:
		most = "too few frames for an estimate"
	case c.GetMaxPartsPerMinute() == 0:
		most = "no rate with 99 % in time can be stated"
	default:
		most = fmt.Sprintf("about %.0f parts a minute with 99 %% in time", c.GetMaxPartsPerMinute())
		if c.GetNodes() > 1 {
			most += fmt.Sprintf(" on %d nodes", c.GetNodes())
		}
	}
	frames := "frames"
	if c.GetSimulated() {
		frames = "test frames"
	}
	return fmt.Sprintf("%s, now %.0f a minute; %s use %.0f %% of their %v (%d of %d late)",
		most, c.GetPartsPerMinute(), frames, 100*c.GetBudgetUsed(), c.GetBudget().AsDuration().Round(time.Millisecond),
		c.GetLateFrames(), c.GetFrames())
}

func printStatus(a *cli.App, s *assayv1.GetStatusResponse) error {
	ready := "yes"
	if !s.GetReady() {
		ready = "NO"
	}
	err := a.PrintTable("NODE\t"+s.GetNode(), func(w io.Writer) {
		fmt.Fprintf(w, "version\t%s, up %v\n", s.GetVersion(), s.GetUptime().AsDuration().Round(time.Second))
		fmt.Fprintf(w, "ready\t%s\n", ready)
		fmt.Fprintf(w, "streams\t%d, %d frames in flight\n", s.GetStreams(), s.GetInFlight())
		printFrames(w, s)
		fmt.Fprintf(w, "libraries\t%s\n", cli.FormatCounts(s.GetLibraries()))
		for _, d := range s.GetDevices() {
			fmt.Fprintf(w, "device\t%s\n", describeDevice(d))
		}
		printMemory(w, s.GetMemory())
		st := s.GetStorage()
		if st.GetUsedBytes() == 0 && st.GetFreeBytes() == 0 { // the node could not read its disk usage
			fmt.Fprintf(w, "data\t%s: no figures now, see below\n", st.GetDirectory())
			return
		}
		used := st.GetTotalBytes()
		fmt.Fprintf(w, "data\t%s: %s used, %s free\n",
			st.GetDirectory(), humanize.IBytes(used), humanize.IBytes(st.GetFreeBytes()))
		fmt.Fprintf(w, "results\t%d\n", st.GetResults())
		fmt.Fprintf(w, "images\t%s of %s; %s\n", humanize.IBytes(st.GetImageBytes()),
			humanize.IBytes(st.GetImageBudgetBytes()), cli.FormatCounts(st.GetImages()))
		days := "not known yet: too little was recorded to estimate the rate"
		if st.DaysLeft != nil {
			days = fmt.Sprintf("%.1f at the last day's rate", st.GetDaysLeft())
		}
		fmt.Fprintf(w, "days left\t%s\n", days)
	})
	for _, st := range s.GetStations() {
		state := "ready"
		if !st.GetReady() {
			state = "NOT READY: " + st.GetReason()
		}
		fmt.Fprintf(a.Out, "STATION %s/%s: %s\n", st.GetLine(), st.GetStation(), state)
	}
	for _, c := range s.GetCapacity() {
		fmt.Fprintf(a.Out, "CAPACITY of %s/%s: %s\n", c.GetLine(), c.GetStation(), describeCapacity(c))
		if peers := c.GetDependsOn(); len(peers) > 0 {
			fmt.Fprintf(
				a.Out,
				"  This node alone is too slow, so the station depends on %s.\n",
				strings.Join(peers, ", "),
			)
		}
		for _, link := range c.GetLimitingLinks() {
			fmt.Fprintf(a.Out, "  The network link to %s carries about %.0f Mbit/s, which limits the station.\n",
				link.GetNode(), link.GetMegabitsPerSecond())
		}
	}
	for _, h := range s.GetHolders() {
		holder := "node " + h.GetNode()
		if h.GetNode() == "" {
			holder = "none, until a camera or a controller connects"
		}
		fmt.Fprintf(a.Out, "HOLDER of %s/%s: %s\n", h.GetLine(), h.GetStation(), holder)
	}
	for _, b := range s.GetWaiting() {
		fmt.Fprintln(a.Out, cli.WaitingLine(b))
	}
	for _, reason := range s.GetReasons() {
		fmt.Fprintln(a.Out, "NOT READY:", reason)
	}
	for _, alarm := range s.GetAlarms() {
		fmt.Fprintf(a.Out, "ALARM since %s: %s\n", cli.FormatTimestamp(alarm.GetRaisedAt()), describeAlarm(alarm))
	}
	for _, warning := range s.GetWarnings() {
		fmt.Fprintln(a.Out, "WARNING:", warning)
	}
	for _, note := range s.GetNotes() {
		fmt.Fprintln(a.Out, "Note:", note)
	}
	return err
}
