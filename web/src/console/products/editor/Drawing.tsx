// An image with what was found on it, and the recipe's shapes, which are changed by mouse, touch and keyboard.
import { useRef, useState, type KeyboardEvent, type PointerEvent } from 'react'
import { cellName } from '../../../state/cell.ts'
import { parseVerdict } from '../../../state/item.ts'
import { paneToImage, type Point, type Size } from '../../../viewer/geometry.ts'
import { labelFor, rectAround } from '../../../viewer/labels.ts'
import { identity, toFrame, type Pose } from '../../../viewer/pose.ts'
import type { TryImageResponse } from '../../../wire.gen.ts'
import { Sketch, useLayers } from '../try/Sketch.tsx'
import { arrows, Stage, toPane, toPoints, useImageViewport } from '../try/Stage.tsx'
import { asCircle, circleCorners, circleIn, circleOutline, isCircle } from './circle.ts'
import { cellsOf } from './grid.ts'
import { GridHandle } from './GridHandle.tsx'
import { PointerColour } from './PointerColour.tsx'
import { boundsOf, boxOutline, type Outline, type Shape } from './recipe.ts'
import { Ring } from './Ring.tsx'
import { MarginBand } from './UnseenMargin.tsx'

/** A pointer that moves less has tapped. CSS pixels. */
const tapTolerance = 5
/** Smaller than this, a drawn box is a slip. CSS pixels. */
const minDrawnSide = 6
/** CSS pixels. */
const minEdgeForNewCorner = 48
/** Image pixels for an arrow key with Shift. */
const largeStep = 10

export interface ShownShape extends Shape {
  label: string
  /** Colours it. */
  className: string
}

interface Props {
  label: string
  /** Absent while it loads. It may be smaller than the image's size. */
  bitmap?: ImageBitmap
  size: Size
  response?: TryImageResponse
  /** The finders in `response` whose objects nothing checks yet. */
  idle?: string[]
  isStale: boolean
  /** Places the shapes on a located part. They cannot be changed there. */
  pose?: Pose
  shapes: ShownShape[]
  /** The width of the image's border that may go unseen. */
  margin: number
  selected?: ShownShape
  onSelect(id?: string): void
  /** With it, dragging or Enter draws a box. */
  onDrawn?(outline: Outline): void
  drawsCircle: boolean
  /** What has been drawn but is not in the recipe yet. Changing it calls onDrawn again. */
  draft?: ShownShape
  /** The inner radius of the selected shape's ring, as a fraction of the outer radius. */
  ring?: number
  onRing(share: number): void
  /** With it, a tap within the selected shape picks that point of the image. */
  onPicked?(at: Point): void
  /** Shows the colour under the pointer. */
  showsColour?: boolean
  /** Without these, shapes can only be selected. source is as in Editing.change. */
  onChanged?(outline: Outline, source?: string): void
  onRemove?(): void
  onPitch?(pitch: number[]): void
}

/** Moves an outline by whole pixels, as far as the image allows. */
export function moved(outline: Outline, by: Point, image: Size): Outline {
  const [left, top, right, bottom] = boundsOf(outline)
  const dx = Math.round(Math.max(-left, Math.min(by.x, image.width - right)))
  const dy = Math.round(Math.max(-top, Math.min(by.y, image.height - bottom)))
  const corners = outline.corners.map(({ x, y }) => ({ x: x + dx, y: y + dy }))
  return { isBox: outline.isBox, corners }
}

/** A box keeps the opposite corner, and at least one pixel a side. A circle keeps its centre. */
function withCorner(outline: Outline, index: number, to: Point, image: Size): Outline {
  if (isCircle(outline)) {
    const { x, y } = circleIn(outline)
    const wanted = Math.round(Math.hypot(to.x - x, to.y - y))
    return circleOutline({
      x,
      y,
      radius: Math.min(wanted, x, y, image.width - x, image.height - y),
    })
  }
  const corner = { x: Math.round(to.x), y: Math.round(to.y) }
  if (!outline.isBox) return { isBox: false, corners: outline.corners.with(index, corner) }
  const opposite = outline.corners[(index + 2) % 4]
  const [x1, y1, x2, y2] = boundsOf({ isBox: true, corners: [corner, opposite] })
  return boxOutline([x1, y1, Math.max(x2, x1 + 1), Math.max(y2, y1 + 1)])
}

function area(shape: Shape): number {
  const [left, top, right, bottom] = boundsOf(shape)
  return (right - left) * (bottom - top)
}

