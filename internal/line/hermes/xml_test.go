package hermes

import (
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

func parse(t testing.TB, element string) Message {
	t.Helper()
	m, err := Parse([]byte("<Hermes>" + element + "</Hermes>"))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func padded(size int) string {
	const head, tail = `<Hermes><Big X="`, `"/></Hermes>`
	return head + strings.Repeat("x", size-len(head+tail)) + tail
}

func TestReaderSplitsAnyPackets(t *testing.T) {
	stream := "\ufeff" + `<?xml version="1.0" encoding="utf-16"?><Hermes><A X="板"/></Hermes>` + "\r\n\x00" +
		`<?xml version="1.0" encoding="utf-16"?><Hermes> <B/> </Hermes ><Hermes><C/></Hermes><Hermes><cut`
	for _, r := range []io.Reader{strings.NewReader(stream), iotest.OneByteReader(strings.NewReader(stream))} {
		messages := NewReader(r)
		for _, want := range []string{`<A X="板"/>`, "<B/>", "<C/>"} {
			if m, err := messages.Read(); err != nil || m.String() != want {
				t.Fatalf("got %v, %v, want %s", m, err, want)
			}
		}
		if _, err := messages.Read(); !errors.Is(err, io.EOF) {
			t.Errorf("got %v, want EOF", err)
		}
	}
}

func TestReaderLimitsEachMessage(t *testing.T) {
	r := NewReader(strings.NewReader(padded(MaxMessage) + "\n" + padded(MaxMessage) + padded(MaxMessage+1)))
	for i, want := range []error{nil, nil, ErrProtocol} {
		if _, err := r.Read(); !errors.Is(err, want) {
			t.Errorf("message %d: got %v, want %v", i, err, want)
		}
	}
}

func TestParseRefusesAmbiguity(t *testing.T) {
	for _, inner := range []string{
		``, `<CheckAlive/><BoardAvailable/>`, `<BoardAvailable FailedBoard="2" FailedBoard="1"/>`, `<A></B>`,
		strings.Repeat("<A>", 40) + strings.Repeat("</A>", 40),
	} {
		if _, err := Parse([]byte("<Hermes>" + inner + "</Hermes>")); !errors.Is(err, ErrProtocol) {
			t.Errorf("%s: got %v, want a protocol error", inner, err)
		}
	}
}

const unusualMessage = `<Hermes xmlns:v="urn:v" Timestamp="0001-01-01T00:00:00.000"><BoardAvailable TopBarcode="01&#29;21" Length="160.50" ` +
	"v:Note=\"T\xfcr &lt;&amp;&quot;\"" + `><v:Oven Peak="245">lead free</v:Oven></BoardAvailable></Hermes>`

func TestUnknownContentSurvivesTheWireAndTheStateFile(t *testing.T) {
	m, err := Parse([]byte(unusualMessage))
	if err != nil {
		t.Fatal(err)
	}
	var back Message
	text, _ := json.Marshal(m)
	if err := json.Unmarshal(text, &back); err != nil || string(back.Encode(time.Time{})) != unusualMessage {
		t.Errorf("got %s, %v\nwant %s", back.Encode(time.Time{}), err, unusualMessage)
	}
	if got := m.WithLength("Width", 99.5).Get("Width"); got != "99.500" {
		t.Errorf("got a width of %s, want three decimals", got)
	}
}

func FuzzReader(f *testing.F) {
	f.Add(unusualMessage)
	f.Add(
		`<Hermes><BoardAvailable FailedBoard="1"><SubBoards><SB Pos="1" St="1"/></SubBoards></BoardAvailable></Hermes>`,
	)
	f.Fuzz(func(t *testing.T, stream string) {
		m, err := NewReader(strings.NewReader(stream)).Read()
		if err != nil {
			return
		}
		offer := Rules{}.Offer(m, Decision{Quality: Failed})
		if back, err := Parse(offer.Encode(time.Time{})); err != nil || !back.Equal(offer) || back.Quality() != Failed {
			t.Errorf("%q is read back as %q, %v", offer, back, err)
		}
	})
}
