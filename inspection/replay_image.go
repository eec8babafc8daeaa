package inspection

import "cmp"

// StatedIdentity returns the serial and lot that were expected when the frame was first judged. A replay must compare
// barcodes with these values to get the same verdict. They can differ from r.Frame.Identity, which may have been filled
// in later.
func (r *Result) StatedIdentity() Identity {
	stated := r.Frame.Identity()
	for _, j := range r.Judgements {
		if j.Kind != JudgementPrimary && j.Kind != JudgementLate {
			continue
		}
		for _, c := range j.Codes {
			if c.Fault == "" {
				stated.Serial = cmp.Or(c.Serial, stated.Serial)
				stated.Lot = cmp.Or(c.Lot, stated.Lot)
			}
		}
		for _, c := range j.Codes {
			// If a barcode was reported as a mismatch but agrees with the stored serial and lot, those values were
			// filled in after the inspection. Clear them to reproduce the original mismatch.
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
