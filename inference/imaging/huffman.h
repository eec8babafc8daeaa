// A Huffman decoder for sequential JPEG with one scan (ITU-T T.81, annex C and F.2.2), which takes the place of
// libjpeg's. It accepts only scans that are exactly as the standard says. It gives up on any other, and the caller then
// decodes the file again without it. See ADR 0054, and run `make test SUITE=jpeg` after a change.

#ifndef ASSAY_HUFFMAN_H
#define ASSAY_HUFFMAN_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <jpeglib.h>
#include <jerror.h>

#define HUFFMAN_INLINE static inline __attribute__((always_inline))

enum {
  MAX_CODE_BITS = 16,
  LOOKUP_BITS = 11,      // what one lookup reads; 10 and 12 are slower
  GROUPS_PER_REFILL = 4, // of 56 bits
  MAX_GROUP_BITS = 56 / GROUPS_PER_REFILL,
  LAST_COEFFICIENT = DCTSIZE2 - 1,
  SYMBOL_EOB = 0x00, // end of block
  SYMBOL_ZRL = 0xF0, // 16 zeros

  // More than one MCU can read: a coefficient takes at most 16 + 15 bits, and the bit reader looks 15 bytes ahead.
  MCU_BYTES = D_MAX_BLOCKS_IN_MCU * DCTSIZE2 * 4 + 16,
  WINDOW_BYTES = 4 * MCU_BYTES,
};

// The position in a block of each coefficient of the zig-zag sequence (figure A.6).
static const uint8_t huffman_zigzag[DCTSIZE2] = {
    0,  1,  8,  16, 9,  2,  3,  10, 17, 24, 32, 25, 18, 11, 4,  5,  12, 19, 26, 33, 40, 48,
    41, 34, 27, 20, 13, 6,  7,  14, 21, 28, 35, 42, 49, 56, 57, 50, 43, 36, 29, 22, 15, 23,
    30, 37, 44, 51, 58, 59, 52, 45, 38, 31, 39, 46, 53, 60, 61, 54, 47, 55, 62, 63,
};

// A symbol has the size of its value, in bits, in its low half. For AC, its high half is the run of zeros before it.
typedef struct {
  uint8_t length; // of the code in bits; 0 if there is none
  uint8_t symbol;
} huffman_code;

// huffman_table decodes one symbol at a time.
typedef struct {
  huffman_code short_codes[1 << LOOKUP_BITS];
  uint32_t end[MAX_CODE_BITS + 1];   // by length: the first number that is no code
  int32_t offset[MAX_CODE_BITS + 1]; // by length: a symbol's index minus its code
  uint8_t symbols[256];
} huffman_table;

// huffman_group is the AC symbols that begin a string of LOOKUP_BITS bits. EOB and ZRL count as a coefficient of 0.
// It has the first and the last of them, which may be the same. Only a group that is skipped has any in between.
typedef struct {
  uint8_t length;     // of all codes and values, in bits
  uint8_t ends_block; // the last symbol is EOB
  uint8_t first_step; // from the coefficient before the group
  uint8_t last_step;
  JCOEF first_value;
  JCOEF last_value;
} huffman_group;

// huffman_component says how to decode the blocks of one colour component.
typedef struct {
  const huffman_table *dc;
  const huffman_table *ac;
  const huffman_group *groups;
  int keep_ac;        // otherwise the output does not depend on them, and they are only skipped
  uint32_t predictor; // the previous DC coefficient
} huffman_component;

typedef struct {
  const uint8_t *next;
  uint64_t bits;  // the next bit is the highest
  unsigned count; // how many of them are from before next
} bit_reader;

typedef struct {
  const uint8_t *source; // what the file has after the bytes in the window
  const uint8_t *source_end;
  int at_marker;     // source points at a marker
  unsigned mcus;     // decoded in this restart interval
  unsigned restarts; // markers passed
  bit_reader reader;
  uint8_t *window_end;
  huffman_component components[MAX_COMPS_IN_SCAN];
  huffman_table dc[MAX_COMPS_IN_SCAN];
  huffman_table ac[MAX_COMPS_IN_SCAN];
  huffman_group groups[MAX_COMPS_IN_SCAN][1 << LOOKUP_BITS];

  // A part of the scan without its stuffed bytes. An MCU starts at most 7 bytes after window_end, so it stays inside
  // without a check for each symbol. The window is last so that AddressSanitizer sees an overrun.
  uint8_t window[WINDOW_BYTES + 8 + MCU_BYTES];
} huffman_decoder;

