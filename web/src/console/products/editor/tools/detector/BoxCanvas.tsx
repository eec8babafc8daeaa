// An image on which a person draws, clicks, moves and resizes boxes.
import { useEffect, useRef, useState, type KeyboardEvent, type PointerEvent } from 'react'
import type { Point, Size } from '../../../../../viewer/geometry.ts'
import type { Box } from '../../../../../wire.gen.ts'
import { useTexts } from '../../../../ui/useTexts.ts'
import { boxAround, boxAt, boxBetween, contains, cornersOf, moved, sizeOf } from './boxes.ts'
import type { Labelled } from './boxes.ts'
import { texts } from './i18n/index.ts'

/** A pointer that has moved less than this has clicked. A corner's handle reaches twice as far. Pixels of the screen. */
const clickReach = 4

interface Props {
  bitmap: ImageBitmap
  /** The size of the original image, to which the boxes refer. */
  size: Size
  zoom: number
  boxes: Labelled[]
  classes: string[]
  /** The class and the size of a box that a click adds. Without a size, a click adds nothing. */
  next: { class: string; size?: Size }
  /** The index of the selected box, or -1. */
  selected: number
  /** Labelled objects that the test got wrong. */
  mistakes: Labelled[]
  /** Boxes that the test found where there is no label. A click adds one. */
  offers: Labelled[]
  onSelect(index: number): void
  onChange(boxes: Labelled[]): void
}

interface Drag {
  from: Point
  to: Point
  /** The drag moves the selected box, or keeps this corner of it in place. Otherwise it draws a new box. */
  holds?: 'box' | Point
}

const rectOf = (box: Box) => ({ x: box.x1, y: box.y1, ...sizeOf(box) })

/** Neighbouring classes get hues that lie far apart. */
export const colourOf = (index: number) => `hsl(${(190 + 137.5 * index) % 360} 100% 60%)`

const arrows: Record<string, Point | undefined> = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
}

export function BoxCanvas(props: Props) {
  const { bitmap, size, zoom, boxes, classes, next, selected, offers, onSelect, onChange } = props
  const text = useTexts(texts)
  const picture = useRef<HTMLCanvasElement>(null)
  const [drag, setDrag] = useState<Drag>()
  useEffect(() => picture.current!.getContext('2d')!.drawImage(bitmap, 0, 0), [bitmap])
  const chosen = boxes[selected] as Labelled | undefined

  const locate = ({ currentTarget, clientX, clientY }: PointerEvent) => {
    const { left, top, width } = currentTarget.getBoundingClientRect()
    const scale = size.width / width
    const at = { x: (clientX - left) * scale, y: (clientY - top) * scale }
    const isNear = ({ x, y }: Point, reach: number) =>
      Math.hypot(x - at.x, y - at.y) < reach * scale
    return { at, isNear }
  }
  const after = ({ from, to, holds }: Drag): Labelled[] => {
    if (!holds) return [...boxes, { box: boxBetween(from, to), class: next.class }]
    const box =
      holds === 'box' ? moved(chosen!.box, to.x - from.x, to.y - from.y) : boxBetween(holds, to)
    return boxes.with(selected, { ...chosen!, box })
  }
  const begin = (event: PointerEvent) => {
    if (event.button !== 0) return
    event.currentTarget.setPointerCapture(event.pointerId)
    const { at, isNear } = locate(event)
    const corners = chosen ? cornersOf(chosen.box) : []
    const corner = corners.findIndex((it) => isNear(it, 2 * clickReach))
    const isInside = chosen && contains(chosen.box, at) ? 'box' : undefined
    setDrag({ from: at, to: at, holds: corner < 0 ? isInside : corners[(corner + 2) % 4] })
  }
  const click = (at: Point, alwaysAdds: boolean) => {
    const hit = alwaysAdds ? -1 : boxAt(boxes, at)
    const offer = offers[boxAt(offers, at)] as Labelled | undefined
    onSelect(hit === selected || offer ? -1 : hit)
    if (offer) onChange([...boxes, offer])
    else if (hit < 0 && next.size) {
      onChange([...boxes, { box: boxAround(at, next.size), class: next.class }])
    }
  }
  const end = (event: PointerEvent) => {
    if (!drag) return
    const { at, isNear } = locate(event)
    setDrag(undefined)
    if (isNear(drag.from, clickReach)) return click(drag.from, event.shiftKey)
    if (!drag.holds) onSelect(-1)
    onChange(after({ ...drag, to: at }))
  }
  const onKeyDown = (event: KeyboardEvent) => {
    const arrow = arrows[event.key]
    const step = Math.max(1, Math.round(size.width / 200 / zoom))
    if (event.key === 'Enter') {
      const side = Math.min(size.width, size.height) / 8
      const middle = { x: size.width / 2, y: size.height / 2 }
      const box = boxAround(middle, next.size ?? { width: side, height: side })
      onChange([...boxes, { box, class: next.class }])
      onSelect(boxes.length)
    } else if (event.key === ' ') {
      onSelect(selected + 1 < boxes.length ? selected + 1 : -1)
    } else if (arrow && chosen) {
      const shifted = moved(chosen.box, step * arrow.x, step * arrow.y)
      const box = event.shiftKey ? { ...shifted, x1: chosen.box.x1, y1: chosen.box.y1 } : shifted
      onChange(boxes.with(selected, { ...chosen, box }))
    } else return
    event.preventDefault()
  }

  const shown = drag ? after(drag) : boxes
  const ratio = size.width / size.height
  return (
    <div className="box-stage">
      {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-element-interactions -- A click adds a box. */}
      <div
        role="application"
        // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- boxes are placed with the keyboard too
        tabIndex={0}
        aria-label={text.canvas(boxes.length)}
        style={{ aspectRatio: ratio, width: `calc(${zoom} * min(100cqw, ${ratio} * 100cqh))` }}
        onKeyDown={onKeyDown}
        onPointerDown={begin}
        onPointerMove={(event) => drag && setDrag({ ...drag, to: locate(event).at })}
        onPointerUp={end}
        onPointerCancel={() => setDrag(undefined)}
      >
        <canvas ref={picture} width={bitmap.width} height={bitmap.height} />
        <svg viewBox={`0 0 ${size.width} ${size.height}`} aria-hidden="true">
          {props.mistakes.map(({ box }, i) => (
            <rect key={i} data-box="mistake" {...rectOf(box)} />
          ))}
          {offers.map(({ box }, i) => (
            <rect key={i} data-box="offer" {...rectOf(box)} />
          ))}
          {shown.map(({ box, class: name }, i) => (
            <rect
              key={i}
              data-box={i === selected ? 'selected' : 'label'}
              stroke={colourOf(classes.indexOf(name))}
              {...rectOf(box)}
            />
          ))}
          {chosen &&
            cornersOf(shown[selected].box).map(({ x, y }, i) => (
              <path key={i} d={`M${x},${y}h0`} />
            ))}
        </svg>
      </div>
    </div>
  )
}
