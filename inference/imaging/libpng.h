// PNG on libpng's classic interface. The simplified one applies the file's gamma, so equal samples would give different
// pixels.

#include <png.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define ASSAY_PNG_MESSAGE 200

typedef struct {
  uint8_t *data;
  size_t size, at;
} assay_png_file;

static void assay_png_fail(png_structp png, png_const_charp message) {
  snprintf(png_get_error_ptr(png), ASSAY_PNG_MESSAGE, "%s", message);
  png_longjmp(png, 1);
}

// Warnings concern metadata or surplus bytes, never missing pixels.
static void assay_png_warned(png_structp png, png_const_charp message) {}

static uint8_t *assay_png_advance(png_structp png, size_t n) {
  assay_png_file *file = png_get_io_ptr(png);
  if (n > file->size - file->at) png_error(png, "unexpected end of the file");
  file->at += n;
  return file->data + file->at - n;
}

static void assay_png_read(png_structp png, png_bytep to, size_t n) { memcpy(to, assay_png_advance(png, n), n); }

// Decodes into height rows of stride bytes: BGR if colour, else grey. Alpha is dropped. 16-bit samples stay big-endian.
// Returns 0, or -1 with a message.
static int assay_decode_png(uint8_t *data, size_t size, uint8_t *out, size_t stride, unsigned height, int colour,
                            char *message) {
  assay_png_file file = {data, size, 0};
  strcpy(message, "out of memory");
  png_structp png = png_create_read_struct(PNG_LIBPNG_VER_STRING, message, assay_png_fail, assay_png_warned);
  if (!png) return -1;
  png_infop info = png_create_info_struct(png);
  if (setjmp(png_jmpbuf(png))) {
    png_destroy_read_struct(&png, &info, NULL);
    return -1;
  }
  if (!info) png_longjmp(png, 1);
  png_set_read_fn(png, &file, assay_png_read);
  png_set_keep_unknown_chunks(png, PNG_HANDLE_CHUNK_NEVER, NULL, -1); // parse no metadata
  png_read_info(png, info);
  png_set_expand(png);
  png_set_strip_alpha(png);
  if (colour) {
    png_set_gray_to_rgb(png);
    png_set_bgr(png);
  }
  int passes = png_set_interlace_handling(png);
  png_read_update_info(png, info);
  if (png_get_rowbytes(png, info) != stride || png_get_image_height(png, info) != height) {
    png_error(png, "its size is not the expected one");
  }
  while (passes--) {
    for (unsigned y = 0; y < height; y++) png_read_row(png, out + y * stride, NULL);
  }
  png_read_end(png, info);
  png_destroy_read_struct(&png, &info, NULL);
  return 0;
}
