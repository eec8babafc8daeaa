//go:build gocv_specific_modules

package imaging

/*
#cgo CFLAGS: -O3
#include <stddef.h>
#include <stdint.h>
#include "pixels.h"

// Function multiversioning: the loader picks the best vector unit at startup. All versions give the same integers.
#if defined(__x86_64__) && defined(__GNUC__) && !defined(__clang__)
#define WIDE __attribute__((target_clones("avx512f", "avx2", "default")))
#else
#define WIDE
#endif

#define STRIP 64 // values of a row that are summed at a time, in registers

// sum_strip writes the weighted sum of k rows for m values.
static inline __attribute__((always_inline)) void sum_strip(int16_t *out, const uint8_t *src, size_t line, const int16_t *w, int k, int shift, size_t m) {
	int32_t sum[STRIP];
	for (size_t i = 0; i < m; i++) sum[i] = 1 << (shift - 1);
	for (int j = 0; j < k; j++) {
		const uint8_t *s = src + j * line;
		int32_t v = w[j];
		for (size_t i = 0; i < m; i++) sum[i] += v * s[i];
	}
	for (size_t i = 0; i < m; i++) out[i] = (int16_t)(sum[i] >> shift);
}

#ifdef ASSAY_AVX2
#define RUN 4096 // values of a row whose sums stay in the first cache

// sum_many_rows is sum_rows for multiples of 16 values, and returns how many it wrote. It reads along four rows at a
// time: the prefetcher cannot follow a strip down many rows.
ASSAY_AVX2 static size_t sum_many_rows(int16_t *out, const uint8_t *src, size_t n, const int16_t *w, int k, int shift) {
#define ROW(r) _mm256_cvtepu8_epi16(_mm_loadu_si128((const __m128i *)(row[r] + 16 * i)))
	size_t end = n / 16 * 16;
	for (size_t x = 0; x < end; x += RUN) {
		size_t m = (end - x < RUN ? end - x : RUN) / 16;
		__m256i sum[RUN / 16][2];
		for (size_t i = 0; i < m; i++) sum[i][0] = sum[i][1] = _mm256_set1_epi32(1 << (shift - 1));
		for (int j = 0; j < k; j += 4) {
			const uint8_t *row[4];
			__m256i v[4];
			for (int r = 0; r < 4; r++) { // beyond the last row: the first, with a weight of 0
				row[r] = src + (j + r < k ? j + r : 0) * n + x;
				v[r] = _mm256_set1_epi16(j + r < k ? w[j + r] : 0);
			}
			__m256i ab = _mm256_unpacklo_epi16(v[0], v[1]), cd = _mm256_unpacklo_epi16(v[2], v[3]);
			for (size_t i = 0; i < m; i++) {
				__m256i a = ROW(0), b = ROW(1), c = ROW(2), d = ROW(3);
				sum[i][0] = _mm256_add_epi32(sum[i][0], _mm256_add_epi32(
					_mm256_madd_epi16(_mm256_unpacklo_epi16(a, b), ab), _mm256_madd_epi16(_mm256_unpacklo_epi16(c, d), cd)));
				sum[i][1] = _mm256_add_epi32(sum[i][1], _mm256_add_epi32(
					_mm256_madd_epi16(_mm256_unpackhi_epi16(a, b), ab), _mm256_madd_epi16(_mm256_unpackhi_epi16(c, d), cd)));
			}
		}
		for (size_t i = 0; i < m; i++)
			_mm256_storeu_si256((__m256i *)(out + x + 16 * i),
				_mm256_packs_epi32(_mm256_srai_epi32(sum[i][0], shift), _mm256_srai_epi32(sum[i][1], shift)));
	}
	return end;
#undef ROW
}
#endif

// sum_rows writes the weighted sum of k rows of n values, in 1/128 of a grey value.
WIDE static void sum_rows(int16_t *restrict out, const uint8_t *restrict src, size_t n, const int16_t *restrict w, int k, int shift) {
	size_t x = 0;
#ifdef ASSAY_AVX2
	if (k >= 4 && have_avx2()) x = sum_many_rows(out, src, n, w, k, shift);
#endif
	for (; x + STRIP <= n; x += STRIP) sum_strip(out + x, src + x, n, w, k, shift, STRIP);
	if (x < n) sum_strip(out + x, src + x, n, w, k, shift, n - x);
}

// split writes pixels of three values into planes that lie `plane` values apart.
WIDE static void split(int16_t *restrict out, const int16_t *restrict in, size_t n, size_t plane) {
	for (size_t i = 0; i < n; i++) out[i] = in[3 * i];
	for (size_t i = 0; i < n; i++) out[plane + i] = in[3 * i + 1];
	for (size_t i = 0; i < n; i++) out[2 * plane + i] = in[3 * i + 2];
}

// sum_columns writes every c-th byte of a row: the weighted sums of k neighbours in a plane, k being a multiple of 8.
WIDE static void sum_columns(uint8_t *restrict dst, int c, const int16_t *restrict plane,
	const int32_t *restrict first, const int16_t *restrict w, int k, int n, int shift) {
	for (int x = 0; x < n; x++, w += k) {
		const int16_t *p = plane + first[x];
		int32_t sum = 1 << (shift - 1);
		for (int j = 0; j < k; j += 8)
			for (int i = 0; i < 8; i++) sum += (int32_t)p[j + i] * w[j + i];
		dst[(size_t)x * c] = (uint8_t)(sum >> shift);
	}
}

struct axis { int from, to, k, bits; };

// separable_u8 resizes an image of c values a pixel: rows first, which vectors like, then columns. row has room for
// c * from values and planes for c * (from + k): what lies beyond a plane's end is read, with a weight of 0.
static void separable_u8(uint8_t *dst, const uint8_t *src, int c, struct axis x, const int32_t *x_first, const int16_t *x_w,
	struct axis y, const int32_t *y_first, const int16_t *y_w, int16_t *row, int16_t *planes) {
	size_t n = (size_t)x.from * c, plane = (size_t)x.from + x.k;
	for (int i = 0; i < y.to; i++, y_w += y.k, dst += (size_t)x.to * c) {
		int k = y.k; // zeros at the end may stand for rows beyond the image
		while (k > 1 && y_w[k - 1] == 0) k--;
		const uint8_t *from = src + y_first[i] * n;
		sum_rows(c == 1 ? planes : row, from, n, y_w, k, y.bits - 7);
		if (c == 3) split(planes, row, x.from, plane);
		for (int j = 0; j < c; j++) sum_columns(dst + j, c, planes + j * plane, x_first, x_w, x.k, x.to, x.bits + 7);
	}
}

// quarter_grey writes the rounded mean of each block of 4 x 4 grey values. The sizes are those of dst.
WIDE static void quarter_grey(uint8_t *restrict dst, const uint8_t *restrict src, size_t width, size_t height) {
	for (size_t y = 0; y < height; y++, dst += width, src += 16 * width)
		for (size_t x = 0; x < width; x++) {
			uint32_t sum = 0; // Each half adds up every second value, so that the loop reads whole words.
			for (size_t row = 0; row < 4; row++) {
				uint32_t word;
				__builtin_memcpy(&word, src + 4 * (row * width + x), 4);
				sum += (word & 0xFF00FF) + (word >> 8 & 0xFF00FF);
			}
			dst[x] = (uint8_t)(((sum & 0xFFFF) + (sum >> 16) + 8) >> 4);
		}
}
*/
import "C"