export function Drawing({
  label,
  bitmap,
  size,
  response,
  idle,
  isStale,
  pose = identity,
  margin,
  draft,
  drawsCircle,
  ring,
  onRing,
  onPicked,
  showsColour,
  onSelect,
  onDrawn,
  onPitch,
  ...props
}: Props) {
  const { shapes, selected, onChanged, onRemove } = draft
    ? {
        shapes: [...props.shapes, draft],
        selected: draft,
        onChanged: onDrawn as Props['onChanged'],
        onRemove: undefined,
      }
    : props
  const viewport = useImageViewport(size)
  const { transform, paneSize } = viewport
  const layers = useLayers(bitmap, response?.judgement)
  const [dragged, setDragged] = useState<Outline>()
  const drag = useRef<(to: Point) => Outline>(null)
  const pressed = useRef<Point & { id?: string }>(null)
  const editable = onChanged && (draft || !onDrawn) && selected

  const panePoint = (event: PointerEvent) => {
    const pane = viewport.paneRef.current!.getBoundingClientRect()
    return { x: event.clientX - pane.left, y: event.clientY - pane.top }
  }
  const imagePoint = (event: PointerEvent) =>
    paneToImage(transform, panePoint(event), size, paneSize)
  const hasMoved = ({ clientX, clientY }: PointerEvent) =>
    !pressed.current ||
    Math.hypot(clientX - pressed.current.x, clientY - pressed.current.y) > tapTolerance

  /** The handlers of something that reshapes the selection while it is dragged. */
  const draggable = (reshape: (to: Point, from: Point) => Outline) => ({
    onPointerDown(event: PointerEvent) {
      event.stopPropagation() // the image must not pan
      event.currentTarget.setPointerCapture(event.pointerId)
      const from = imagePoint(event)
      drag.current = (to) => reshape(to, from)
    },
    onPointerMove(event: PointerEvent) {
      if (drag.current && (dragged || hasMoved(event))) setDragged(drag.current(imagePoint(event)))
    },
    onPointerUp() {
      if (dragged) onChanged!(dragged)
    },
    onLostPointerCapture() {
      drag.current = null
      setDragged(undefined)
    },
  })

  const draw = (box: number[]) => {
    const [left, top, right, bottom] = box
    const isSlip = Math.min(right - left, bottom - top) * transform.zoom < minDrawnSide
    const outline = boxOutline(box.map(Math.round))
    if (!isSlip) onDrawn!(drawsCircle ? asCircle(outline) : outline)
  }
  const onKeyDown = (event: KeyboardEvent) => {
    const arrow = arrows[event.key]
    if (event.key === 'Escape') onSelect()
    else if (event.key === 'Enter' && onDrawn) {
      const inView = (share: number) => {
        const at = { x: paneSize.width * share, y: paneSize.height * share }
        return Object.values(paneToImage(transform, at, size, paneSize))
      }
      draw([...inView(0.4), ...inView(0.6)])
    } else if (editable && ['Delete', 'Backspace'].includes(event.key)) onRemove?.()
    else if (editable && arrow) {
      const step = event.shiftKey ? largeStep : 1
      const by = { x: arrow.x * step, y: arrow.y * step }
      const { x, y } = selected.corners[selected.isBox ? 2 : 0] ?? by
      const corner = { x: Math.min(x + by.x, size.width), y: Math.min(y + by.y, size.height) }
      const resizes = (event.ctrlKey || event.metaKey) && (selected.isBox || isCircle(selected))
      onChanged(
        resizes ? withCorner(selected, 2, corner, size) : moved(selected, by, size),
        selected.id,
      )
    } else return
    event.preventDefault()
  }

  // Dragging a shape that fills the image pans.
  const canMove = (shape: Shape) => area(shape) < size.width * size.height
  const pointsOf = ({ corners }: Outline) =>
    toPoints(
      viewport,
      corners.map((corner) => toFrame(pose, corner)),
    )
  // The smallest is on top, so that a shape within another can be reached.
  const stacked = shapes.filter((s) => s.corners.length > 2).toSorted((a, b) => area(b) - area(a))
  const ringed = ring !== undefined && selected?.corners.length ? (dragged ?? selected) : undefined
  const outer = ringed && circleIn(cellsOf(ringed, selected!.repeat)[0] ?? ringed)
  return (
    <Stage
      label={label}
      viewport={viewport}
      layers={layers}
      onBoxDrawn={onDrawn && (({ x1, y1, x2, y2 }) => draw([x1, y1, x2, y2]))}
      drawsCircle={drawsCircle}
      onKeyDown={onKeyDown}
      onPointerDownCapture={({ target, clientX, clientY }) => {
        const hit = (target as Element).closest<SVGElement>('[data-shape], .pane')
        pressed.current = hit && { x: clientX, y: clientY, id: hit.dataset.shape }
      }}
      onPointerUpCapture={(event) => {
        if (onDrawn || dragged || hasMoved(event)) return
        if (onPicked && pressed.current!.id === selected?.id) onPicked(imagePoint(event))
        else onSelect(pressed.current!.id)
      }}
    >
      <MarginBand size={size} px={margin} place={(corners) => toPoints(viewport, corners)} />
      {stacked.map((shape) => {
        const isSelected = shape.id === selected?.id
        const outline = (isSelected && dragged) || shape
        const points = pointsOf(outline)
        const cells = judgedCells(shape, outline, response)
        const rect = rectAround(outline.corners.map((it) => toPane(viewport, toFrame(pose, it))))
        const move = (to: Point, from: Point) =>
          moved(shape, { x: to.x - from.x, y: to.y - from.y }, size)
        return (
          <g
            key={shape.id}
            data-shape={shape.id}
            className={`shape ${shape.className} ${isSelected ? 'selected' : ''}`}
            style={onPicked && (isSelected ? { cursor: 'crosshair' } : { pointerEvents: 'none' })}
            {...(editable && isSelected && canMove(shape) ? draggable(move) : {})}
          >
            {cells.length === 0 && <Body points={points} />}
            {cells.map(({ name, verdict, ...cell }) => (
              <g key={name} data-cell={name} className={verdict && `shape verdict-${verdict}`}>
                <Body points={pointsOf(cell)} />
              </g>
            ))}
            {(isSelected || shape.kind === 'region') && canMove(shape) && (
              <text {...labelFor('name', rect)}>{shape.label}</text>
            )}
          </g>
        )
      })}
      <g opacity={isStale || dragged || onDrawn ? 0.35 : 1}>
        {response && <Sketch response={response} viewport={viewport} idle={idle} />}
      </g>
      {editable &&
        handlesOf(selected, transform.zoom).map(({ outline, index, isNew }) => {
          const key = `${index} ${isNew}`
          const shown =
            (!isNew && dragged?.corners.length === outline.corners.length && dragged) || outline
          const { x, y } = toPane(viewport, shown.corners[index])
          const removable =
            !isNew && !outline.isBox && !isCircle(outline) && outline.corners.length > 3
          const without = { isBox: false, corners: outline.corners.toSpliced(index, 1) }
          return (
            <g
              key={key}
              data-shape={selected.id}
              className={`handle ${isNew ? 'new' : ''}`}
              opacity={dragged && isNew ? 0 : 1}
              onDoubleClick={removable ? () => onChanged(without) : undefined}
              {...draggable((to) => withCorner(outline, index, to, size))}
            >
              <circle className="reach" cx={x} cy={y} />
              <circle cx={x} cy={y} r={isNew ? 3.5 : 5} />
            </g>
          )
        })}
      {outer && (
        <Ring
          id={selected!.id}
          outer={{
            ...toPane(viewport, toFrame(pose, outer)),
            radius: outer.radius * transform.zoom,
          }}
          share={ring!}
          toPanePoint={panePoint}
          onChanged={editable ? onRing : undefined}
        />
      )}
      {editable && onPitch && <GridHandle shape={selected} {...{ viewport, onPitch }} />}
      {showsColour && bitmap && <PointerColour {...{ bitmap, viewport }} />}
    </Stage>
  )
}

