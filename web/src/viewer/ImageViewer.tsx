import {
  useEffect,
  useRef,
  useState,
  type ComponentProps,
  type PointerEvent,
  type ReactNode,
} from 'react'
import { Minimap, ScaleBar } from './Minimap.tsx'
import type { Board } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { Heatmap } from './Heatmap.tsx'
import { path } from './mask.ts'
import { pictureOf } from '../api/client.ts'
import { Picture } from './ImageLayer.tsx'
import { useFailure, usePendingImage } from './useImage.ts'
import type { Look } from './useViewport.ts'
import type { Reference } from './useReference.ts'
import { under, type Size, type View } from './geometry.ts'
import type { Box } from '../wire.ts'

export interface Layers {
  boxes: boolean
  heatmap: boolean
  difference: boolean
  reference: boolean
  light: Light
}
export interface Light {
  brightness: number
  contrast: number
  invert: boolean
  heat: number
}

/** The part beside its reference, under one view. Without a reference it has the whole width. */
export function Stage({
  board,
  reference,
  call,
  look,
  layers,
  drawing,
  onDrawn,
}: {
  board: Board
  reference?: Reference
  call: number
  look: Look
  layers: Layers
  /** The next thing that is drawn is a box, and no way to move the picture. */
  drawing: boolean
  onDrawn(box: Box): void
}) {
  const { t, station } = useStation()
  const [drawn, setDrawn] = useState<Box>()
  const { result } = board
  const source = reference?.source,
    title = t[reference?.kind ?? 'reference']
  const minimap = (
    <Minimap
      board={board}
      template={reference?.kind === 'reference' ? source : undefined}
      call={call}
      look={look}
    />
  )
  const facts =
    reference?.kind === 'reference'
      ? result.judgements.find((j) => j.facts?.aligned)?.facts
      : undefined
  const shift = { x: facts?.shiftX ?? 0, y: facts?.shiftY ?? 0 }
  const missed = [
    ...station.said(board).missed.flatMap((w) => w.box ?? []),
    ...(drawn ? [drawn] : []),
  ]
  return (
    <div
      className={drawing ? 'stage drawing' : 'stage'}
      {...useHand(look, drawing, setDrawn, onDrawn)}
    >
      <div className="pane" role="figure" aria-label={t.board} ref={look.pane}>
        <Lit light={layers.light}>
          <BoardPicture key={board.id} board={board} look={look} />
          {source && (
            <Retried
              key={source.url}
              source={source}
              look={look}
              shift={shift}
              hidden={!layers.reference && !layers.difference}
              className={layers.reference ? 'instead' : 'difference'}
            />
          )}
        </Lit>
        {layers.heatmap && !layers.reference && (
          <Heatmap key={board.id} board={board} look={look} opacity={layers.light.heat} />
        )}
        <Marks board={board} call={call} look={look} all={layers.boxes} />
        <Missed boxes={missed} look={look} />
        <ScaleBar board={board} look={look} />
        <span
          className="tag"
          key={`${layers.reference} ${layers.difference} ${board.id} ${t.board}`}
        >
          {source && layers.reference
            ? title
            : source && layers.difference
              ? t.difference
              : t.board}{' '}
          <span data-testid="serial">{result.frame?.serial}</span>
        </span>
        {!reference && minimap}
      </div>
      {reference && (
        <div className="pane" role="figure" aria-label={title}>
          <Lit light={layers.light}>
            {source && <Retried key={source.url} source={source} look={look} shift={shift} />}
          </Lit>
          <Marks board={board} call={call} look={look} all={false} />
          <span className="tag" key={title}>
            {title}
            <span>
              {facts
                ? `${t.aligned}, ${signed(shift.x)} ${signed(shift.y)} px`
                : (reference.serial ?? '')}
            </span>
          </span>
          {minimap}
        </div>
      )}
    </div>
  )
}

const signed = (n: number) => (n <= -0.05 ? '−' : n >= 0.05 ? '+' : '') + Math.abs(n).toFixed(1)

/** A filter that changes nothing would still cost each frame. */
const Lit = ({
  light: { brightness, contrast, invert },
  children,
}: {
  light: Light
  children: ReactNode
}) => (
  <div
    className="lit"
    style={{
      filter:
        brightness === 1 && contrast === 1 && !invert
          ? undefined
          : `brightness(${brightness}) contrast(${contrast}) invert(${Number(invert)})`,
    }}
  >
    {children}
  </div>
)

