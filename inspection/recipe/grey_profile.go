package recipe

import (
	"fmt"
	"strconv"

	"github.com/assay-vision/assay/inspection"
)

// profileLimit reads the keys grey_profile and max_profile_change of the section `image`. It returns nil without them.
func (d *recipeParser) profileLimit(o object) *inspection.ProfileLimit {
	const profileKey, changeKey = "grey_profile", "max_profile_change"
	if !o.has(profileKey) && !o.has(changeKey) {
		return nil
	}
	const remedy = "keep both grey_profile and max_profile_change as the node has written them, or remove both"
	const defaultChange = 10
	l := &inspection.ProfileLimit{MaxChange: o.number(changeKey, 0, inspection.MaxProfileChange, defaultChange)}
	levels := o.list(profileKey)
	switch {
	case !o.has(profileKey):
		d.fail(o.at(changeKey), o.name(changeKey), remedy, "there is no %s", profileKey)
	case len(levels) != len(l.Profile):
		d.fail(o.at(profileKey), o.name(profileKey), remedy, "want %d numbers, got %d", len(l.Profile), len(levels))
	default:
		for i, n := range levels {
			l.Profile[i], _ = d.value(n, fmt.Sprintf("%s[%d]", o.name(profileKey), i), 0, float64(100*len(levels)))
		}
	}
	return l
}

// SetProfileLimit returns a recipe's YAML with the given limit. It adds the section `image` if the recipe lacks it.
func SetProfileLimit(text []byte, l *inspection.ProfileLimit) ([]byte, error) {
	text, err := setWithSections(text, []string{"image", "grey_profile"}, l.List())
	if err != nil {
		return nil, err
	}
	return setScalars(text, []string{"image", "max_profile_change"}, strconv.FormatFloat(l.MaxChange, 'f', -1, 64))
}