import (
	"math"
	"unsafe"
)

// separableFilter resizes images in fixed-point arithmetic, one axis at a time. It exists because OpenCV has no
// Antialias filter, and is much slower at shrinking with the Area filter. Weights and scratch memory are reused between
// images.
type separableFilter struct {
	cache       map[filterAxis]*filterWeights
	row, planes []int16
}

// filterAxis describes the resizing of one axis. The lengths are in pixels.
type filterAxis struct {
	filter   Filter
	from, to int
}

// filterWeights contains the fixed-point weights for resizing one axis. Output pixel i is a weighted sum of `taps`
// input pixels, starting at first[i]. The weights of each output pixel add up to 1 << bits. Positions outside the image
// have weight 0.
type filterWeights struct {
	first []int32
	w     []int16
	taps  int // taps is the number of weights for each output pixel, rounded up to a multiple of 8.
	bits  int
}

// maxCachedWeights is the maximum number of entries in separableFilter.cache. It can be small, because cameras send
// only a few different image sizes.
const maxCachedWeights = 16

func (t *separableFilter) weights(key filterAxis) *filterWeights {
	w := t.cache[key]
	if w != nil {
		return w
	}
	if t.cache == nil || len(t.cache) >= maxCachedWeights {
		t.cache = map[filterAxis]*filterWeights{}
	}
	if key.filter == Area {
		w = areaWeights(key.from, key.to)
	} else {
		w = triangleWeights(key.from, key.to)
	}
	t.cache[key] = w
	return w
}

