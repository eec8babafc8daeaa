package export

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/assay-vision/assay/inspection"
)

// maxDFQValues is the maximum number of measurements in a DFQ export. They must all fit in memory: the file cannot be
// streamed, because it starts with a count and lists the oldest measurement first.
const maxDFQValues = 200_000

// dfqSource identifies a group of measurements that are taken together and have fixed tolerance limits. The Q-DAS file
// format (DFQ) calls such a group a "part".
type dfqSource struct {
	recipe inspection.RecipeRef
	camera inspection.CameraName
	view   string
}

type dfqPart struct {
	dfqSource
	characteristics []dfqCharacteristic
	rows            []dfqRow // rows is sorted newest first.
}

type dfqCharacteristic struct {
	inspection.Value
	region   string
	decimals int
}

type dfqRow struct {
	taken       time.Time
	serial, lot string
	refusal     *inspection.Refusal
	// numbers contains the measured values, keyed by index into dfqPart.characteristics.
	numbers map[int]float64
}

// writeDFQ writes the measured values of production parts in the Q-DAS ASCII transfer format, and returns how many it
// wrote.
func (e *Exporter) writeDFQ(ctx context.Context, q inspection.Query, w io.Writer) (values int64, _ error) {
	var parts []*dfqPart
	buffered := 0
	// Leave out challenge parts. DFQ cannot distinguish them from production parts, so they would distort the process
	// capability index (Cpk).
	q.Products = true
	err := eachListed(ctx, e.listFirstMeasurements, q, func(r inspection.Result) error {
		source := dfqSource{judgementOf(r).Recipe, r.Frame.Key.CameraName(), r.Frame.View}
		at := slices.IndexFunc(parts, func(p *dfqPart) bool { return p.dfqSource == source })
		if at < 0 {
			at = len(parts)
			parts = append(parts, &dfqPart{dfqSource: source})
		}
		values += int64(parts[at].add(r))
		if buffered += max(len(parts[at].characteristics), 1); buffered > maxDFQValues {
			return fmt.Errorf("%w: a DFQ file takes at most %d values: export one recipe or lot, or a shorter time",
				inspection.ErrInvalid, maxDFQValues)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	parts = slices.DeleteFunc(parts, func(p *dfqPart) bool { return len(p.characteristics) == 0 })
	text := dfqText{owners: map[dfqField]string{}}
	count := 0
	for i, p := range parts {
		// Write each part's values directly after the part's description. The library aqdefreader 1.3.0 assigns every
		// value to the most recently described part (see test/upstream/dfq-values-go-to-last-part.sh).
		p.describe(&text, i+1, count+1)
		p.list(&text, count+1)
		count += len(p.characteristics)
	}
	mark := "" // non-ASCII text needs a byte-order mark, or readers assume the system's code page
	isWide := func(r rune) bool { return r > unicode.MaxASCII }
	if bytes.ContainsFunc(text.lines, isWide) {
		mark = "\ufeff"
	}
	_, err = fmt.Fprintf(w, "%sK0100 %d\r\n%s", mark, count, text.lines)
	return values, err
}

func (e *Exporter) listFirstMeasurements(ctx context.Context, q inspection.Query) (inspection.Page, error) {
	page, err := e.records.List(ctx, q)
	if err == nil {
		page.Results, err = e.records.FirstMeasurements(ctx, page.Results)
	}
	return page, err
}

func (p *dfqPart) add(r inspection.Result) (values int) {
	row := dfqRow{
		taken:   cmp.Or(r.Frame.LocalTime, r.Received).UTC(),
		serial:  r.Frame.Serial,
		lot:     r.Frame.Lot,
		refusal: r.Refusal,
		numbers: map[int]float64{},
	}
	for _, g := range r.MeasuredRegions() {
		for _, v := range g.Values {
			if v.Number == nil || v.Name == inspection.ValueClassNumber { // A class's number is no measurement.
				continue
			}
			at := slices.IndexFunc(p.characteristics, func(c dfqCharacteristic) bool {
				return c.region == g.Name && c.Name == v.Name
			})
			if at < 0 {
				at = len(p.characteristics)
				p.characteristics = append(p.characteristics, dfqCharacteristic{Value: v, region: g.Name})
			}
			_, fraction, _ := strings.Cut(decimal(v.Number), ".")
			p.characteristics[at].decimals = max(p.characteristics[at].decimals, len(fraction))
			row.numbers[at] = *v.Number
		}
	}
	p.rows = append(p.rows, row)
	return len(row.numbers)
}

// describe writes the DFQ header fields for p and its characteristics. In the file, p has the index `number`, and its
// characteristics are indexed from `first` upwards.
func (p *dfqPart) describe(t *dfqText, number, first int) {
	t.field(1001, number, p.recipe.Name)
	t.field(1002, number, strings.TrimSpace(p.camera.String()+" "+p.view))
	t.field(1004, number, strconv.Itoa(p.recipe.Revision))
	for i, c := range p.characteristics {
		t.field(2001, first+i, c.region+"."+c.Name)
		t.field(2002, first+i, c.region+" "+c.Name)
		t.field(2022, first+i, strconv.Itoa(c.decimals))
		if c.Nominal == nil && c.Min != nil && c.Max != nil {
			c.Nominal = inspection.Rounded((*c.Min+*c.Max)/2, 9)
		}
		t.field(2101, first+i, decimal(c.Nominal))
		t.field(2110, first+i, decimal(c.Min))
		t.field(2111, first+i, decimal(c.Max))
		t.field(2142, first+i, c.Unit)
	}
}

func (p *dfqPart) list(t *dfqText, first int) {
	for _, row := range slices.Backward(p.rows) {
		for i := range p.characteristics {
			number, measured := row.numbers[i]
			// The attribute 255 marks a value as missing. Missing values are written too, so that all characteristics
			// of the part have the same number of rows.
			attribute := "255"
			if measured {
				attribute = "0"
			}
			t.field(1, first+i, decimal(&number))
			t.field(2, first+i, attribute)
			t.field(4, first+i, row.taken.Format("02.01.2006/15:04:05"))
			t.field(6, first+i, row.lot)
			t.field(9, first+i, row.note(t))
			t.field(14, first+i, row.serial)
		}
	}
}

// note returns the free text of a measurement. It says whether the part is stopped, and has the lot and the serial if
// their own fields are too short for them.
func (row dfqRow) note(t *dfqText) string {
	var notes []string
	if row.refusal != nil {
		notes = append(notes, "stopped "+row.refusal.Code)
	}
	if t.fit(6, row.lot) != row.lot || t.fit(14, row.serial) != row.serial {
		notes = append(notes, "lot "+cmp.Or(row.lot, "-"), "serial "+cmp.Or(row.serial, "-"))
	}
	return strings.Join(notes, ", ")
}

// dfqLengths maps each text field's key to its maximum length in characters. The limits come from the Q-DAS database,
// as listed in the aqdef-tools library.
var dfqLengths = map[int]int{6: 14, 9: 255, 14: 40, 1001: 30, 1002: 80, 1004: 20, 2001: 20, 2002: 80, 2142: 20}

type dfqField struct {
	key  int
	text string
}

type dfqText struct {
	lines []byte
	// owners detects collisions between shortened texts. It maps each written value of maximum length to its original
	// text, which may be the same.
	owners map[dfqField]string
}

func (t *dfqText) field(key, index int, value string) {
	if value != "" {
		t.lines = fmt.Appendf(t.lines, "K%04d/%d %s\r\n", key, index, t.fit(key, value))
	}
}

// fit shortens text to the length limit of DFQ field key, giving for example "LONG-NA~3fa91c". The suffix is a hash of
// the full text, so it keeps similar texts distinct and is stable across exports. If two texts in one file still
// collide, the later one is rehashed.
func (t *dfqText) fit(key int, text string) string {
	limit, limited := dfqLengths[key]
	length := utf8.RuneCountInString(text)
	if !limited || length < limit {
		return text
	}
	short := text
	for hash := sha256.Sum256([]byte(text)); ; hash = sha256.Sum256(hash[:]) {
		field := dfqField{key, short}
		if length == limit && cmp.Or(t.owners[field], text) == text {
			t.owners[field] = text
			return short
		}
		suffix := fmt.Sprintf("~%x", hash[:3])
		short = string([]rune(text)[:limit-len(suffix)]) + suffix
		length = limit
	}
}

func decimal(x *float64) string {
	if x == nil {
		return ""
	}
	return strconv.FormatFloat(*x, 'f', -1, 64)
}
