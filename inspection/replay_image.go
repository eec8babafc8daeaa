package inspection

import "cmp"

// StatedIdentity returns the serial and the lot that a code tool must be given to judge the frame as it did on the
// line. The record has others where they were read from the image, or bound later.
func (r *Result) StatedIdentity() Identity {
	stated := r.Frame.Identity()
	for _, j := range r.Judgements {
		if j.Role != RolePrimary && j.Role != RoleLate {
			continue
		}
		for _, c := range j.Codes {
			if c.Fault == "" {
				stated.Serial = cmp.Or(c.Serial, stated.Serial)
				stated.Lot = cmp.Or(c.Lot, stated.Lot)
			}
		}
		for _, c := range j.Codes {
			// A code that agrees with the record did not match because the frame came without that value.
			if c.Fault != ClassCodeMismatch || c.contradicts(CodeReading{Serial: stated.Serial, Lot: stated.Lot}) {
				continue
			}
			if c.Serial != "" {
				stated.Serial = ""
			}
			if c.Lot != "" {
				stated.Lot = ""
			}
		}
	}
	return stated
}
