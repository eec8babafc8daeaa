import { useState } from 'react'
import type { Size } from '../../viewer/geometry.ts'
import type { Box } from '../../wire.gen.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

interface Props {
  /** A route that takes width and box. */
  url: string
  label: string
  /** Of the original, in px. Without it, no box can be drawn. */
  size?: Size
  /** The part of the image to show. Absent: all of it. */
  crop?: Box
  marks: { box: Box; className: string }[]
}

const width = 1200

/** Draws boxes over an image that shows `area`. */
export function Marks({ area, marks }: { area: Box; marks: Props['marks'] }) {
  return (
    <svg
      viewBox={`${area.x1} ${area.y1} ${area.x2 - area.x1} ${area.y2 - area.y1}`}
      aria-hidden="true"
    >
      {marks.map(({ box: { x1, y1, x2, y2 }, className }, i) => (
        <rect key={i} className={className} x={x1} y={y1} width={x2 - x1} height={y2 - y1} />
      ))}
    </svg>
  )
}

/** An image with boxes on it. The node crops it, so a detail of a large image is sharp. */
export function MarkedImage({ url, label, size, crop, marks }: Props) {
  const text = useTexts(texts)
  const [failed, setFailed] = useState<string>()
  const area = crop ?? (size && { x1: 0, y1: 0, x2: size.width, y2: size.height })
  const box = crop ? `&box=${[crop.x1, crop.y1, crop.x2, crop.y2]}` : ''
  const src = `${url}?width=${width}${box}`
  if (failed === src) return <p className="versions-image muted">{text.imageGone}</p>
  return (
    <div className="versions-image">
      <img src={src} alt={label} onError={() => setFailed(src)} />
      {area && <Marks area={area} marks={marks} />}
    </div>
  )
}