const Body = ({ points }: { points: string }) => (
  <>
    <polygon className="halo" points={points} />
    <polygon className="body" points={points} />
  </>
)

/** The cells of a shape at an outline. Those that pass come first, so that they hide no edge of one that fails. */
function judgedCells(shape: ShownShape, outline: Outline, response?: TryImageResponse) {
  const cells = cellsOf(outline, shape.repeat).map((cell) => {
    const name = cellName({ ...cell, region: shape.label })
    const result = response?.judgement.regions.find((it) => it.name === name)
    return { ...cell, name, verdict: result && parseVerdict(result.verdict) }
  })
  return cells.toSorted((a, b) => Number(b.verdict === 'PASS') - Number(a.verdict === 'PASS'))
}

/** A handle for each corner. On each long edge of a polygon, another one makes a new corner. A circle has four. */
function handlesOf(outline: Outline, zoom: number) {
  const { corners, isBox } = outline
  if (isCircle(outline)) {
    return [0, 1, 2, 3].map((i) => ({ outline, index: (i * circleCorners) / 4, isNew: false }))
  }
  const onEdges = corners.flatMap((from, i) => {
    const to = corners[(i + 1) % corners.length]
    if (isBox || Math.hypot(to.x - from.x, to.y - from.y) * zoom < minEdgeForNewCorner) return []
    const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 }
    const split: Outline = { isBox, corners: corners.toSpliced(i + 1, 0, middle) }
    return [{ outline: split, index: i + 1, isNew: true }]
  })
  return [...onEdges, ...corners.map((_, index) => ({ outline, index, isNew: false }))]
}
