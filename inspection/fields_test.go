package inspection

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestNewFieldsDropsOnlyTheFaultyField(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{strings.Repeat("穴", 33), "1", "at most 32 characters"},
		{"note", strings.Repeat("穴", 129), "has 129 characters"},
		{"", "1", "cannot be the name"},
		{"=A1", "1", "cannot be the name"},
		{`a"b`, "1", "cannot be the name"},
		{"note", "caf\xe9", "not valid UTF-8"},
		{"note", "caf\x1a", "not valid UTF-8"},
		{"note", "a\u202eb", "control character"},
		{"cavity ", "4", "given twice"},
	} {
		got, err := NewFields(map[string]string{"cavity": "3", c.name: c.value})
		if got != `{"cavity":"3"}` || !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q=%q: got %s and %v, want only the cavity and %q", c.name, c.value, got, err, c.want)
		}
	}
}

// The database contains the encoding, and filters search it. So it must never change.
func TestFieldsKeepTheirTextAndEncoding(t *testing.T) {
	got, err := NewFields(map[string]string{"模穴": "<b>=1+1\r\n\"x\"\\", "code": "01\x1d17 \x00", "empty": " "})
	if want := `{"code":"01␝17","模穴":"\u003cb\u003e=1+1\r\n\"x\"\\"}`; string(got) != want || err != nil {
		t.Errorf("got %s and %v, want %s", string(got), err, want)
	}
	if want := `code=01␝17, 模穴=<b>=1+1␍␊"x"\`; got.String() != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func numberedFields(prefix string, n int) map[string]string {
	byName := map[string]string{}
	for i := range n {
		byName[fmt.Sprintf("%s%02d", prefix, i)] = strings.Repeat("穴", MaxFieldValue)
	}
	return byName
}

func TestAFrameOverridesItsOrderAndNoFieldIsLost(t *testing.T) {
	own, err := NewFields(numberedFields("own", MaxFields+1))
	if !maps.Equal(own.Map(), numberedFields("own", MaxFields)) || err == nil {
		t.Fatalf("of 17 fields, got %d and %v", len(own.Map()), err)
	}
	ordered, _ := NewFields(numberedFields("order", MaxFields))
	f := Frame{Fields: own}
	if (JobOrder{Fields: ordered}).Fill(&f); len(f.Fields.Map()) != 2*MaxFields {
		t.Errorf("got %d fields, want all 32", len(f.Fields.Map()))
	}
	f.Fields = `{"cavity":"3"}`
	if (JobOrder{Fields: `{"cavity":"1","mould":"M7"}`}).Fill(&f); f.Fields.String() != "cavity=3, mould=M7" {
		t.Errorf("got %s", f.Fields)
	}
}

func TestAFrameWithoutFieldsAllocatesNothing(t *testing.T) {
	order := JobOrder{Fields: `{"mould":"M7"}`}
	if n := testing.AllocsPerRun(10, func() {
		none, _ := NewFields(nil)
		_ = none.Map()
		_ = none.Or(order.Fields)
	}); n != 0 {
		t.Errorf("got %v allocations", n)
	}
}

func TestAFilterMatchesExactlyItsField(t *testing.T) {
	name := rapid.StringOfN(rapid.RuneFrom([]rune("ab ")), 1, 2, -1)
	value := rapid.StringOfN(rapid.RuneFrom([]rune(`ab":,\=%}`)), 1, 8, -1)
	rapid.Check(t, func(t *rapid.T) {
		fields, _ := NewFields(rapid.MapOfN(name, value, 0, 4).Draw(t, "fields"))
		for name, value := range fields.All() {
			if filter, err := ParseFieldFilter(name + "=" + value); err != nil || !fields.Matches(filter) {
				t.Fatalf("%s do not match their own %s: %v", fields, name, err)
			}
		}
		filter, _ := ParseFieldFilter(name.Draw(t, "name") + "=" + value.Draw(t, "value"))
		for name, value := range filter.All() {
			if fields.Matches(filter) != (fields.Map()[name] == value) {
				t.Fatalf("%s and the filter %s: got %v", fields, filter, fields.Matches(filter))
			}
		}
	})
	quoted, _ := NewFields(map[string]string{"ab": "3", "note": `"b":"3"`})
	if filter, _ := ParseFieldFilter("b=3"); quoted.Matches(filter) {
		t.Errorf("%s match %s", quoted, filter)
	}
	for _, text := range []string{"cavity", "cavity=", "=3"} {
		if _, err := ParseFieldFilter(text); !errors.Is(err, ErrInvalid) {
			t.Errorf("%q: got %v", text, err)
		}
	}
}
