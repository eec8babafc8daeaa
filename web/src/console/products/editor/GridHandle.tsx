import { useRef, type PointerEvent } from 'react'
import type { Point } from '../../../viewer/geometry.ts'
import type { Viewport } from '../../../viewer/useViewport.ts'
import { toPane } from '../try/Stage.tsx'
import { cellsOf, modeOf, stretchedPitch } from './grid.ts'
import { boundsOf, type Recipe, type Shape } from './recipe.ts'

interface Props {
  shape: Shape
  viewport: Viewport
  onPitch(pitch: number[]): void
}

/** The dot in a grid's last cell. Dragging the dot spreads all cells evenly between the first and the last. */
export function GridHandle({ shape, viewport, onPitch }: Props) {
  const grabbed = useRef<Point & { repeat: Recipe }>(null)
  const cells = cellsOf(shape, shape.repeat)
  if (modeOf(shape.repeat) !== 'copy' || cells.length < 2) return null

  const [left, top, right, bottom] = boundsOf(cells.at(-1)!)
  // The dot stays within reach if the grid is larger than the image.
  const { x, y } = toPane(viewport, {
    x: Math.min((left + right) / 2, viewport.imageSize.width),
    y: Math.min((top + bottom) / 2, viewport.imageSize.height),
  })
  const grab = (event: PointerEvent) => {
    event.stopPropagation() // the image must not pan
    event.currentTarget.setPointerCapture(event.pointerId)
    grabbed.current = { x: event.clientX, y: event.clientY, repeat: shape.repeat as Recipe }
  }
  const drag = ({ clientX, clientY }: PointerEvent) => {
    const from = grabbed.current
    if (!from) return
    const { zoom } = viewport.transform
    onPitch(
      stretchedPitch(from.repeat, { x: (clientX - from.x) / zoom, y: (clientY - from.y) / zoom }),
    )
  }
  return (
    <g
      data-shape={shape.id}
      data-testid="grid-handle"
      className="handle"
      onPointerDown={grab}
      onPointerMove={drag}
      onLostPointerCapture={() => (grabbed.current = null)}
    >
      <circle className="reach" cx={x} cy={y} />
      <circle cx={x} cy={y} r={9} />
    </g>
  )
}
