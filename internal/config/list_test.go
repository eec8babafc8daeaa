package config

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestListsOfNamesHaveOneSyntax(t *testing.T) {
	for text, want := range map[string][]string{
		"":                      nil,
		"[]":                    nil,
		"a":                     {"a"},
		"a,b":                   {"a", "b"},
		"a, b,":                 {"a", "b"},
		"[a, b]":                {"a", "b"},
		`["a","b"]`:             {"a", "b"},
		`"a,b", c`:              {"a,b", "c"},
		"NO READ,?":             {"NO READ", "?"},
		"[NO READ, 007, 07:30]": {"NO READ", "007", "07:30"},
		"[::1]:7072,[::2]:7072": {"[::1]:7072", "[::2]:7072"},
		`["[::1]:7072"]`:        {"[::1]:7072"},
	} {
		environ := []string{"ASSAYD_LISTEN__HOSTS=" + text}
		cfg, err := Preview(nil, "", environ, []string{"parts.no_read=" + text})
		if err != nil || !slices.Equal(cfg.Parts.NoRead, want) || !slices.Equal(cfg.Listen.Hosts, want) {
			t.Errorf("%s: got %q and %q (%v), want %q", text, cfg.Parts.NoRead, cfg.Listen.Hosts, err, want)
		}
		var printed bytes.Buffer
		if err := cfg.Print(&printed); err != nil {
			t.Fatal(err)
		}
		again, err := Preview(nil, write(t, printed.String()), nil, nil)
		if err != nil || !slices.Equal(again.Parts.NoRead, want) {
			t.Errorf("%s: the printed list loads as %q (%v), want %q", text, again.Parts.NoRead, err, want)
		}
	}
}

func TestListsOfMappingsHaveTheSameSyntax(t *testing.T) {
	const two = "{unit: 1, line: l, station: a}, {unit: 2, line: l, station: b}"
	want := List[ModbusStation]{{Unit: 1, Line: "l", Station: "a"}, {Unit: 2, Line: "l", Station: "b"}}
	for _, text := range []string{two, "[" + two + "]"} {
		cfg, err := Preview(nil, "", nil, []string{"plc.modbus.stations=" + text})
		if err != nil || !reflect.DeepEqual(cfg.PLC.Modbus.Stations, want) {
			t.Errorf("%s: got %v (%v), want %v", text, cfg.PLC.Modbus.Stations, err, want)
		}
	}
}

func TestEmptyListOverridesTheFile(t *testing.T) {
	path := write(t, "stats: {shifts: ['06:00']}\nalarms: {rules: [{kind: no_frames}]}\n")
	for _, empty := range []string{"", "[]"} {
		cfg, err := Preview(nil, path, nil, []string{"stats.shifts=" + empty, "alarms.rules=" + empty})
		if err != nil || len(cfg.Stats.Shifts)+len(cfg.Alarms.Rules) > 0 {
			t.Errorf("%q: got %v and %v (%v), want empty lists", empty, cfg.Stats.Shifts, cfg.Alarms.Rules, err)
		}
	}
}

func TestMalformedListIsRefused(t *testing.T) {
	for _, set := range []string{"parts.no_read=[a, b", "parts.no_read=[{a: b}]", "alarms.rules=no_frames"} {
		_, err := Preview(nil, "", nil, []string{set})
		if err == nil || !strings.Contains(err.Error(), "is not a list") {
			t.Errorf("%s: got %v, want a refusal", set, err)
		}
	}
}