// newFilterWeights allocates zeroed weights for resizing one axis to the length `to`. The argument `shrink` is the
// factor by which the axis shrinks. The caller must keep each weight at or below 1/shrink, or the fixed-point values
// could overflow.
func newFilterWeights(to, taps int, shrink float64) *filterWeights {
	out := &filterWeights{
		first: make([]int32, to),
		taps:  (taps + 7) / 8 * 8,
		bits:  14,
	}
	// Use as many fractional bits as possible, up to 16, while each weight still fits in an int16.
	for out.bits < 16 && shrink >= float64(int(2)<<(out.bits-14)) {
		out.bits++
	}
	out.w = make([]int16, to*out.taps)
	return out
}

// set stores the weights for output pixel i in fixed point, so that results are identical on every processor.
//
// Rounding each weight separately could change their sum, and with it the brightness. set therefore rounds the running
// total.
func (f *filterWeights) set(i, first int, weights []float64) {
	sum := 0.0
	for _, w := range weights {
		sum += w
	}
	full := float64(int(1) << f.bits)
	done := 0
	cumulative := 0.0
	for j, w := range weights {
		cumulative += w
		upto := int(math.Round(cumulative / sum * full))
		f.w[i*f.taps+j] = int16(upto - done)
		done = upto
	}
	f.first[i] = int32(first)
}

// triangleWeights makes the weights as Pillow's BILINEAR does (precompute_coeffs in its Resample.c).
func triangleWeights(from, to int) *filterWeights {
	scale := float64(from) / float64(to)
	width := max(scale, 1) // width is the radius of the filter, in input pixels.
	out := newFilterWeights(to, int(math.Ceil(width))*2+1, width)
	weights := make([]float64, out.taps)
	for i := range to {
		centre := (float64(i) + 0.5) * scale
		first := max(int(centre-width+0.5), 0)
		end := min(int(centre+width+0.5), from)
		for j := range end - first {
			weights[j] = max(1-math.Abs((float64(first+j)-centre+0.5)/width), 0)
		}
		out.set(i, first, weights[:end-first])
	}
	return out
}

// areaWeights weights each input pixel by its overlap with the output pixel. It requires from >= to.
func areaWeights(from, to int) *filterWeights {
	out := newFilterWeights(to, (from+to-1)/to+1, float64(from)/float64(to))
	weights := make([]float64, out.taps)
	for i := range to {
		start := i * from // positions are multiplied by the output length to keep them integers
		stop := start + from
		first := start / to
		end := (stop + to - 1) / to
		for j := first; j < end; j++ {
			weights[j-first] = float64(min(stop, (j+1)*to) - max(start, j*to))
		}
		out.set(i, first, weights[:end-first])
	}
	return out
}

// resize writes src into dst at width x height px.
func (t *separableFilter) resize(dst, src *Image, width, height int, f Filter) error {
	if err := dst.allocate(width, height, src.c); err != nil {
		return err
	}
	dst.rgb = src.rgb
	// The sharpness of every large grey frame is measured at this size. The weights would give the same bytes.
	if f == Area && src.c == 1 && src.w == 4*width && src.h == 4*height {
		C.quarter_grey(cBytes(dst.buf), cBytes(src.buf), C.size_t(width), C.size_t(height))
		return nil
	}
	x := t.weights(filterAxis{f, src.w, width})
	y := t.weights(filterAxis{f, src.h, height})
	if n := src.w * src.c; len(t.row) < n {
		t.row = make([]int16, n)
	}
	n := (src.w + x.taps) * src.c
	if len(t.planes) < n {
		t.planes = make([]int16, n)
	}
	C.separable_u8(cBytes(dst.buf), cBytes(src.buf), C.int(src.c),
		C.struct_axis{C.int(src.w), C.int(width), C.int(x.taps), C.int(x.bits)}, cInts(x.first), cShorts(x.w),
		C.struct_axis{C.int(src.h), C.int(height), C.int(y.taps), C.int(y.bits)}, cInts(y.first), cShorts(y.w),
		cShorts(t.row), cShorts(t.planes))
	return nil
}

func cInts(v []int32) *C.int32_t {
	return (*C.int32_t)(unsafe.Pointer(unsafe.SliceData(v)))
}

func cShorts(v []int16) *C.int16_t {
	return (*C.int16_t)(unsafe.Pointer(unsafe.SliceData(v)))
}
