// Bicubic sampling of a turned area. OpenCV's warpAffine is not vectorised for this filter. All arithmetic on pixels is
// in integers, so every CPU gives the same bytes. The loads bound its speed: AVX2 intrinsics and gathers were no faster.
#include <math.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#if defined(__x86_64__) && defined(__GNUC__) && !defined(__clang__)
#define BICUBIC_WIDE __attribute__((target_clones("avx512f", "avx2", "default")))
#else
#define BICUBIC_WIDE
#endif
#define BICUBIC_INLINE static inline __attribute__((always_inline))

// SPAN pixels of a row are sampled at a time. The source pixels of a strip that wide stay in the first-level cache.
enum { SPAN = 64 };

typedef struct {
	const uint8_t *pixels;
	int width, height;
	int32_t sharpen; // see cubic_weights
	uint8_t outside[12]; // four pixels of the colour beyond the image
} bicubic_source;

// bicubic_taps holds the 4 x 4 source pixels of each pixel of a span: by row, by word of that row, by pixel.
typedef uint32_t bicubic_taps[4][3][SPAN];

// cubic_weights is Keys' kernel with a = -0.75, as in OpenCV. t is in 1/256 px, and the weights sum to 1024.
// It subtracts sharpen/1024 of the second derivative, which is an unsharp mask that needs no further taps.
BICUBIC_INLINE void cubic_weights(int32_t t, int32_t sharpen, int32_t w[4]) {
	int32_t t2 = t * t, t3 = t2 * t;
	w[0] = (32768 - 3 * (t3 - 512 * t2 + 65536 * t)) >> 16;
	w[1] = 1024 + ((32768 + 5 * t3 - 2304 * t2) >> 16);
	w[3] = (32768 - 3 * (256 * t2 - t3)) >> 16;
	int32_t far = (sharpen * t) >> 8, near = sharpen - far;
	w[0] -= near;
	w[1] += 2 * near - far;
	w[3] -= far;
	w[2] = 1024 - w[0] - w[1] - w[3];
}

// gather_inside copies the taps of a span that needs no pixel beyond the image. x and y, in 1/65536 px, count from
// origin.
BICUBIC_INLINE void gather_inside(bicubic_taps taps, const uint8_t *origin, ptrdiff_t stride, int c, const int32_t *x,
		const int32_t *y, int n) {
	for (int i = 0; i < n; i++) {
		const uint8_t *p = origin + (y[i] >> 16) * stride + (x[i] >> 16) * c;
		for (int row = 0; row < 4; row++)
			for (int word = 0; word < c; word++) memcpy(&taps[row][word][i], p + row * stride + 4 * word, 4);
	}
}

// gather_at_border is gather_inside for any span, with the origin at left, top.
BICUBIC_INLINE void gather_at_border(bicubic_taps taps, const bicubic_source *s, int c, int64_t left, int64_t top,
		const int32_t *x, const int32_t *y, int n) {
	for (int i = 0; i < n; i++) {
		int64_t a = left + (x[i] >> 16), b = top + (y[i] >> 16);
		int is_inside = a >= 0 && b >= 0 && a + 4 <= s->width && b + 4 <= s->height;
		if (is_inside || a <= -4 || b <= -4 || a >= s->width || b >= s->height) {
			for (int row = 0; row < 4; row++) {
				const uint8_t *p = is_inside ? s->pixels + ((b + row) * s->width + a) * c : s->outside;
				for (int word = 0; word < c; word++) memcpy(&taps[row][word][i], p + 4 * word, 4);
			}
			continue;
		}
		for (int row = 0; row < 4; row++) {
			uint8_t bytes[12];
			int64_t v = b + row;
			for (int column = 0; column < 4; column++) {
				int64_t u = a + column;
				int inside = u >= 0 && v >= 0 && u < s->width && v < s->height;
				const uint8_t *p = inside ? s->pixels + (v * s->width + u) * c : s->outside;
				for (int k = 0; k < c; k++) bytes[column * c + k] = p[k];
			}
			for (int word = 0; word < c; word++) memcpy(&taps[row][word][i], bytes + 4 * word, 4);
		}
	}
}

// blend weighs the taps of a whole span. It assumes a little-endian CPU.
BICUBIC_INLINE void blend(int32_t out[3][SPAN], bicubic_taps taps, int c, const int32_t *x, const int32_t *y,
		int32_t sharpen) {
	for (int i = 0; i < SPAN; i++) {
		int32_t across[4], down[4];
		cubic_weights((x[i] >> 8) & 255, sharpen, across);
		cubic_weights((y[i] >> 8) & 255, sharpen, down);
#pragma GCC unroll 3
		for (int k = 0; k < c; k++) {
			int32_t sum = 1 << 19;
#pragma GCC unroll 4
			for (int row = 0; row < 4; row++) {
				int32_t line = 0;
#pragma GCC unroll 4
				for (int column = 0; column < 4; column++) {
					int at = column * c + k;
					line += across[column] * (int32_t)((taps[row][at / 4][i] >> (8 * (at % 4))) & 255);
				}
				sum += down[row] * line;
			}
			sum >>= 20;
			out[k][i] = sum < 0 ? 0 : sum > 255 ? 255 : sum;
		}
	}
}

