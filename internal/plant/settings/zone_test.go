package settings

import (
	"strings"
	"testing"
)

func TestTheHostsZoneIsStoredOnce(t *testing.T) {
	const file = `stats: {shifts: ["06:00"]}`
	t.Setenv("TZ", "Asia/Shanghai")
	n := startNode(t, openDatabase(t), file)
	t.Setenv("TZ", "UTC") // Simulate moving the node to a PC in another time zone.
	for _, text := range []string{file, `stats: {shifts: ["07:00"]}`} {
		n.write(text)
		n.start(n.openLog())
		got := n.Current().Stats
		if got.TimeZone != "Asia/Shanghai" || !strings.Contains(text, got.Shifts[0]) || len(n.Warnings()) > 0 {
			t.Errorf("%s: got %+v with the warnings %q", text, got, n.Warnings())
		}
	}
}
