package code

import (
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

const wholeLabel = "box: [0, 0, 480, 160]"

// label returns a frame with one code, which was captured on 10 March 2026.
func label(t *testing.T, m codetest.Mark) tooltest.Frame {
	m.X, m.Y, m.ModulePx, m.Degrees = 240, 80, 3, 7
	size := inspection.Size{Width: 480, Height: 160}
	return tooltest.Frame{
		Pixels: inspection.Pixels{Size: size, Channels: 1, Bytes: codetest.Draw(t, 480, 160, m).Pix},
		Time:   time.Date(2026, time.March, 10, 14, 0, 0, 0, time.UTC),
	}
}

func TestProposalFailsAnotherArticle(t *testing.T) {
	testenv.Need(t, Load())
	for format, texts := range map[string][2]string{
		"ean13":  {"4006381333931", "4006381333948"},
		"ean8":   {"96385074", "96385081"},
		"upca":   {"036000291452", "036000291469"},
		"itf":    {"15400141288763", "15400141288770"},
		"code39": {"A/B200", "A/B800"},
		"qr":     {"TYPE 200 (1.5 V)", "TYPE 200 (115 V)"},
	} {
		t.Run(format, func(t *testing.T) {
			good := label(t, codetest.Mark{Format: format, Text: texts[0]})
			tool, err := good.Propose(t, wholeLabel, "code: {format: datamatrix}")
			if err != nil || !strings.Contains(tool, format) {
				t.Fatalf("got %s, %v", tool, err)
			}
			if r := good.Judge(t, wholeLabel, tool); r.Verdict != inspection.Pass || r.Codes[0].Text != texts[0] {
				t.Errorf("got %v with %+v, want PASS with %s", r.Verdict, r.Codes, texts[0])
			}
			other := label(t, codetest.Mark{Format: format, Text: texts[1]})
			other.Judge(t, wholeLabel, tool).Want(t, inspection.Fail, "pattern")
		})
	}
}

func TestFreedGS1CodeKeepsItsArticleAndDates(t *testing.T) {
	testenv.Need(t, Load())
	for _, text := range []string{
		"\x1d0104012345678901" + "11260310" + "17280310" + "10A7\x1d" + "21555",
		"(01)04012345678901(11)260310(17)280310(10)A7(21)555",
		"https://a.io/01/04012345678901/10/A7/21/555?11=260310&17=280310",
	} {
		with := func(changes ...string) tooltest.Frame {
			return label(t, codetest.Mark{Text: strings.NewReplacer(changes...).Replace(text)})
		}
		good := with()
		good.Interview = &inspection.Interview{Answers: map[string]string{"3:555": "serial", "1:555": "serial"}}
		tool, err := good.Propose(t, wholeLabel, "code: {format: datamatrix}")
		if err != nil || len(good.Interview.Questions) != 4 {
			t.Fatalf("got %v and %+v, want a question for each field but the article", err, good.Interview.Questions)
		}
		with("555", "556").Judge(t, wholeLabel, tool).Want(t, inspection.Pass, "")
		with("A7", "A8").Judge(t, wholeLabel, tool).Want(t, inspection.Fail, "pattern")
		with("678901", "678918").Judge(t, wholeLabel, tool).Want(t, inspection.Fail, "pattern")
		with("280310", "380310").Judge(t, wholeLabel, tool).Want(t, inspection.Fail, "has the date")
		nextDay := with("0310", "0311")
		nextDay.Time = nextDay.Time.AddDate(0, 0, 1)
		nextDay.Judge(t, wholeLabel, tool).Want(t, inspection.Pass, "")
	}
}

func TestExpiryOfAGS1Code(t *testing.T) {
	testenv.Need(t, Load())
	const tool = "code: {format: datamatrix, date_format: YYMM00, offset_months: 24}"
	with := func(field string) tooltest.Frame {
		return label(t, codetest.Mark{Text: "\x1d0104012345678901" + field})
	}
	with("17280400").Judge(t, wholeLabel, tool).Want(t, inspection.Fail, `expected "280300"`)
	with("10280300").Judge(t, wholeLabel, tool).Want(t, inspection.Fail, "no valid date")
	good := with("17280300")
	good.Judge(t, wholeLabel, tool).Want(t, inspection.Pass, "")
	good.Time = time.Time{}
	good.Judge(t, wholeLabel, tool).Want(t, inspection.Undetermined, "in doubt")
}

func TestSerialNeedsItsCheckCharacterAndLength(t *testing.T) {
	testenv.Need(t, Load())
	for mark, want := range map[codetest.Mark]string{
		{Format: "code39", Text: "PC-4711", CheckCharacter: true}: "PC-4711",
		{Format: "code39", Text: "PC-471", CheckCharacter: true}:  "",
		{Format: "code39", Text: "PC-47120"}:                      "",
		{Format: "itf", Text: "96385074"}:                         "9638507",
		{Format: "itf", Text: "96385174"}:                         "",
		{Format: "itf", Text: "0096385074"}:                       "",
	} {
		tool := "sets: serial, code: {check_character: true, length: 7, format: " + mark.Format + "}"
		got := label(t, mark).Judge(t, wholeLabel, tool).Codes[0]
		if got.Serial != want || (got.Fault == inspection.ClassCodeWrong) != (want == "") {
			t.Errorf("%s: got %+v, want the serial %q", mark.Text, got, want)
		}
	}
}
