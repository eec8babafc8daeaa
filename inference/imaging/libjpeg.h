// A strict decoder on libjpeg-turbo's own interface. TurboJPEG's knows a fixed list of chroma samplings and refuses the rest,
// and cannot tell its warnings apart.

#include <setjmp.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <jpeglib.h>
#include <jerror.h>

#include "huffman.h"

// As padding: no warning stops the decoder.
#define ASSAY_TOLERATE_DAMAGE INT32_MIN

typedef struct {
  struct jpeg_error_mgr base; // first: libjpeg hands this address back
  jmp_buf stop;
  int scans;    // how many there may be
  long padding; // bytes that may lie between the data and a marker
  long skipped; // those that did
  char *message;
} assay_errors;

static void assay_fail(j_common_ptr c) {
  assay_errors *e = (assay_errors *)c->err;
  c->err->format_message(c, e->message);
  longjmp(e->stop, 1);
}

// A warning means that data are missing or damaged, and libjpeg would go on with a guess.
static void assay_warned(j_common_ptr c, int level) {
  assay_errors *e = (assay_errors *)c->err;
  if (level >= 0 || e->padding == ASSAY_TOLERATE_DAMAGE) return;
  if (c->err->msg_code != JWRN_EXTRANEOUS_DATA || (e->skipped += c->err->msg_parm.i[0]) > e->padding) assay_fail(c);
}

// Each scan costs a pass over the whole image.
static void assay_pass(j_common_ptr c) {
  assay_errors *e = (assay_errors *)c->err;
  if (((j_decompress_ptr)c)->input_scan_number <= e->scans) return;
  strcpy(e->message, "too many scans");
  longjmp(e->stop, 1);
}

// What to decode, and how.
typedef struct {
  unsigned width, height; // of the JPEG, in px
  unsigned shrink;        // the output has 1/shrink of each
  int space;              // the output's colour space
  int scans;              // how many there may be
  long padding;           // bytes that may be skipped before markers
  bool fast;              // try huffman.h first
  // Unless columns is 0, only this part of the output is decoded. The rest of the file is then not checked.
  unsigned left, top, columns, rows;
} assay_jpeg_options;

typedef struct {
  long skipped; // bytes before markers, or -1 with a message
  bool fast;    // huffman.h read the scan
  char message[JMSG_LENGTH_MAX];
} assay_jpeg_result;

// Reads the part that o names. The rows above it must be entropy-decoded too, but only its own columns are transformed.
static void assay_read_part(j_decompress_ptr c, uint8_t *out, const assay_jpeg_options *o) {
  if (o->left + o->columns > c->output_width || o->top + o->rows > c->output_height) ERREXIT(c, JERR_BAD_CROP_SPEC);
  const unsigned margin = 2; // Upsampling the colours needs the neighbouring columns.
  JDIMENSION first = o->left > margin ? o->left - margin : 0;
  JDIMENSION end = o->left + o->columns + margin;
  JDIMENSION width = (end < c->output_width ? end : c->output_width) - first;
  size_t channels = (size_t)c->output_components;
  JSAMPARRAY row = c->mem->alloc_sarray((j_common_ptr)c, JPOOL_IMAGE, c->output_width * (JDIMENSION)channels, 1);
  jpeg_crop_scanline(c, &first, &width); // moves first to the start of a block
  for (unsigned y = 0; y < o->top + o->rows; y++) {
    jpeg_read_scanlines(c, row, 1);
    if (y < o->top) continue;
    memcpy(out + (y - o->top) * channels * o->columns, row[0] + (o->left - first) * channels, o->columns * channels);
  }
}

