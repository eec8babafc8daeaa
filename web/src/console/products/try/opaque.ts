// Paint programs and screenshot tools save a PNG with an alpha channel, which the node refuses. The camera client drops
// that channel (ADR 0018), and so does the page. A canvas cannot write a PNG without one, so this file does.

/** Offsets in a PNG file, and the values of its colour type. See https://www.w3.org/TR/png-3/#11IHDR. */
const png = { header: 16, depth: 24, colourType: 25, rgb: 2, withAlpha: [4, 6] }

const crcTable = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? 0xedb88320 ^ (crc >>> 1) : crc >>> 1
  return crc
})

function chunk(type: string, data: ArrayLike<number>) {
  const bytes = new Uint8Array(data.length + 12)
  bytes.set(new TextEncoder().encode(type), 4)
  bytes.set(data, 8)
  const crc = bytes
    .subarray(4, -4)
    .reduce((sum, it) => crcTable[(sum ^ it) & 255] ^ (sum >>> 8), -1)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, data.length)
  view.setUint32(bytes.length - 4, ~crc)
  return bytes
}

async function convert(file: File): Promise<File> {
  const head = new Uint8Array(await file.slice(0, png.colourType + 1).arrayBuffer())
  const isPNG = new TextDecoder().decode(head.subarray(1, 4)) === 'PNG'
  if (!isPNG || head[png.depth] !== 8 || !png.withAlpha.includes(head[png.colourType])) return file
  const bitmap = await createImageBitmap(file, { colorSpaceConversion: 'none' })
  const { width, height } = bitmap
  const context = new OffscreenCanvas(width, height).getContext('2d')!
  context.drawImage(bitmap, 0, 0)
  const { data } = context.getImageData(0, 0, width, height)
  const rows = new Uint8Array(height * (1 + 3 * width))
  for (let from = 0, to = 0; from < data.length; from += 4) {
    if (data[from + 3] < 255) return file // nobody knows what lies behind a transparent pixel
    if (from % (4 * width) === 0) to++ // each row begins with its filter, here none
    for (let channel = 0; channel < 3; channel++) rows[to++] = data[from + channel]
  }
  const deflated = new Blob([rows]).stream().pipeThrough(new CompressionStream('deflate'))
  const chunks = [
    chunk('IHDR', [...head.subarray(png.header, png.colourType), png.rgb, 0, 0, 0]),
    chunk('IDAT', new Uint8Array(await new Response(deflated).arrayBuffer())),
    chunk('IEND', []),
  ]
  return new File([head.slice(0, 8), ...chunks], file.name, { type: 'image/png' })
}

const converted = new WeakMap<File, Promise<File>>()

/** The same pixels without an unused alpha channel. Any other file is returned as it is, for the node to judge. */
export function opaque(file: File): Promise<File> {
  if (!converted.has(file)) {
    converted.set(
      file,
      convert(file).catch(() => file),
    )
  }
  return converted.get(file)!
}
