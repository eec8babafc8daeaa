package inspection

import "testing"

func TestLightingIsNotedAndChangesNoVerdict(t *testing.T) {
	for _, o := range []Observation{observationOf(), observationOf(at("short", 0.9, 10, 10, 30, 30))} {
		plain := boardRecipe().Judge(o)
		o.Lighting = "darker"
		got := boardRecipe().Judge(o)
		if got.Verdict != plain.Verdict || got.Source != plain.Source || got.Reason != plain.Reason {
			t.Errorf("got %+v, want as %+v", got, plain)
		}
		if got.LightingNote != "lighting differs: darker" || plain.LightingNote != "" {
			t.Errorf("got %q and %q, want a note in the first alone", got.LightingNote, plain.LightingNote)
		}
		for _, r := range []Ruling{got, plain} {
			if stored := StoredLightingNote(r.Detail); stored != r.LightingNote {
				t.Errorf("the detail %q gives the note %q, want %q", r.Detail, stored, r.LightingNote)
			}
		}
	}
}
