package inspection

import "testing"

func TestDetailNamesDefectsInThePlantsWords(t *testing.T) {
	r := boardRecipe()
	r.Classes["dark_blue"] = ClassRule{ReviewAt: 0.3, RejectAt: 0.6}
	r.Classes["c7"] = ClassRule{ReviewAt: 0.3, RejectAt: 0.6, Labels: map[string]string{"de": "Riss", "en": "Crack"}}
	for want, found := range map[string][]Candidate{
		"1 defect found: dark blue (score 0.955)":                         {at("dark_blue", 0.955)},
		"1 defect found: Crack (score 0.400), which a person must review": {at("c7", 0.4)},
		"2 defects found, the worst is Crack (score 0.900)":               {at("scratch", 0.5), at("c7", 0.9)},
	} {
		if got := r.Judge(observationOf(found...)).Detail; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
