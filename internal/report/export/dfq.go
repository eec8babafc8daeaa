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

// maxDFQValues bounds the memory. The file begins with a count, and has the oldest value first, so it cannot be streamed.
const maxDFQValues = 200_000

// dfqSource is what Q-DAS calls a part: its characteristics are measured together, and keep their limits.
type dfqSource struct {
	recipe inspection.RecipeRef
	camera inspection.CameraName
	view   string
}

type dfqPart struct {
	dfqSource
	characteristics []dfqCharacteristic
	rows            []dfqRow // the newest first
}

type dfqCharacteristic struct {
	inspection.Value
	region   string
	decimals int
}

type dfqRow struct {
	taken       time.Time
	serial, lot string
	numbers     map[int]float64 // by the index of the characteristic
}

// writeDFQ writes the numbers of products in the Q-DAS ASCII transfer format, and counts them.
func (e *Exporter) writeDFQ(ctx context.Context, q inspection.Query, w io.Writer) (values int64, _ error) {
	var parts []*dfqPart
	buffered := 0
	q.Products = true // the format cannot mark a master part, which would spoil the capability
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
		// Each part's values follow its description, because aqdefreader 1.3.0 gives a value to the part that was
		// described last. See findings/dfq-values-go-to-last-part.sh.
		p.describe(&text, i+1, count+1)
		p.list(&text, count+1)
		count += len(p.characteristics)
	}
	mark := "" // without it, a reader assumes the system's code page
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
	row := dfqRow{cmp.Or(r.Frame.LocalTime, r.Received).UTC(), r.Frame.Serial, r.Frame.Lot, map[int]float64{}}
	for _, g := range r.MeasuredRegions() {
		for _, v := range g.Values {
			if v.Number == nil {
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

// describe writes the part with its number, and its characteristics from the number first on.
func (p *dfqPart) describe(t *dfqText, number, first int) {
	t.field(1001, number, p.recipe.Name)
	t.field(1002, number, strings.TrimSpace(p.camera.String()+" "+p.view))
	t.field(1004, number, strconv.Itoa(p.recipe.Revision))
	for i, c := range p.characteristics {
		t.field(2001, first+i, c.region+"."+c.Name)
		t.field(2002, first+i, c.region+" "+c.Name)
		t.field(2022, first+i, strconv.Itoa(c.decimals))
		if c.Min != nil && c.Max != nil {
			t.field(2101, first+i, decimal(inspection.Rounded((*c.Min+*c.Max)/2, 9)))
		}
		t.field(2110, first+i, decimal(c.Min))
		t.field(2111, first+i, decimal(c.Max))
		t.field(2142, first+i, c.Unit)
	}
}

func (p *dfqPart) list(t *dfqText, first int) {
	for _, row := range slices.Backward(p.rows) {
		for i := range p.characteristics {
			number, measured := row.numbers[i]
			attribute := "255" // an empty field, which keeps the characteristics of one part in step
			if measured {
				attribute = "0"
			}
			t.field(1, first+i, decimal(&number))
			t.field(2, first+i, attribute)
			t.field(4, first+i, row.taken.Format("02.01.2006/15:04:05"))
			t.field(6, first+i, row.lot)
			if t.fit(6, row.lot) != row.lot || t.fit(14, row.serial) != row.serial {
				t.field(9, first+i, fmt.Sprintf("lot %s, serial %s", cmp.Or(row.lot, "-"), cmp.Or(row.serial, "-")))
			}
			t.field(14, first+i, row.serial)
		}
	}
}

// dfqLengths has the greatest length of each text field in characters, by its key. They are those of the Q-DAS
// database, as the library aqdef-tools lists them.
var dfqLengths = map[int]int{6: 14, 9: 255, 14: 40, 1001: 30, 1002: 80, 1004: 20, 2001: 20, 2002: 80, 2142: 20}

type dfqField struct {
	key  int
	text string
}

type dfqText struct {
	lines  []byte
	owners map[dfqField]string // the whole text for which each field of full length stands
}

func (t *dfqText) field(key, index int, value string) {
	if value != "" {
		t.lines = fmt.Appendf(t.lines, "K%04d/%d %s\r\n", key, index, t.fit(key, value))
	}
}

// fit shortens a text that is too long for its field to its beginning, a tilde and six digits of its hash. Texts with
// the same beginning thus stay distinct, and a text has the same short form in tomorrow's file. If two hashes collide
// within a file, the later text is hashed again.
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
