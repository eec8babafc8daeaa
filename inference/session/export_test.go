package session

import "github.com/assay-vision/assay/inference/backend"

// FillNoise fills a batch as the probe for batches does.
func FillNoise(b backend.Batch) { b.(*tensors).fillNoise() }

// Pool returns the number of leases, and of pooled batches of a size.
func (s *Session) Pool(size int) (leased, free int) { return s.leased, len(s.free[size]) }

// Weights returns the part of Memory().Own that does not belong to tensors.
func (s *Session) Weights() int64 { return s.network.Memory().Own }

// HangInWarmUp returns a warm-up batch whose run has begun, and on which Open has given up.
func (s *Session) HangInWarmUp() (*warmUpBatch, error) {
	w, err := s.newWarmUpBatch(1, nil)
	if err == nil {
		w.begin()
		w.close()
	}
	return w, err
}

// End ends the hung run, and returns how many buffers are left.
func (w *warmUpBatch) End() int {
	w.end()
	return len(w.memory)
}
