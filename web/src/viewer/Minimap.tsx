import type { MouseEvent } from 'react'
import type { Board } from '../state/item.ts'
import { useStation } from '../app/context.ts'
import { pictureOf, type Source } from '../api/client.ts'
import { useFailure } from './useImage.ts'
import type { Look } from './useViewport.ts'
import { scaleBar, whole } from './geometry.ts'

/** How long a millimetre is here, where the recipe knows. */
export function ScaleBar({ board, look }: { board: Board; look: Look }) {
  const { station } = useStation()
  const scales = station.recipeOf(board)?.pxPerMm ?? {},
    pxPerMm = scales[board.result.frame?.view ?? ''] ?? scales['*']
  if (!pxPerMm) return null
  const { mm, width } = scaleBar(pxPerMm, look.view.zoom)
  return (
    <span key={mm} className="scale">
      {mm} mm
      <i style={{ width }} />
    </span>
  )
}

/** The whole board, small: all its defects, and which part of it is in view. A click looks there. */
export function Minimap({
  board,
  template,
  call,
  look: { view, size, picture, centre },
}: {
  board: Board
  template?: Source
  call: number
  look: Look
}) {
  const { t } = useStation(),
    [failed, setFailed] = useFailure()
  if (
    picture.width <= 1 ||
    board.result.image?.state !== 'IMAGE_STATE_KEPT' ||
    view.zoom < 1.1 * whole(picture, size).zoom
  )
    return null
  const scale = Math.min(150, size.width / 3) / Math.max(picture.width, picture.height) // CSS pixels of the map for one of the picture
  const go = (e: MouseEvent<HTMLButtonElement>) => {
    const at = e.currentTarget.getBoundingClientRect()
    centre((e.clientX - at.left) / scale, (e.clientY - at.top) / scale)
  }
  const w = size.width / view.zoom,
    h = size.height / view.zoom
  return (
    <button
      className="map"
      aria-label={t.map}
      onClick={go}
      style={{ width: picture.width * scale, height: picture.height * scale }}
    >
      {/* The reference's is the same for all boards, and here at once. */}
      {!failed && (
        <img
          alt=""
          draggable={false}
          src={(template ?? pictureOf(board.result)).map}
          onError={() => setFailed(true)}
        />
      )}
      <svg viewBox={`0 0 ${picture.width} ${picture.height}`} aria-hidden="true">
        {board.calls.map((c, i) => (
          <circle
            key={i}
            cx={(c.box.x1 + c.box.x2) / 2}
            cy={(c.box.y1 + c.box.y2) / 2}
            r={(i === call ? 5 : 3) / scale}
            className={`on-${c.verdict}`}
          />
        ))}
        <rect x={view.x - w / 2} y={view.y - h / 2} width={w} height={h} />
      </svg>
    </button>
  )
}
