import { X } from 'lucide-react'
import { useState, type PointerEvent } from 'react'
import type { Box } from '../wire.ts'
import { useText } from '../ui/hooks.ts'
import { Preview } from './Preview.tsx'
import type { Sample } from './samples.ts'

const ordered = (b: Box): Box => ({
  x1: Math.min(b.x1, b.x2),
  y1: Math.min(b.y1, b.y2),
  x2: Math.max(b.x1, b.x2),
  y2: Math.max(b.y1, b.y2),
})

/** Rectangles in px of the frame: drawn with a pointer, or typed. */
export function Regions({
  sample,
  boxes,
  onChange,
}: {
  sample: Sample
  boxes: Box[]
  onChange(boxes: Box[]): void
}) {
  const p = useText(),
    { width, height } = sample
  const [drag, setDrag] = useState<Box>()
  const at = (e: PointerEvent) => {
    const r = e.currentTarget.getBoundingClientRect(),
      scale = (share: number, side: number) => Math.round(Math.min(Math.max(share, 0), 1) * side)
    return {
      x2: scale((e.clientX - r.left) / r.width, width),
      y2: scale((e.clientY - r.top) / r.height, height),
    }
  }
  const begin = (e: PointerEvent) => {
    e.currentTarget.setPointerCapture(e.pointerId)
    const to = at(e)
    setDrag({ x1: to.x2, y1: to.y2, ...to })
  }
  const end = (e: PointerEvent) => {
    const b = drag && ordered({ ...drag, ...at(e) })
    if (b && b.x2 - b.x1 > width / 100 && b.y2 - b.y1 > height / 100) onChange([...boxes, b]) // not a tap
    setDrag(undefined)
  }
  return (
    <>
      <div className="regions">
        <Preview sample={sample} />
        <svg
          viewBox={`0 0 ${width} ${height}`}
          preserveAspectRatio="none"
          aria-hidden="true"
          onPointerDown={begin}
          onPointerUp={end}
          onPointerMove={(e) => drag && setDrag({ ...drag, ...at(e) })}
          onPointerCancel={() => setDrag(undefined)}
        >
          {[...boxes, ...(drag ? [drag] : [])].map(ordered).map((b, i) => (
            <rect key={i} x={b.x1} y={b.y1} width={b.x2 - b.x1} height={b.y2 - b.y1} />
          ))}
        </svg>
      </div>
      {boxes.map((b, i) => (
        <div key={i} className="edges" role="group" aria-label={p.region(i + 1)}>
          {(['x1', 'y1', 'x2', 'y2'] as const).map((edge) => (
            <label key={edge}>
              <span className="dim">{p.edge[edge]}</span>
              <input
                type="number"
                min={0}
                max={edge[0] === 'x' ? width : height}
                value={b[edge]}
                onChange={(e) => onChange(boxes.with(i, { ...b, [edge]: Number(e.target.value) }))}
              />
            </label>
          ))}
          <button
            className="tool"
            aria-label={p.remove}
            title={p.remove}
            onClick={() => onChange(boxes.toSpliced(i, 1))}
          >
            <X size={17} />
          </button>
        </div>
      ))}
      <button
        className="plain"
        onClick={() => onChange([...boxes, { x1: 0, y1: 0, x2: width >> 3, y2: height >> 3 }])}
      >
        {p.addRegion}
      </button>
    </>
  )
}
