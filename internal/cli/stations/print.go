package stations

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/internal/cli"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func printStations(a *cli.App, all ...*assayv1.Station) error {
	if a.JSON {
		for _, s := range all {
			if err := a.PrintProto(s); err != nil {
				return err
			}
		}
		return nil
	}
	if len(all) == 0 {
		fmt.Fprintln(a.Out, "There is no station yet. Add one in the console, or connect a camera.")
		return nil
	}
	err := a.PrintTable("STATION\tMODE\tRECIPE\tLOT\tCAMERAS\tPROBLEM", func(w io.Writer) {
		for _, s := range all {
			mode := "production"
			if s.GetMode() == assayv1.StationMode_STATION_MODE_SETUP {
				mode = "SETUP"
			}
			var cameras []string
			for _, c := range s.GetCameras() {
				cameras = append(cameras, c.GetName())
			}
			problem := cmp.Or(s.GetWarning(), s.GetReason())
			if s.GetRetired() {
				mode = "retired"
				problem = ""
			}
			if s.GetStopped() {
				problem = "a challenge has stopped it: see 'assay challenges'"
			}
			printRow(w, s.GetLine()+"/"+s.GetStation(), mode, s.GetJob().GetRecipe(), s.GetJob().GetLot(),
				strings.Join(cameras, ","), problem)
		}
	})
	if h := all[0].GetHandshake(); h != nil && err == nil {
		return printHandshake(a, h)
	}
	return err
}

func printRow(w io.Writer, cells ...string) {
	for i, cell := range cells {
		cells[i] = cli.Sanitize(cmp.Or(cell, "-"))
	}
	fmt.Fprintln(w, strings.Join(cells, "\t"))
}

func printHandshake(a *cli.App, h *assayv1.Handshake) error {
	fmt.Fprintln(a.Out)
	if h.GetHolder() != "" {
		fmt.Fprintf(a.Out, "Node %s has the station's lease.\n", cli.Sanitize(h.GetHolder()))
	}
	if m := h.GetModbus(); m != nil {
		fmt.Fprintf(a.Out, "The PLC at %s last wrote %s ago.\n",
			cli.Sanitize(m.GetHost()), took(m.GetSilentFor()))
	}
	for _, link := range h.GetAdapters() {
		state := strings.ToLower(strings.TrimPrefix(link.GetState().String(), "ADAPTER_STATE_"))
		if link.GetPlc() != "" {
			state += fmt.Sprintf(", PLC %s, RPI %s", link.GetPlc(), took(link.GetInterval()))
		}
		line := fmt.Sprintf("EtherNet/IP at %s, unit %d: %s, %d timeouts. %s",
			link.GetAddress(), link.GetUnit(), state, link.GetTimeouts(), link.GetProblem())
		fmt.Fprintln(a.Out, cli.Sanitize(strings.TrimSpace(line)))
	}
	if len(h.GetRequests()) == 0 {
		fmt.Fprintln(a.Out, cli.Sanitize(cmp.Or(h.GetProblem(), "No line controller has announced a part yet.")))
		return nil
	}
	return a.PrintTable("REQUESTED\tSERIAL\tARMED AFTER\tIMAGE AFTER\tANSWER", func(w io.Writer) {
		for _, r := range h.GetRequests() {
			answer := ""
			switch {
			case r.GetOk():
				answer = "OK"
			case r.GetDecided():
				answer = "NG: " + r.GetDetail()
			}
			printRow(w, cli.FormatTimestamp(r.GetTime()), r.GetSerial(), took(r.GetArmedAfter()),
				took(r.GetImageAfter()), answer)
		}
	})
}

// took formats a duration to the millisecond. It returns "" for nil.
func took(d *durationpb.Duration) string {
	if d == nil {
		return ""
	}
	return d.AsDuration().Round(time.Millisecond).String()
}