// The start of libjpeg's private struct jpeg_entropy_decoder. Nothing else that is private is used.
typedef struct {
  void (*start_pass)(j_decompress_ptr c);
  boolean (*decode_mcu)(j_decompress_ptr c, JBLOCKROW *blocks);
} libjpeg_entropy_decoder;

// huffman_give_up does not return: it leaves through libjpeg's error handler.
__attribute__((noreturn, cold)) static void huffman_give_up(j_decompress_ptr c) {
  ERREXIT(c, JERR_NOTIMPL);
  __builtin_trap();
}

// refill_bits makes at least 56 bits available, without a branch.
HUFFMAN_INLINE void refill_bits(bit_reader *r) {
  uint64_t word;
  memcpy(&word, r->next, sizeof word);
#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
  word = __builtin_bswap64(word);
#endif
  r->bits |= word >> r->count;
  r->next += (63 - r->count) / 8;
  r->count |= 56;
}

HUFFMAN_INLINE void drop_bits(bit_reader *r, unsigned n) {
  r->bits <<= n;
  r->count -= n;
}

// huffman_value returns the signed value in the highest size bits, which may be none (EXTEND, figure F.12).
HUFFMAN_INLINE int32_t huffman_value(uint64_t bits, unsigned size) {
  int32_t value = (int32_t)(bits >> 1 >> (63 - size));
  int32_t negative = (int32_t)(bits >> 63) - 1; // all ones or 0
  return value - (negative & ((1 << size) - 1));
}

// huffman_build_table assigns the codes (annex C).
static void huffman_build_table(j_decompress_ptr c, huffman_table *t, const JHUFF_TBL *from) {
  memset(t->short_codes, 0, sizeof t->short_codes);
  memcpy(t->symbols, from->huffval, sizeof t->symbols);
  uint32_t code = 0;
  uint32_t index = 0;
  for (unsigned length = 1; length <= MAX_CODE_BITS; length++) {
    unsigned n = from->bits[length];
    code *= 2;
    // libjpeg has checked this too, but the bounds of our tables should not depend on that.
    if (code + n > 1u << length || index + n > sizeof t->symbols) huffman_give_up(c);
    t->offset[length] = (int32_t)index - (int32_t)code;
    t->end[length] = code + n;
    for (unsigned i = 0; i < n && length <= LOOKUP_BITS; i++) {
      unsigned spare = LOOKUP_BITS - length;
      huffman_code *first = &t->short_codes[(code + i) << spare];
      huffman_code entry = {(uint8_t)length, t->symbols[index + i]};
      for (size_t rest = 0; rest < (size_t)1 << spare; rest++) first[rest] = entry;
    }
    code += n;
    index += n;
  }
}

// huffman_is_ac reports whether the standard defines an AC symbol (figure F.1).
HUFFMAN_INLINE int huffman_is_ac(unsigned symbol) {
  return symbol % 16 != 0 || symbol == SYMBOL_EOB || symbol == SYMBOL_ZRL;
}

// huffman_build_groups fills the 2^spare groups whose bits begin with the symbols of g, by adding each symbol that can
// follow. Values that are not kept need no place in the group, and the last one may lie beyond the lookup's bits.
static void huffman_build_groups(huffman_group *groups, unsigned spare, huffman_group g, const huffman_table *t,
                                 int keep) {
  unsigned value_room = keep ? spare : (unsigned)(MAX_GROUP_BITS - g.length);
  for (size_t i = 0; i < (size_t)1 << spare;) {
    huffman_code code = t->short_codes[i << (LOOKUP_BITS - spare)];
    unsigned size = code.symbol % 16;
    unsigned length = code.length + size;
    if (code.length == 0 || code.length > spare || length > value_room || !huffman_is_ac(code.symbol)) {
      groups[i++] = g;
      continue;
    }
    huffman_group longer = g;
    longer.length += length;
    longer.ends_block = code.symbol == SYMBOL_EOB;
    longer.last_step = (g.length == 0 ? 0 : g.last_step) + code.symbol / 16 + 1;
    longer.last_value = (JCOEF)huffman_value((uint64_t)i << (64 - spare) << code.length, size);
    if (g.length == 0) {
      longer.first_step = longer.last_step;
      longer.first_value = longer.last_value;
    }
    unsigned rest = length < spare ? spare - length : 0;
    if (rest == 0 || longer.ends_block || (keep && g.length != 0)) {
      for (size_t j = 0; j < (size_t)1 << rest; j++) groups[i + j] = longer;
    } else {
      huffman_build_groups(groups + i, rest, longer, t, keep);
    }
    i += (size_t)1 << rest;
  }
}

