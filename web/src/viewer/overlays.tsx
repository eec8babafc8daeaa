// What is drawn over an image. Each outline lies on a wider halo, so that it shows on black, white and copper.
import { useApp } from '../app/context.ts'
import type { CalledDefect, ReviewItem } from '../state/item.ts'
import { kindOf } from '../state/kind.ts'
import type { Box } from '../wire.gen.ts'
import { imageToPane, scaleBar, type Point, type Size } from './geometry.ts'
import { labelFor, type Rect } from './labels.ts'
import { maskToPath } from './mask.ts'
import type { Viewport } from './useViewport.ts'

/** CSS pixels between a defect and its outline. */
const outlineMargin = 5

interface Marker {
  defect: CalledDefect
  index: number
  isSelected: boolean
  rect: Rect
  /** Of a rotated box, in the pane. */
  polygon: Point[]
}

interface DefectOverlayProps {
  item: ReviewItem
  defectIndex: number
  viewport: Viewport
  /** Draws all defects, with masks and labels. Otherwise only the selected one's corners are drawn. */
  showAll: boolean
}

const isInPane = ({ x, y, width, height }: Rect, pane: Size) =>
  x < pane.width && y < pane.height && x + width > 0 && y + height > 0

export function DefectOverlay({ item, defectIndex, viewport, showAll }: DefectOverlayProps) {
  const { transform, paneSize } = viewport
  const markers = item.defects
    .map((defect, index) => ({
      defect,
      index,
      isSelected: index === defectIndex,
      rect: imageToPane(transform, defect.box, paneSize, outlineMargin),
      polygon: defect.polygon.map(({ x, y }) =>
        imageToPane(transform, { x1: x, y1: y, x2: x, y2: y }, paneSize),
      ),
    }))
    .filter(({ isSelected, rect }) => (showAll || isSelected) && isInPane(rect, paneSize))
  return (
    <>
      <svg className="overlay" aria-hidden="true">
        {showAll &&
          markers.map(({ defect, index }) => (
            <DefectMask key={index} defect={defect} viewport={viewport} />
          ))}
        {showAll &&
          markers.map(({ defect, index }) => (
            <ObjectSpots key={index} defect={defect} viewport={viewport} />
          ))}
        {markers.map((marker) => (
          <DefectOutline key={marker.index} marker={marker} />
        ))}
      </svg>
      {showAll &&
        markers.map((marker) => <DefectLabel key={marker.index} item={item} marker={marker} />)}
    </>
  )
}

function DefectMask({
  defect,
  viewport: { transform, paneSize },
}: {
  defect: CalledDefect
  viewport: Viewport
}) {
  if (!defect.mask) return null
  const x = paneSize.width / 2 - transform.x * transform.zoom
  const y = paneSize.height / 2 - transform.y * transform.zoom
  return (
    <path
      d={maskToPath(defect.mask)}
      data-testid="mask"
      className={`mask verdict-${defect.verdict}`}
      transform={`translate(${x} ${y}) scale(${transform.zoom})`}
    />
  )
}

/** All defects of a flagged object, because one decision concerns them all. */
function ObjectSpots({ defect, viewport }: { defect: CalledDefect; viewport: Viewport }) {
  return defect.spots
    .map((box) => imageToPane(viewport.transform, box, viewport.paneSize, outlineMargin))
    .map((rect, i) => (
      <g key={i} data-testid="spot">
        <rect {...rect} rx="3" className="halo" />
        <rect {...rect} rx="3" className={`box verdict-${defect.verdict}`} />
      </g>
    ))
}

function DefectOutline({ marker: { defect, isSelected, rect, polygon } }: { marker: Marker }) {
  // It lies on the defect's edge, so it stays thin when it is selected.
  const points = polygon.map(({ x, y }) => `${x},${y}`).join(' ')
  const rotated = points && (
    <g data-testid="rotated-box">
      <polygon points={points} className="halo" />
      <polygon points={points} className={`box verdict-${defect.verdict}`} />
    </g>
  )
  if (isSelected) {
    const corners = cornersPath(rect)
    return (
      <g>
        {rotated}
        <path d={corners} className="halo selected" />
        <path d={corners} className="box selected" />
      </g>
    )
  }
  if (rotated) return rotated
  return (
    <g>
      <rect {...rect} rx="3" className="halo" />
      <rect {...rect} rx="3" className={`box verdict-${defect.verdict}`} />
    </g>
  )
}

/** An SVG path of the four corners of a rectangle. */
function cornersPath({ x: left, y: top, width, height }: Rect): string {
  const right = left + width
  const bottom = top + height
  const arm = Math.min(width, height) * 0.24
  return [
    `M${left} ${top + arm}V${top}H${left + arm}`,
    `M${right - arm} ${top}H${right}V${top + arm}`,
    `M${right} ${bottom - arm}V${bottom}H${right - arm}`,
    `M${left + arm} ${bottom}H${left}V${bottom - arm}`,
  ].join('')
}

function DefectLabel({
  item,
  marker: { defect, index, isSelected, rect },
}: {
  item: ReviewItem
  marker: Marker
}) {
  const label = useApp().classLabel(item, kindOf(defect), defect.tool)
  // The key guards against page translators: see VerdictBadge.
  return (
    <span
      key={`${isSelected} ${label}`}
      className={`defect-label verdict-${defect.verdict}${isSelected ? ' selected' : ''}`}
      {...labelFor(isSelected ? 'selectedDefect' : 'defect', rect)}
    >
      <b>{index + 1}</b>
      {isSelected && (
        <>
          {' '}
          {label} {defect.hasScore && <i>{defect.score.toFixed(2)}</i>}
        </>
      )}
    </span>
  )
}

/** The boxes that a person drew around missed defects. */
export function MissedDefectOverlay({ boxes, viewport }: { boxes: Box[]; viewport: Viewport }) {
  const rects = boxes.map((box) => imageToPane(viewport.transform, box, viewport.paneSize))
  return (
    <svg className="overlay" aria-hidden="true">
      {rects.map((rect, i) => (
        <g key={i}>
          <rect {...rect} className="halo selected" />
          <rect {...rect} className="box missed" data-testid="missed-defect" />
        </g>
      ))}
    </svg>
  )
}

/** It shows only if the recipe has a calibration. */
export function ScaleBar({ item, viewport }: { item: ReviewItem; viewport: Viewport }) {
  const calibration = useApp().store.recipeOf(item)?.pxPerMm ?? {}
  const pxPerMm = calibration[item.result.frame?.view ?? ''] ?? calibration['*']
  if (!pxPerMm) return null

  const { mm, width } = scaleBar(pxPerMm, viewport.transform.zoom)
  return (
    <span key={mm} className="scale-bar">
      {mm} mm
      <i style={{ width }} />
    </span>
  )
}