BICUBIC_INLINE void sample_area(uint8_t *dst, int width, int height, int c, const bicubic_source *s, double x0,
		double y0, double cosine, double sine, double aspect) {
	double down_cosine = cosine * aspect, down_sine = sine * aspect;
	bicubic_taps taps = {{{0}}};
	int32_t x[SPAN], y[SPAN], out[3][SPAN];
	int32_t step_x = (int32_t)lround(cosine * 65536), step_y = (int32_t)lround(sine * 65536);
	ptrdiff_t stride = (ptrdiff_t)s->width * c;
	for (int from = 0; from < width; from += SPAN) {
		int n = width - from < SPAN ? width - from : SPAN;
		for (int row = 0; row < height; row++) {
			uint8_t *to = dst + ((size_t)row * width + from) * c;
			// Half a step of the weights rounds the position. The first tap is one pixel before it.
			double u = x0 + cosine * from - down_sine * row + 0.5 / 256 - 1;
			double v = y0 + sine * from + down_cosine * row + 0.5 / 256 - 1;
			int64_t left = (int64_t)u, top = (int64_t)v;
			int32_t first_x = (int32_t)((u - left) * 65536), first_y = (int32_t)((v - top) * 65536);
			for (int i = 0; i < SPAN; i++) {
				x[i] = first_x + i * step_x;
				y[i] = first_y + i * step_y;
			}
			int inside = 1, beyond = 15; // a bit for each side that both ends lie beyond
			for (int end = 0; end < 2; end++) {
				int64_t a = left + (x[end * (n - 1)] >> 16), b = top + (y[end * (n - 1)] >> 16);
				inside &= a >= 0 && b >= 0 && a + 4 <= s->width && b + 4 <= s->height;
				beyond &= (a <= -4) | (b <= -4) << 1 | (a >= s->width) << 2 | (b >= s->height) << 3;
			}
			if (beyond) {
				for (int i = 0; i < n * c; i++) to[i] = s->outside[i % c];
				continue;
			}
			if (inside)
				gather_inside(taps, s->pixels + top * stride + left * c, stride, c, x, y, n);
			else
				gather_at_border(taps, s, c, left, top, x, y, n);
			blend(out, taps, c, x, y, s->sharpen);
			for (int i = 0; i < n; i++)
				for (int k = 0; k < c; k++) to[i * c + k] = (uint8_t)out[k][i];
		}
	}
}

// assay_sample_bicubic fills dst, of width x height px with c = 1 or 3 bytes each, from an image of as many. The centre
// of its first pixel lies at x0, y0, counted from the centre of the image's first, and its rows run along cosine, sine.
// That vector is the step between two pixels of a row, and the step between two rows is `aspect` times as long.
BICUBIC_WIDE static void assay_sample_bicubic(uint8_t *dst, int width, int height, int c, const uint8_t *pixels,
		int source_width, int source_height, const uint8_t *outside, double x0, double y0, double cosine, double sine,
		double aspect, int sharpen) {
	bicubic_source s = {pixels, source_width, source_height, sharpen, {0}};
	for (int i = 0; i < 12; i++) s.outside[i] = outside[i % c];
	if (c == 1)
		sample_area(dst, width, height, 1, &s, x0, y0, cosine, sine, aspect);
	else
		sample_area(dst, width, height, 3, &s, x0, y0, cosine, sine, aspect);
}

// assay_bin_row averages blocks of n x n px, and writes the blocks from `first` to before `end` of one row of blocks.
// The row begins at the pixel row y, and block 0 at the first column of `pixels`. Only pixels inside the window left,
// top, right, bottom are read, and the window's border is repeated beyond it. sums and means are scratch space for all
// columns of the window and the blocks. All loops but the last run over adjacent values, so that they are vectorised.
BICUBIC_WIDE static void assay_bin_row(uint8_t *restrict dst, int first, int end, int y, int n, int c,
		const uint8_t *restrict pixels, size_t stride, int left, int top, int right, int bottom,
		uint16_t *restrict sums, uint16_t *restrict means) {
#define CLAMP(v, low, high) ((v) < (low) ? (low) : (v) > (high) ? (high) : (v))
	int from = first * n * c, to = end * n * c;
	int read_from = CLAMP(first * n, left, right - 1) * c, read_to = CLAMP(end * n, left + 1, right) * c;
	for (int i = read_from; i < read_to; i++) sums[i] = 0;
	for (int k = 0; k < n; k++) {
		const uint8_t *row = pixels + CLAMP(y + k, top, bottom - 1) * stride;
		for (int i = read_from; i < read_to; i++) sums[i] += row[i];
	}
#undef CLAMP
	for (int i = read_from - 1; i >= from; i--) sums[i] = sums[i + c];
	for (int i = read_to; i < to; i++) sums[i] = sums[i - c];
	to -= (n - 1) * c;
	for (int i = from; i < to; i++) means[i] = sums[i] + n * n / 2;
	for (int k = 1; k < n; k++)
		for (int i = from; i < to; i++) means[i] += sums[i + k * c];
	uint32_t reciprocal = (1 << 22) / (n * n) + 1; // Multiplying by it divides exactly for n up to 8.
	for (int k = 0; k < c; k++)
		for (int x = first; x < end; x++) dst[x * c + k] = (uint8_t)(means[x * n * c + k] * reciprocal >> 22);
}