// huffman_read decodes one symbol and its value (figure F.16).
HUFFMAN_INLINE unsigned huffman_read(j_decompress_ptr c, bit_reader *r, const huffman_table *t, int32_t *value) {
  refill_bits(r);
  huffman_code code = t->short_codes[r->bits >> (64 - LOOKUP_BITS)];
  unsigned length = code.length;
  unsigned symbol = code.symbol;
  if (__builtin_expect(length == 0, 0)) {
    for (length = LOOKUP_BITS + 1; r->bits >> (64 - length) >= t->end[length]; length++) {
      if (length == MAX_CODE_BITS) huffman_give_up(c);
    }
    symbol = t->symbols[(int32_t)(r->bits >> (64 - length)) + t->offset[length]];
  }
  *value = huffman_value(r->bits << length, symbol % 16);
  drop_bits(r, length + symbol % 16);
  return symbol;
}

// huffman_read_ac decodes the AC coefficients of a block that is all zeros (figure F.13).
HUFFMAN_INLINE void huffman_read_ac(j_decompress_ptr c, bit_reader *r, const huffman_component *component, JCOEF *block,
                                    int keep) {
  const huffman_group *groups = component->groups;
  size_t k = 0; // the last coefficient that is done
  while (k < LAST_COEFFICIENT) {
    refill_bits(r);
    int n;
#pragma GCC unroll 4
    for (n = 0; n < GROUPS_PER_REFILL; n++) {
      const huffman_group *g = &groups[r->bits >> (64 - LOOKUP_BITS)];
      size_t last = k + g->last_step;
      // A full block has no EOB, so a group that reaches its end may hold bits of the next block.
      if (__builtin_expect(last >= LAST_COEFFICIENT, 0)) break;
      drop_bits(r, g->length);
      if (keep) {
        block[huffman_zigzag[k + g->first_step]] = g->first_value;
        block[huffman_zigzag[last]] = g->last_value;
      }
      if (g->ends_block) return;
      k = last;
    }
    if (n == GROUPS_PER_REFILL) continue;
    int32_t value;
    unsigned symbol = huffman_read(c, r, component->ac, &value);
    if (symbol == SYMBOL_EOB) return;
    k += symbol / 16 + 1;
    if (k > LAST_COEFFICIENT || !huffman_is_ac(symbol)) huffman_give_up(c);
    if (keep) block[huffman_zigzag[k]] = (JCOEF)value;
  }
}

// huffman_fill_window moves the unread bytes to the front, and appends the scan up to its next marker (B.1.1.5).
static void huffman_fill_window(j_decompress_ptr c, huffman_decoder *h) {
  size_t unread = (size_t)(h->window_end - h->reader.next);
  memmove(h->window, h->reader.next, unread);
  h->reader.next = h->window;
  h->window_end = h->window + unread;
  while (h->window_end < h->window + WINDOW_BYTES) {
    size_t room = (size_t)(h->window + WINDOW_BYTES - h->window_end);
    size_t left = (size_t)(h->source_end - h->source);
    if (left < 2) huffman_give_up(c); // no marker follows
    size_t n = room < left - 1 ? room : left - 1;
    const uint8_t *prefix = memchr(h->source, 0xFF, n);
    if (prefix) n = (size_t)(prefix - h->source);
    memcpy(h->window_end, h->source, n);
    h->window_end += n;
    h->source += n;
    if (!prefix) continue;
    if (prefix[1] != 0) {
      while (h->source_end - h->source > 2 && h->source[1] == 0xFF) h->source++; // fill bytes
      if (h->source[1] == 0 || h->source[1] == 0xFF) huffman_give_up(c);
      h->at_marker = 1;
      return;
    }
    *h->window_end++ = 0xFF;
    h->source += 2;
  }
}

// huffman_bits_left is negative if the reader has gone beyond the data.
HUFFMAN_INLINE ptrdiff_t huffman_bits_left(const huffman_decoder *h) {
  return (h->window_end - h->reader.next) * 8 + (ptrdiff_t)h->reader.count;
}

static void huffman_begin_interval(huffman_decoder *h) {
  h->at_marker = 0;
  h->mcus = 0;
  h->reader = (bit_reader){.next = h->window};
  h->window_end = h->window;
  for (int i = 0; i < MAX_COMPS_IN_SCAN; i++) h->components[i].predictor = 0;
}

// huffman_end_interval checks that only the padding of the last byte lies before the marker.
static void huffman_end_interval(j_decompress_ptr c, const huffman_decoder *h) {
  if (!h->at_marker || huffman_bits_left(h) >= 8) huffman_give_up(c);
}

