// Decodes a defect's mask from COCO's compressed run-length encoding (RLE) into an SVG path.
import type { Mask } from '../wire.gen.ts'

// Each character holds five bits of a number, lowest first, as in LEB128.
const firstCharacter = '0'.charCodeAt(0)
const bitsPerCharacter = 5
const valueBits = 0x1f
const signBit = 0x10
const continuationBit = 0x20

/** The lengths of the runs: off, on, off and so on, in column-major order. */
function decodeRuns(counts: string): number[] {
  const lengths: number[] = []
  let i = 0
  while (i < counts.length) {
    let value = 0
    let shift = 0
    let code: number
    do {
      code = counts.charCodeAt(i++) - firstCharacter
      value |= (code & valueBits) << shift
      shift += bitsPerCharacter
    } while (code & continuationBit && i < counts.length)
    if (code & signBit && shift < 32) value |= -1 << shift

    // From the fourth run on, a value is the difference from the previous run of the same kind.
    lengths.push(lengths.length > 2 ? value + lengths.at(-2)! : value)
  }
  return lengths
}

const cache = new WeakMap<Mask, string>()

/** The outline in image pixels, as separate horizontal and vertical strokes. A fill would hide what must be judged. */
export function maskToPath(mask: Mask): string {
  const cached = cache.get(mask)
  if (cached !== undefined) return cached
  let path = ''
  // For each border between two columns, the rows at which either of them turns on or off.
  const turns: number[][] = []
  let offset = 0
  for (const [index, length] of decodeRuns(mask.counts).entries()) {
    const end = offset + length
    while (offset < end) {
      const x = Math.floor(offset / mask.height)
      const y = offset % mask.height
      const height = Math.min(end - offset, mask.height - y)
      offset += height
      if (index % 2 === 0) continue
      path += `M${x} ${y}h1M${x} ${y + height}h1`
      for (const border of [x, x + 1]) (turns[border] ??= []).push(y, y + height)
    }
  }
  turns.forEach((rows, x) => {
    rows.sort((a, b) => a - b)
    for (let i = 0; i < rows.length; i += 2) {
      if (rows[i] < rows[i + 1]) path += `M${x} ${rows[i]}V${rows[i + 1]}`
    }
  })
  cache.set(mask, path)
  return path
}