// Decodes once: with huffman if it is not NULL and applies to the file.
static void assay_decode_once(const uint8_t *data, unsigned long n, uint8_t *out, const assay_jpeg_options *o,
                              huffman_decoder *huffman, assay_jpeg_result *result) {
  struct jpeg_decompress_struct c;
  struct jpeg_progress_mgr progress = {.progress_monitor = assay_pass};
  assay_errors e = {.scans = o->scans, .padding = o->padding, .message = result->message};
  *result = (assay_jpeg_result){.skipped = -1};
  memset(&c, 0, sizeof c);
  c.err = jpeg_std_error(&e.base);
  e.base.error_exit = assay_fail;
  e.base.emit_message = assay_warned;
  if (setjmp(e.stop)) {
    jpeg_destroy_decompress(&c);
    return;
  }
  jpeg_create_decompress(&c);
  c.progress = &progress;
  jpeg_mem_src(&c, data, n);
  jpeg_read_header(&c, TRUE);
  c.out_color_space = (J_COLOR_SPACE)o->space;
  c.scale_num = 1;
  c.scale_denom = o->shrink;
  jpeg_start_decompress(&c);
  bool fits = c.output_width == o->width / o->shrink && c.output_height == o->height / o->shrink;
  if (c.image_width != o->width || c.image_height != o->height || (o->columns == 0 && !fits)) {
    snprintf(e.message, JMSG_LENGTH_MAX, "it has two headers, the second for %u x %u px", c.image_width,
             c.image_height);
    longjmp(e.stop, 1);
  }
  // huffman.h gives up at padding. Without restart markers that would be at the very end, after all the work.
  result->fast = huffman && huffman_applies(&c) && (o->padding == 0 || c.restart_interval != 0);
  if (result->fast) huffman_install(&c, huffman);
  if (o->columns != 0) {
    assay_read_part(&c, out, o);
  } else {
    while (c.output_scanline < c.output_height) {
      JSAMPROW row = out + (size_t)c.output_scanline * c.output_width * c.output_components;
      jpeg_read_scanlines(&c, &row, 1);
    }
    if (result->fast) huffman_finish(&c, huffman);
    jpeg_finish_decompress(&c);
  }
  jpeg_destroy_decompress(&c);
  result->skipped = e.skipped;
}

// Decodes a JPEG into out, which has room for (width/shrink) x (height/shrink) px. Whatever fails with huffman.h is
// decoded again without it, so every refusal and its message are libjpeg's.
static assay_jpeg_result assay_decode_jpeg(const uint8_t *data, unsigned long n, uint8_t *out, assay_jpeg_options o) {
  assay_jpeg_result result;
  huffman_decoder *huffman = o.fast && o.padding != ASSAY_TOLERATE_DAMAGE ? malloc(sizeof *huffman) : NULL;
  assay_decode_once(data, n, out, &o, huffman, &result);
  free(huffman);
  if (result.fast && result.skipped < 0) assay_decode_once(data, n, out, &o, NULL, &result);
  return result;
}

// Encodes height rows, stride bytes apart, of 1 (grey) or 3 (BGR) channels. The caller frees *out, also after a failure.
// Returns 0, or -1 with a message.
static int assay_encode_jpeg(uint8_t *pixels, unsigned width, unsigned height, size_t stride, int channels, int quality,
                             char **out, size_t *size, char *message) {
  struct jpeg_compress_struct c;
  assay_errors e = {.message = message};
  strcpy(message, "out of memory");
  FILE *file = open_memstream(out, size); // unlike jpeg_mem_dest, it leaves a valid buffer after a failure
  if (!file) return -1;
  memset(&c, 0, sizeof c);
  c.err = jpeg_std_error(&e.base);
  e.base.error_exit = assay_fail;
  if (setjmp(e.stop)) {
    jpeg_destroy_compress(&c);
    fclose(file);
    return -1;
  }
  jpeg_create_compress(&c);
  jpeg_stdio_dest(&c, file);
  c.image_width = width;
  c.image_height = height;
  c.input_components = channels;
  c.in_color_space = channels == 1 ? JCS_GRAYSCALE : JCS_EXT_BGR;
  jpeg_set_defaults(&c);
  jpeg_set_quality(&c, quality, TRUE);
  jpeg_start_compress(&c, TRUE);
  while (c.next_scanline < height) {
    JSAMPROW row = pixels + c.next_scanline * stride;
    jpeg_write_scanlines(&c, &row, 1);
  }
  jpeg_finish_compress(&c);
  jpeg_destroy_compress(&c);
  return fclose(file) ? -1 : 0;
}