static void huffman_restart(j_decompress_ptr c, huffman_decoder *h) {
  huffman_end_interval(c, h);
  if (h->source[1] != JPEG_RST0 + h->restarts % 8) huffman_give_up(c);
  h->source += 2;
  h->restarts++;
  huffman_begin_interval(h);
}

// huffman_decode_mcu is what libjpeg calls for each minimum coded unit. It has set the blocks to zero.
static boolean huffman_decode_mcu(j_decompress_ptr c, JBLOCKROW *blocks) {
  huffman_decoder *h = c->client_data;
  if (c->restart_interval != 0 && h->mcus == c->restart_interval) huffman_restart(c, h);
  h->mcus++;
  if (!h->at_marker && h->window_end - h->reader.next < MCU_BYTES) huffman_fill_window(c, h);
  bit_reader r = h->reader; // a copy stays in registers
  for (int i = 0; i < c->blocks_in_MCU; i++) {
    huffman_component *component = &h->components[c->MCU_membership[i]];
    JCOEF *block = *blocks[i];
    int32_t difference;
    if (huffman_read(c, &r, component->dc, &difference) > 15) huffman_give_up(c);
    component->predictor += (uint32_t)difference;
    block[0] = (JCOEF)component->predictor;
    if (component->keep_ac) {
      huffman_read_ac(c, &r, component, block, 1);
    } else {
      huffman_read_ac(c, &r, component, block, 0);
    }
  }
  h->reader = r;
  if (huffman_bits_left(h) < 0) huffman_give_up(c);
  return TRUE;
}

// huffman_keeps_ac is false for the colours of a grey output, and for a block that becomes one pixel.
static int huffman_keeps_ac(const jpeg_component_info *info) {
#if JPEG_LIB_VERSION >= 70
  return info->component_needed && info->DCT_h_scaled_size * info->DCT_v_scaled_size > 1;
#else
  return info->component_needed && info->DCT_scaled_size > 1;
#endif
}

static void huffman_build_component(j_decompress_ptr c, huffman_decoder *h, int i) {
  const jpeg_component_info *info = c->cur_comp_info[i];
  int keep = huffman_keeps_ac(info);
  for (int j = 0; j < i; j++) { // Cb and Cr usually share their tables
    const jpeg_component_info *other = c->cur_comp_info[j];
    if (other->dc_tbl_no == info->dc_tbl_no && other->ac_tbl_no == info->ac_tbl_no && huffman_keeps_ac(other) == keep) {
      h->components[i] = h->components[j];
      return;
    }
  }
  huffman_build_table(c, &h->dc[i], c->dc_huff_tbl_ptrs[info->dc_tbl_no]);
  huffman_build_table(c, &h->ac[i], c->ac_huff_tbl_ptrs[info->ac_tbl_no]);
  huffman_group none = {.last_step = LAST_COEFFICIENT}; // fits into no block, so huffman_read takes its bits
  huffman_build_groups(h->groups[i], LOOKUP_BITS, none, &h->ac[i], keep);
  h->components[i] = (huffman_component){.dc = &h->dc[i], .ac = &h->ac[i], .groups = h->groups[i], .keep_ac = keep};
}

// huffman_applies reports, after jpeg_start_decompress, whether the file is of the kind that this decoder reads.
static int huffman_applies(j_decompress_ptr c) {
  return !c->progressive_mode && !c->arith_code && c->data_precision == 8 && !jpeg_has_multiple_scans(c);
}

// huffman_install takes over the scan, before the first row is read. h may be uninitialised. The whole file must be in
// the source's buffer.
static void huffman_install(j_decompress_ptr c, huffman_decoder *h) {
  for (int i = 0; i < c->comps_in_scan; i++) huffman_build_component(c, h, i);
  memset(h->window, 0, sizeof h->window);
  h->source = c->src->next_input_byte;
  h->source_end = h->source + c->src->bytes_in_buffer;
  h->restarts = 0;
  huffman_begin_interval(h);
  c->client_data = h;
  ((libjpeg_entropy_decoder *)c->entropy)->decode_mcu = huffman_decode_mcu;
}

// huffman_finish hands the file back to libjpeg at the marker after the scan, once the last row is read.
static void huffman_finish(j_decompress_ptr c, const huffman_decoder *h) {
  huffman_end_interval(c, h);
  c->src->next_input_byte = h->source;
  c->src->bytes_in_buffer = (size_t)(h->source_end - h->source);
}

#endif
