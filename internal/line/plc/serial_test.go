package plc

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/line/plcdata"
)

// lowFirst encodes a serial and a request number as Modbus registers, with the serial's bytes swapped. For example,
// "AB" becomes 0x4241 instead of 0x4142.
func lowFirst(serial string, number uint16) []uint16 {
	values := block(serial, number)
	for i, value := range values[:serialRegisters] {
		values[i] = value<<8 | value>>8
	}
	return values
}

var allFormats = []plcdata.StringFormat{
	{},
	{LowByteFirst: true},
	{S7Header: true},
	{S7Header: true, LowByteFirst: true},
	{LogixHeader: true},
	plcdata.Logix,
}

// logixString encodes text as an Allen-Bradley Logix PLC stores a STRING: a 4-byte length, followed by the characters.
func logixString(text string) string { return string([]byte{byte(len(text)), 0, 0, 0}) + text }

// This is a regression test. A Logix PLC's string starts with a length byte. Assay 0.1.0 read the lengths 10, 13 and 32
// as white space (LF, CR and space), and silently passed the part without a serial.
func TestLogixSerialOfAnyLengthIsNeverLostSilently(t *testing.T) {
	for length := 1; length <= 60; length++ {
		serial := strings.Repeat("SN4711", 10)[:length]
		for _, format := range allFormats {
			r := registers{format: format}
			p := r.write(0, lowFirst(logixString(serial), 1))
			right := strings.Contains(p.protocolError+p.warning, "logix_header")
			switch format {
			case plcdata.Logix:
				right = p.serial == serial && p.protocolError+p.warning == ""
			case plcdata.StringFormat{LowByteFirst: true}:
				right = right && p.protocolError != ""
			}
			if !right {
				t.Errorf("%q as %+v: got %q, error %q, warning %q",
					serial, format, p.serial, p.protocolError, p.warning)
			}
		}
	}
}

func TestSerialsAreReadInTheStationsFormat(t *testing.T) {
	low := plcdata.StringFormat{LowByteFirst: true}
	s7 := plcdata.StringFormat{S7Header: true}
	s7Low := plcdata.StringFormat{S7Header: true, LowByteFirst: true}
	logix := plcdata.Logix
	longest := strings.Repeat("7", 62)
	for name, c := range map[string]struct {
		format       plcdata.StringFormat
		values       []uint16
		want, misuse string
	}{
		"high byte first":     {values: []uint16{0x534E, 0x3132, 0x3300}, want: "SN123"},
		"low byte first":      {format: low, values: []uint16{0x4E53, 0x3231, 0x0033}, want: "SN123"},
		"S7":                  {format: s7, values: []uint16{0x1405, 0x534E, 0x3132, 0x3300}, want: "SN123"},
		"S7 with an old rest": {format: s7, values: block("\xfe\x03SN123", 0), want: "SN1"},
		"S7, empty":           {format: s7, values: block("\x14\x00SN123", 0)},
		"S7, all zeros":       {format: s7, values: block("", 0)},
		"S7, longest":         {format: s7, values: block("\xfe\x3e"+longest, 0), want: longest},
		"S7, cut short":       {format: s7, values: block("\xfe\x3f"+longest, 0), misuse: "63 of 254"},
		"S7, wrong order":     {format: s7, values: lowFirst("\x14\x05SN123", 0), misuse: "byte_order"},
		"S7, low byte first":  {format: s7Low, values: lowFirst("\x14\x05SN123", 0), want: "SN123"},
		"Logix":               {format: logix, values: []uint16{5, 0, 0x4E53, 0x3231, 0x3933}, want: "SN123"},
		"Logix, empty":        {format: logix, values: lowFirst(logixString("")+"SN123", 0)},
		"Logix, no read":      {format: logix, values: lowFirst(logixString("???"), 0), want: "???"},
		"Logix, cut short":    {format: logix, values: []uint16{61, 0}, misuse: "states 61"},
		"Logix, negative":     {format: logix, values: []uint16{0xFFFF, 0xFFFF}, misuse: "room for 60"},
		"Logix, wrong order":  {format: logix, values: block(logixString("SN123"), 0), misuse: "byte_order"},
		"Logix, only length":  {format: logix, values: []uint16{5, 0}, misuse: "blank"},
		"S7, spaces":          {format: s7, values: block("\x14\x02  ", 0), misuse: "blank"},
		"line end":            {values: block("\r\n", 0), misuse: "blank"},
		"leading NUL":         {values: block("\x00\x001234", 0)},
	} {
		r := registers{format: c.format}
		r.write(HoldingSerial, c.values)
		p := r.write(HoldingRequest, []uint16{1})
		rightMisuse := strings.Contains(p.protocolError, c.misuse) && (c.misuse == "") == (p.protocolError == "")
		if p.serial != c.want || p.warning != "" || !rightMisuse {
			t.Errorf("%s: got %+v, want serial %q and misuse %q", name, *p, c.want, c.misuse)
		}
	}
}

