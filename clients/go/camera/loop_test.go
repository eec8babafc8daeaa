package camera

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestLoopRepeatsForever(t *testing.T) {
	var opened []*scriptedSource
	l, err := NewLoop(0, func() (Source, error) {
		opened = append(opened, &scriptedSource{names: []string{"a"}, frame: inspection.Frame{RunID: "r"}})
		return opened[len(opened)-1], nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if got := l.Len(); got != -1 {
		t.Errorf("Len is %d, want -1", got)
	}
	for i := 1; i <= 1000; i++ {
		acq, err := l.Next(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if want := fmt.Sprintf("r/round-%d", i); i > 1 && acq.Frame.RunID != want {
			t.Fatalf("run id is %q, want %q", acq.Frame.RunID, want)
		}
	}
	for range 2 {
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for i, s := range opened {
		if s.closed != 1 {
			t.Fatalf("round %d was closed %d times, want once", i+1, s.closed)
		}
	}
	if _, err := l.Next(t.Context()); !errors.Is(err, inspection.ErrClosed) {
		t.Errorf("Next after Close: %v, want ErrClosed", err)
	}
}

func TestLoopMarksItsRepeatsAsDeliberate(t *testing.T) {
	for rounds, want := range map[int][]bool{1: {false, false}, 2: {true, false, true, true}} {
		l, err := NewLoop(rounds, func() (Source, error) { return &scriptedSource{names: []string{"a", "b"}}, nil })
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range want {
			if acq, err := l.Next(t.Context()); err != nil || acq.Frame.DeliberateRepeat != want {
				t.Errorf("frame %d in %d rounds: got %v and %v, want %v",
					i+1, rounds, acq.Frame.DeliberateRepeat, err, want)
			}
		}
	}
}

func TestLoopEnds(t *testing.T) {
	l, err := NewLoop(0, func() (Source, error) { return &scriptedSource{}, nil })
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Next(t.Context()); !errors.Is(err, io.EOF) {
		t.Errorf("a loop for ever of nothing: %v, want io.EOF", err)
	}

	given := []string{"a"}
	l, err = NewLoop(0, func() (Source, error) {
		s := &scriptedSource{names: given}
		given = nil // Make the next pass empty, as if the image folder had been emptied.
		return s, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	acqs, _ := drain(t, l)
	wantNames(t, acqs, "a")

	broken := errors.New("broken")
	rounds := 0
	l, err = NewLoop(2, func() (Source, error) {
		if rounds++; rounds == 2 {
			return nil, broken
		}
		return &scriptedSource{names: []string{"a"}}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Next(t.Context()); err != nil {
		t.Fatal(err)
	}
	_, err = l.Next(t.Context())
	wantError(t, err, broken, "open round 2")

	_, err = NewLoop(-1, nil)
	wantError(t, err, inspection.ErrInvalid, "rounds")
}

func TestLoopRefusesARunIDThatGrowsTooLong(t *testing.T) {
	var opened []*scriptedSource
	l, err := NewLoop(2, func() (Source, error) {
		opened = append(
			opened,
			&scriptedSource{
				names: []string{"a"},
				frame: inspection.Frame{RunID: strings.Repeat("r", inspection.MaxName)},
			},
		)
		return opened[len(opened)-1], nil
	})
	if err != nil {
		t.Fatal(err)
	}
	acqs, bad := drain(t, l)
	wantNames(t, acqs, "a")
	if len(bad) != 1 {
		t.Fatalf("bad acquisitions %v, want one", bad)
	}
	wantError(t, bad[0], inspection.ErrInvalid, "run_id", "shorter")
	if opened[1].freed != 1 {
		t.Errorf("the refused image was freed %d times, want once", opened[1].freed)
	}
}
