// COCO's compressed run lengths, as the node sends a defect's mask, and what SVG draws of them.
import type { Mask } from '../wire.ts'

/** The lengths of the runs: off, on, off and so on, column by column. */
export function runs(counts: string): number[] {
  const lengths: number[] = []
  for (let i = 0; i < counts.length;) {
    let n = 0,
      bits = 0,
      c: number
    do {
      c = counts.charCodeAt(i++) - 48
      n |= (c & 31) << bits
      bits += 5
    } while (c & 32 && i < counts.length)
    if (c & 16 && bits < 32) n |= -1 << bits // the last five bits carry the sign
    lengths.push(lengths.length > 2 ? n + lengths.at(-2)! : n) // from the fourth on, the difference to the one before the last
  }
  return lengths
}

const drawn = new WeakMap<Mask, string>()

/** The mask as a path in pixels of the picture: one strip for each run within a column. */
export function path(mask: Mask): string {
  let d = drawn.get(mask)
  if (d !== undefined) return d
  d = ''
  let at = 0
  runs(mask.counts).forEach((length, i) => {
    for (const end = at + length; at < end;) {
      const x = Math.floor(at / mask.height),
        y = at % mask.height,
        part = Math.min(end - at, mask.height - y)
      if (i % 2) d += `M${x} ${y}h1v${part}h-1z`
      at += part
    }
  })
  drawn.set(mask, d)
  return d
}
