import { X } from 'lucide-react'
import { useState, type PointerEvent } from 'react'
import type { Box, Point } from '../../wire.gen.ts'
import { ErrorText } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { OutlineShade, Preview } from './Preview.tsx'
import { useSize, type Sample } from './samples.ts'

const tapPixels = 2

const normalizeBox = (box: Box): Box => ({
  x1: Math.min(box.x1, box.x2),
  y1: Math.min(box.y1, box.y2),
  x2: Math.max(box.x1, box.x2),
  y2: Math.max(box.y1, box.y2),
})

interface Props {
  sample: Sample
  boxes: Box[]
  /** Is shown dashed. */
  guess?: Box
  /** A tap on one of these marks it with its own box, or takes its marks away. */
  objects?: Box[]
  /** What lies outside it is shaded. */
  outline?: Point[]
  labels: { box(n: number): string; add: string }
  onChange(boxes: Box[]): void
  onDrawn?(): void
}

const rectOf = ({ x1, y1, x2, y2 }: Box) => ({ x: x1, y: y1, width: x2 - x1, height: y2 - y1 })

const centreOf = ({ x1, y1, x2, y2 }: Box) => ({ x: (x1 + x2) / 2, y: (y1 + y2) / 2 })

/** Of the objects whose boxes contain a point, the one whose centre is nearest. */
function objectAt(objects: Box[], { x, y }: Point): Box | undefined {
  const distance = (box: Box) => Math.hypot(centreOf(box).x - x, centreOf(box).y - y)
  return objects
    .filter(({ x1, y1, x2, y2 }) => x >= x1 && x <= x2 && y >= y1 && y <= y2)
    .toSorted((a, b) => distance(a) - distance(b))
    .at(0)
}

/** Marks the object at a point, or removes its marks if it has any. */
export function toggleObject(boxes: Box[], objects: Box[], at: Point): Box[] {
  const object = objectAt(objects, at)
  const others = boxes.filter((box) => !object || objectAt(objects, centreOf(box)) !== object)
  return object && others.length === boxes.length ? [...boxes, object] : others
}

/** Rectangles in px of the frame: drawn with a pointer, or typed. */
export function BoxEditor(props: Props) {
  const { sample, boxes, guess, objects = [], outline, labels, onChange, onDrawn } = props
  const text = useTexts(texts)
  const [drag, setDrag] = useState<Box>()
  const { size, error } = useSize(sample)
  if (!size) return <ErrorText error={error} />
  const { width, height } = size
  const dragEnd = (event: PointerEvent) => {
    const bounds = event.currentTarget.getBoundingClientRect()
    const scale = (share: number, side: number) =>
      Math.round(Math.min(Math.max(share, 0), 1) * side)
    return {
      x2: scale((event.clientX - bounds.left) / bounds.width, width),
      y2: scale((event.clientY - bounds.top) / bounds.height, height),
    }
  }
  const startDrag = (event: PointerEvent) => {
    event.currentTarget.setPointerCapture(event.pointerId)
    const to = dragEnd(event)
    setDrag({ x1: to.x2, y1: to.y2, ...to })
  }
  const endDrag = (event: PointerEvent) => {
    const box = drag && normalizeBox({ ...drag, ...dragEnd(event) })
    // A tap draws nothing. It is measured on the screen, because a speck on a large image is tiny.
    const tap = (tapPixels * width) / event.currentTarget.getBoundingClientRect().width
    const sides = box ? [box.x2 - box.x1, box.y2 - box.y1] : [0]
    if (Math.min(...sides) > 0 && Math.max(...sides) > tap) onChange([...boxes, box!])
    else if (box && objects.length > 0) onChange(toggleObject(boxes, objects, centreOf(box)))
    setDrag(undefined)
    onDrawn?.()
  }
  return (
    <>
      <div className="teach-regions">
        <Preview {...{ sample, size }} />
        <svg
          viewBox={`0 0 ${width} ${height}`}
          preserveAspectRatio="none"
          aria-hidden="true"
          onPointerDown={startDrag}
          onPointerUp={endDrag}
          onPointerMove={(event) => drag && setDrag({ ...drag, ...dragEnd(event) })}
          onPointerCancel={() => setDrag(undefined)}
        >
          <OutlineShade size={size} outline={outline} />
          {objects.map((box, i) => (
            <rect key={i} className="object" {...rectOf(box)} />
          ))}
          {[...boxes, ...(drag ? [drag] : [])].map(normalizeBox).map((box, i) => (
            <rect key={i} {...rectOf(box)} />
          ))}
          {guess && <rect className="guess" {...rectOf(guess)} />}
        </svg>
      </div>
      {boxes.map((box, i) => (
        <div key={i} className="teach-edges" role="group" aria-label={labels.box(i + 1)}>
          {(['x1', 'y1', 'x2', 'y2'] as const).map((edge) => (
            <label key={edge}>
              <span className="muted">{text.edge[edge]}</span>
              <input
                type="number"
                min={0}
                max={edge[0] === 'x' ? width : height}
                value={box[edge]}
                onChange={(event) =>
                  onChange(boxes.with(i, { ...box, [edge]: Number(event.target.value) }))
                }
              />
            </label>
          ))}
          <button
            className="tool-button"
            aria-label={text.remove}
            title={text.remove}
            onClick={() => onChange(boxes.toSpliced(i, 1))}
          >
            <X size={17} />
          </button>
        </div>
      ))}
      <button
        className="button-secondary"
        onClick={() =>
          onChange([...boxes, guess ?? { x1: 0, y1: 0, x2: width >> 3, y2: height >> 3 }])
        }
      >
        {labels.add}
      </button>
    </>
  )
}