func TestWrongStringFormatIsNamed(t *testing.T) {
	count := func(pattern string) (serials []string) {
		for i := range 120 {
			serials = append(serials, fmt.Sprintf(pattern, i))
		}
		return serials
	}
	for name, c := range map[string]struct {
		format  plcdata.StringFormat
		pack    func(string, uint16) []uint16
		serials []string
		want    string // want is a substring of the first warning. It is empty if no warning is expected.
	}{
		"swapped, odd length":  {pack: lowFirst, serials: []string{"SN00123"}, want: `if it is "SN00123"`},
		"swapped, even length": {pack: lowFirst, serials: count("SN%04d"), want: `if it is "SN0010"`},
		"needless swap":        {plcdata.StringFormat{LowByteFirst: true}, block, []string{"SN1"}, "byte-swapped"},
		"S7 header":            {pack: block, serials: []string{"\x14\x05SN123"}, want: "s7_header"},
		"odd length":           {pack: block, serials: count("SN%05d")},
		"even length":          {pack: block, serials: count("SN%04d")},
		"fixed last digit":     {pack: block, serials: count("SN%03d1")},
		"fixed last letter":    {pack: block, serials: count("SN%03dA")},
		"rest of a longer one": {pack: block, serials: []string{"SN001234", "SN0013\x004", "SN0014\x004"}},
		"GS1 and line ends":    {pack: block, serials: []string{"\x1d0104012345", "A\r\n", ""}},
	} {
		r := registers{format: c.format}
		var got string
		for i := 0; i < len(c.serials) && got == ""; i++ {
			got = r.write(0, c.pack(c.serials[i], uint16(i+1))).warning
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: the warning is %q, want %q", name, got, c.want)
		}
	}
}

func TestSwappedSerialsReachTheWarnings(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	must(t, f.modbus.WriteRegisters(0, lowFirst("SN00123", 1)))
	if got := strings.Join(
		inspection.ProblemTexts(f.server.Warnings()),
		"\n",
	); !strings.Contains(
		got,
		`"NS0021" looks byte-swapped`,
	) {
		t.Errorf("warnings are %q, want the swapped serial", got)
	}
}

func TestBlankSerialIsAnErrorForThePLCAndOnTheScreens(t *testing.T) {
	f := start(t, "127.0.0.1", DefaultTemplates())
	must(t, f.writeRequest(1, "\r\n"))
	f.await(InputArmed, 1)
	f.Trigger(inspection.Pass)
	f.await(InputSlots+SlotSize, 1, 0, FlagNG|FlagError)
	if shown := f.Station.Exchanges(t.Context(), 1)[0]; shown.OK || !strings.Contains(shown.Why, "blank") {
		t.Errorf("the screens show OK: %t (%s), want the blank serial", shown.OK, shown.Why)
	}
}