/** A reference image, fetched again after it has failed. */
function Retried(props: ComponentProps<typeof Picture>) {
  const { t } = useStation(),
    [failed, setFailed] = useFailure()
  return failed ? (
    !props.hidden && <p className="state">{t.unreadable}</p>
  ) : (
    <Picture {...props} onError={() => setFailed(true)} />
  )
}

/** The board's picture, or why there is none and what to do. */
function BoardPicture({ board, look }: { board: Board; look: Look }) {
  const { t, s, station } = useStation()
  const [failed, setFailed] = useFailure(),
    [drawn, setDrawn] = useState(false)
  usePendingImage(board)
  const image = board.result.image
  const fault =
    image?.state === 'IMAGE_STATE_PENDING'
      ? [t.pending, t.pendingNext]
      : image?.state === 'IMAGE_STATE_SHED'
        ? [t.shed, t.shedNext]
        : image?.state !== 'IMAGE_STATE_KEPT'
          ? [t.lost, t.lostNext]
          : failed
            ? [t.unreadable, t.unreadableNext]
            : undefined
  const state =
    fault && image?.state !== 'IMAGE_STATE_PENDING'
      ? 'missing'
      : !fault && drawn
        ? 'drawn'
        : 'loading'
  useEffect(() => {
    const frame = requestAnimationFrame(() => station.shown(s.scene, state, performance.now())) // never in a hidden tab
    return () => cancelAnimationFrame(frame)
  }, [s.scene, state])
  if (!fault)
    return (
      <Picture
        source={pictureOf(board.result)}
        look={look}
        onSize={look.measured}
        onDrawn={setDrawn}
        onError={() => {
          setFailed(true)
          setDrawn(false)
          station.reload(board.id)
        }}
      />
    )
  return (
    <div className="state">
      <b>{fault[0]}</b>
      <span>{fault[1]}</span>
      {failed && (
        <button className="plain" onClick={() => setFailed(false)}>
          {t.tryAgain}
        </button>
      )}
    </div>
  )
}

/** The defects on the picture. The chosen one's corners are seen on black, white and copper. */
function Marks({
  board,
  call,
  look,
  all,
}: {
  board: Board
  call: number
  look: Look
  all: boolean
}) {
  const { name } = useStation()
  const { view, size } = look,
    room = 5
  const places = board.calls
    .map((c, i) => ({
      c,
      i,
      chosen: i === call,
      x: (c.box.x1 - view.x) * view.zoom + size.width / 2 - room,
      y: (c.box.y1 - view.y) * view.zoom + size.height / 2 - room,
      w: (c.box.x2 - c.box.x1) * view.zoom + 2 * room,
      h: (c.box.y2 - c.box.y1) * view.zoom + 2 * room,
    }))
    .filter(
      (p) =>
        (all || p.chosen) &&
        p.x < size.width &&
        p.y < size.height &&
        p.x + p.w > 0 &&
        p.y + p.h > 0,
    )
  return (
    <>
      <svg className="marks" aria-hidden="true">
        {all &&
          places.map(
            ({ c, i }) =>
              c.mask && (
                <path
                  key={i}
                  d={path(c.mask)}
                  data-testid="mask"
                  className={`mask on-${c.verdict}`}
                  transform={`translate(${size.width / 2 - view.x * view.zoom} ${size.height / 2 - view.y * view.zoom}) scale(${view.zoom})`}
                />
              ),
          )}
        {places.map(({ i, chosen, x, y, w, h, c }) => {
          if (!chosen)
            return (
              <g key={i}>
                <rect x={x} y={y} width={w} height={h} rx="3" className="under" />
                <rect x={x} y={y} width={w} height={h} rx="3" className={`box on-${c.verdict}`} />
              </g>
            )
          const s = Math.min(w, h) * 0.24
          const d = `M${x} ${y + s}V${y}H${x + s}M${x + w - s} ${y}H${x + w}V${y + s}M${x + w} ${y + h - s}V${y + h}H${x + w - s}M${x + s} ${y + h}H${x}V${y + h - s}`
          return (
            <g key={i}>
              <path d={d} className="under chosen" />
              <path d={d} className="box chosen" />
            </g>
          )
        })}
      </svg>
      {all &&
        places.map(({ c, i, chosen, x, y }) => (
          <span
            key={`${i} ${chosen} ${name(board, c.class)}`}
            className={`label on-${c.verdict}`}
            style={{ left: Math.max(0, x), top: Math.max(0, y - 24) }}
          >
            <b>{i + 1}</b>
            {chosen && (
              <>
                {' '}
                {name(board, c.class)} <i>{c.score.toFixed(2)}</i>
              </>
            )}
          </span>
        ))}
    </>
  )
}

