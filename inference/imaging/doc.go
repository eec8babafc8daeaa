// Package imaging preprocesses frames: strict decoding, image statistics, template alignment, resizing and
// normalization into a tensor slot. It is the only package that uses OpenCV, libjpeg-turbo and libpng. Those files
// need the build tag gocv_specific_modules; without it NewWorker fails.
//
// It knows nothing of models, recipes or queues. No pixel of one frame reaches the next: every buffer is fully written
// before it is read.
package imaging
