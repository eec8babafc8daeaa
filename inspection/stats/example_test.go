package stats_test

import (
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection/stats"
)

// A report on the last shift covers the night that ended at 06:00.
func ExampleCalendar_Period() {
	calendar, err := stats.NewCalendar("UTC", []string{"06:00", "14:00", "22:00"})
	if err != nil {
		fmt.Println(err)
		return
	}

	now := time.Date(2026, time.March, 3, 9, 30, 0, 0, time.UTC)
	from, to, err := calendar.Period("last_shift", now)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(from.Format(time.DateTime), "to", to.Format(time.DateTime))
	// Output: 2026-03-02 22:00:00 to 2026-03-03 06:00:00
}
