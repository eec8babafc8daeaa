package postgres

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestMergedWritesKeepTheOrderThatMatters(t *testing.T) {
	insert := NewInsert("parts", []string{"n"}, false)
	update := NewUpdate("parts", []string{"verdict"}, "n")
	var c Conn
	err := errors.Join(
		c.QueueInsert(insert, 1),
		c.QueueUpdate(update, 1, "PASS"),
		c.QueueIndependentUpdate("results", "UPDATE results"),
		c.QueueInsert(insert, 2),
		c.QueueUpdate(update, 2, "PASS"),
		c.QueueUpdate(update, 1, "FAIL"),
		c.QueueIndependentUpdate("parts", "UPDATE parts"),
		c.QueueUpdate(update, 2, "REVIEW"),
		c.Queue("SELECT verdict"),
		c.QueueUpdate(update, 2, "FAIL"),
	)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range mergeWrites(c.queue) {
		got = append(got, fmt.Sprint(strings.Fields(r.query)[:2], r.args))
	}
	want := []string{
		"[INSERT INTO] [{1,2}]",
		`[UPDATE parts] [{"PASS","FAIL"} {2,1}]`,
		"[UPDATE results] []",
		"[UPDATE parts] []",
		"[UPDATE parts] [REVIEW 2]",
		"[SELECT verdict] []",
		"[UPDATE parts] [FAIL 2]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