/** Where a box of the picture lies in the pane. */
const onPane = (b: Box, v: View, size: Size) => ({
  x: (b.x1 - v.x) * v.zoom + size.width / 2,
  y: (b.y1 - v.y) * v.zoom + size.height / 2,
  width: (b.x2 - b.x1) * v.zoom,
  height: (b.y2 - b.y1) * v.zoom,
})

/** What a person drew because nobody called it. */
const Missed = ({ boxes, look: { view, size } }: { boxes: Box[]; look: Look }) => (
  <svg className="marks" aria-hidden="true">
    {boxes.map((b, i) => (
      <g key={i}>
        <rect {...onPane(b, view, size)} className="under chosen" />
        <rect {...onPane(b, view, size)} className="box missed" data-testid="missed-defect" />
      </g>
    ))}
  </svg>
)

/** Drag, pinch and wheel; while drawing, the first finger draws a box. */
function useHand(
  look: Look,
  drawing: boolean,
  setDrawn: (box?: Box) => void,
  onDrawn: (box: Box) => void,
) {
  const fingers = useRef(new Map<number, { x: number; y: number }>())
  const corner = useRef<{ x: number; y: number; pane: DOMRect }>(null)
  const now = useRef(look)
  const boxTo = (e: PointerEvent): Box => {
    const { x, y, pane } = corner.current!
    const [a, b] = [
      [x, y],
      [e.clientX, e.clientY],
    ].map(([px, py]) => under(look.view, px - pane.left, py - pane.top, look.picture, look.size))
    return {
      x1: Math.min(a.x, b.x),
      y1: Math.min(a.y, b.y),
      x2: Math.max(a.x, b.x),
      y2: Math.max(a.y, b.y),
    }
  }
  now.current = look
  useEffect(() => {
    const stage = look.pane.current?.parentElement
    const wheel = (e: WheelEvent) => {
      // React listens passively: there the browser would zoom the page as well
      e.preventDefault()
      const at = (e.target as Element).closest('.pane')?.getBoundingClientRect()
      if (at) now.current.zoom(Math.exp(-e.deltaY / 400), e.clientX - at.left, e.clientY - at.top)
    }
    stage?.addEventListener('wheel', wheel, { passive: false })
    return () => stage?.removeEventListener('wheel', wheel)
  }, [])
  return {
    onPointerDown(e: PointerEvent<HTMLDivElement>) {
      if ((e.target as Element).closest('button')) return
      e.currentTarget.setPointerCapture(e.pointerId)
      const pane = (e.target as Element).closest('.pane')?.getBoundingClientRect()
      if (drawing && pane && !fingers.current.size)
        corner.current = { x: e.clientX, y: e.clientY, pane }
      fingers.current.set(e.pointerId, { x: e.clientX, y: e.clientY })
    },
    onPointerMove(e: PointerEvent<HTMLDivElement>) {
      const was = fingers.current.get(e.pointerId)
      if (!was) return
      if (corner.current) return setDrawn(boxTo(e))
      const is = { x: e.clientX, y: e.clientY }
      const other = [...fingers.current].find(([id]) => id !== e.pointerId)?.[1]
      if (other) {
        const apart = (p: { x: number; y: number }) =>
          Math.max(1, Math.hypot(p.x - other.x, p.y - other.y))
        look.zoom(apart(is) / apart(was))
      } else look.pan(is.x - was.x, is.y - was.y)
      fingers.current.set(e.pointerId, is)
    },
    onPointerUp(e: PointerEvent) {
      fingers.current.delete(e.pointerId)
      if (!corner.current) return
      const box = boxTo(e)
      corner.current = null
      setDrawn(undefined)
      if (Math.min(box.x2 - box.x1, box.y2 - box.y1) >= 1) onDrawn(box) // smaller than a pixel: a click
    },
    onPointerCancel(e: PointerEvent) {
      fingers.current.delete(e.pointerId)
      corner.current = null
      setDrawn(undefined)
    },
  }
}
