import { useState, type PointerEvent } from 'react'
import type { Point } from '../../../viewer/geometry.ts'
import type { Circle } from './circle.ts'

interface Props {
  /** The id of the shape to which the ring belongs. */
  id: string
  /** In pixels of the pane. */
  outer: Circle
  /** The inner radius as a fraction of the outer radius. */
  share: number
  toPanePoint(event: PointerEvent): Point
  onChanged?(share: number): void
}

/** The ring within which a tool works, with a dot that drags the inner circle. */
export function Ring({ id, outer: { x, y, radius }, share, toPanePoint, onChanged }: Props) {
  const [dragged, setDragged] = useState<number>()
  const inner = (dragged ?? share) * radius
  const drag = (event: PointerEvent) => {
    if (!event.currentTarget.hasPointerCapture(event.pointerId)) return
    const to = toPanePoint(event)
    const wanted = Math.hypot(to.x - x, to.y - y) / radius
    setDragged(Number(Math.max(0.01, Math.min(wanted, 0.98)).toFixed(2)))
  }
  return (
    <>
      <g className="search-ring">
        <circle
          className="band"
          cx={x}
          cy={y}
          r={(radius + inner) / 2}
          strokeWidth={radius - inner}
        />
        <circle cx={x} cy={y} r={inner} />
      </g>
      {onChanged && (
        <g
          data-shape={id}
          data-testid="ring-handle"
          className="handle"
          onPointerDown={(event) => {
            event.stopPropagation() // the image must not pan
            event.currentTarget.setPointerCapture(event.pointerId)
          }}
          onPointerMove={drag}
          onPointerUp={() => dragged && onChanged(dragged)}
          onLostPointerCapture={() => setDragged(undefined)}
        >
          <circle className="reach" cx={x + inner} cy={y} />
          <circle cx={x + inner} cy={y} r={5} />
        </g>
      )}
    </>
  )
}
