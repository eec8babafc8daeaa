// What the tools and models have found in a tried image, drawn over that image.
import { useMemo } from 'react'
import { useApp } from '../../../app/context.ts'
import { formatNamedReading, isOutside } from '../../../details/values.ts'
import { builtInLabel, classLabelOf } from '../../../i18n/index.ts'
import { faultName } from '../../../state/faults.ts'
import { kindOf } from '../../../state/kind.ts'
import { hasScore, parseVerdict } from '../../../state/item.ts'
import { applyColormap } from '../../../viewer/colormap.ts'
import { detectedParts } from '../../../viewer/detectedParts.ts'
import { FoundEdges } from '../../../viewer/FoundEdges.tsx'
import type { Point } from '../../../viewer/geometry.ts'
import { labelFor, rectAround } from '../../../viewer/labels.ts'
import { identity } from '../../../viewer/pose.ts'
import type { Viewport } from '../../../viewer/useViewport.ts'
import type {
  Defect,
  Judgement,
  RegionResult,
  SketchMark,
  TryImageResponse,
} from '../../../wire.gen.ts'
import { useTexts } from '../../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { cornersOf, toPane, toPoints, type Layer } from './Stage.tsx'
import { useAnswer } from './useAnswer.ts'

/** Edge points are thinned out to this distance, so that the fitted shape shows between them. CSS pixels. */
const pointPitch = 9
const swatchSide = 52

export function poseOf({ imageStats: stats }: Judgement) {
  return stats?.pose ?? (stats?.aligned ? { x: stats.shiftX, y: stats.shiftY, angle: 0 } : identity)
}

async function colourHeatmap(png: string): Promise<OffscreenCanvas> {
  const bytes = Uint8Array.from(atob(png), (character) => character.charCodeAt(0))
  const grey = await createImageBitmap(new Blob([bytes]))
  const context = new OffscreenCanvas(grey.width, grey.height).getContext('2d')!
  context.drawImage(grey, 0, 0)
  const pixels = context.getImageData(0, 0, grey.width, grey.height)
  applyColormap(pixels.data)
  context.putImageData(pixels, 0, 0)
  return context.canvas
}

/** An image, with a model's heatmap over it. By default, the heatmap is shown only if a model has called a defect. */
export function useLayers(
  bitmap?: ImageBitmap,
  judgement?: Judgement,
  withHeatmap?: boolean,
): Layer[] {
  // If no model has called anything, the map would only tint what is slightly unusual.
  const byModel = judgement?.defects.some((d) => d.called && (d.count || hasScore(d, judgement)))
  const heatmap = (withHeatmap ?? byModel) ? judgement?.heatmap : undefined
  const heat = useAnswer(
    useMemo(() => (heatmap?.png ? () => colourHeatmap(heatmap.png) : undefined), [heatmap]),
  )
  return useMemo(() => {
    const all: Layer[] = bitmap ? [{ picture: bitmap }] : []
    if (heat.value && !heat.pending) {
      all.push({ picture: heat.value, area: heatmap?.area ?? undefined, opacity: 0.45 })
    }
    return all
  }, [bitmap, heat.value, heat.pending])
}

/** It belongs in an svg.overlay. `idle` names the finders whose objects nothing checks yet. */
export function Sketch(props: { response: TryImageResponse; viewport: Viewport; idle?: string[] }) {
  const { response, viewport, idle } = props
  const { t, language } = useApp()
  const { judgement, sketches } = response
  // A failed value and a rejected object have marks of their own, unless a detector has reported them.
  const hasOwnMark = (d: Defect) =>
    d.value
      ? d.object > 0 || !d.value.name.startsWith('object_')
      : d.class === 'unknown_object' &&
        judgement.regions.some(({ name, model }) => name === d.region && !model?.name)
  const marked = judgement.defects.filter((d) => d.called && d.box && !hasOwnMark(d))
  const objects = judgement.regions.flatMap(({ name, objects: own }) =>
    own.map((it) => ({ ...it, region: name })),
  )
  const concerns = (d: Defect, it: (typeof objects)[number]) =>
    d.region === it.region && d.object === it.number
  // A defect of a whole object, such as its class, is shown by that object's box.
  const defects = marked.filter(
    (d) =>
      !objects.some((it) => concerns(d, it) && JSON.stringify(d.box) === JSON.stringify(it.box)),
  )
  // A finder's green outlines would contradict the verdicts of its objects.
  const finders = response.regions.flatMap(({ name, each }) =>
    each && objects.some(({ region }) => region === name) ? each.of : [],
  )
  return (
    <g className="sketch">
      <FoundEdges
        regions={judgement.regions
          .filter(({ name }) => sketches.some((it) => it.name === name))
          .map((region) => ({ ...region, values: [] }))}
        viewport={viewport}
      />
      {sketches.map(({ name, marks }) => {
        const region = judgement.regions.find((it) => it.name === name)
        const shown = marks.filter(({ role }) => role !== 'object' || !finders.includes(name))
        return region && shown.map((mark, i) => <Mark key={i} {...{ mark, region, viewport }} />)
      })}
      {detectedParts(judgement, idle).map(({ box, verdict }, i) => (
        <g key={i} data-mark="part" className={`verdict-${verdict}`}>
          <Outline points={toPoints(viewport, cornersOf(box))} />
        </g>
      ))}
      {objects.map((it) => {
        const corners = cornersOf(it.box!)
        const rect = rectAround(corners.map((corner) => toPane(viewport, corner)))
        const verdict = parseVerdict(it.verdict)
        const found = it.class || marked.find((d) => concerns(d, it))?.class
        const saysClass = found && !defects.some((d) => concerns(d, it))
        return (
          <g key={`${it.region} ${it.number}`} data-mark="judged" className={`verdict-${verdict}`}>
            <Outline points={toPoints(viewport, corners)} />
            <text {...labelFor(verdict === 'PASS' ? 'name' : 'defect', rect)}>
              {`#${it.number} ${saysClass ? builtInLabel(found, t) : t.verdicts[verdict]}`}
            </text>
          </g>
        )
      })}
      {defects.map((defect) => {
        const corners = defect.polygon.length > 2 ? defect.polygon : cornersOf(defect.box!)
        const score = hasScore(defect, judgement) ? ` ${defect.score.toFixed(2)}` : ''
        const rect = rectAround(corners.map((corner) => toPane(viewport, corner)))
        return (
          <g
            key={defect.id}
            data-mark="defect"
            className={`verdict-${parseVerdict(defect.verdict)}`}
          >
            <Outline points={toPoints(viewport, corners)} />
            <text {...labelFor('defect', rect)}>
              {faultName(response, kindOf(defect), language, defect.tool) ||
                classLabelOf(defect, t) + score}
            </text>
          </g>
        )
      })}
    </g>
  )
}

const Outline = ({ points }: { points: string }) => (
  <>
    <polygon className="halo" points={points} />
    <polygon className="line" points={points} />
  </>
)

/** A path with a dot for each point that is at least so far from the dot before. */
function dots(points: Point[], pitch: number): string {
  const kept: Point[] = []
  for (const point of points) {
    const last = kept.at(-1)
    if (!last || Math.hypot(point.x - last.x, point.y - last.y) >= pitch) kept.push(point)
  }
  return kept.map(({ x, y }) => `M${x},${y}h0`).join('')
}

/** A path with one figure for each pair of points. */
const pairs = (points: Point[], figure: (from: Point, to: Point) => string) =>
  points.map((to, i) => (i % 2 ? figure(points[i - 1], to) : '')).join('')

const rectangle = (from: Point, to: Point) => `M${from.x},${from.y}H${to.x}V${to.y}H${from.x}z`

function arrow(from: Point, to: Point): string {
  const back = Math.atan2(from.y - to.y, from.x - to.x)
  const barb = (turn: number) =>
    `M${to.x},${to.y}l${9 * Math.cos(back + turn)},${9 * Math.sin(back + turn)}`
  return `M${from.x},${from.y}L${to.x},${to.y}${barb(0.5)}${barb(-0.5)}`
}

function Mark(props: { mark: SketchMark; region: RegionResult; viewport: Viewport }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { mark, region, viewport } = props
  const { role, label } = mark
  const points = mark.points.map((point) => toPane(viewport, point))
  switch (role) {
    case 'edge_points':
    case 'stray_points':
      return <path data-mark={role} d={dots(points, role === 'edge_points' ? pointPitch : 3)} />
    case 'scans':
      return <path data-mark={role} d={pairs(points, arrow)} />
    case 'pixels':
      return <path data-mark={role} d={pairs(points, rectangle)} />
    case 'value': {
      const value = region.values.find(({ name }) => name === label)
      if (!value) return null
      const [{ x, y }] = points
      return (
        <g data-mark={role} className={isOutside(value) ? 'verdict-FAIL' : 'verdict-PASS'}>
          <circle className="halo" cx={x} cy={y} r={16} />
          <circle className="line" cx={x} cy={y} r={16} />
          <text {...labelFor('defect', { x: x - 16, y: y - 16, width: 32, height: 32 })}>
            {formatNamedReading(value, t)}
          </text>
        </g>
      )
    }
    case 'object':
    case 'rejected':
    case 'text': {
      const rect = rectAround(points)
      const verdict = { object: 'PASS', rejected: 'FAIL', text: parseVerdict(region.verdict) }[role]
      const isCharacter = role === 'text' && label.length === 1 // boxes would hide the print
      const hasRoom = role !== 'object' || rect.height > 18
      // A good object has its number in its middle, and the characters of a line must stay in their row.
      const y = rect.y + (isCharacter ? rect.height + 22 : rect.height / 2 + 5)
      const place =
        isCharacter || role === 'object'
          ? { className: 'centred', x: rect.x + rect.width / 2, y }
          : labelFor('defect', rect)
      return (
        <g data-mark={role} className={`verdict-${verdict}`}>
          {!isCharacter && <Outline points={toPoints(viewport, mark.points)} />}
          {hasRoom && (
            <text {...place}>{role === 'rejected' ? (text.rejected[label] ?? label) : label}</text>
          )}
        </g>
      )
    }
    case 'seen_colour':
    case 'taught_colour': {
      const corner = toPane(viewport, { x: region.box!.x2, y: region.box!.y1 })
      const left = Math.min(corner.x + 10, viewport.paneSize.width - 2 * swatchSide - 10)
      const x = role === 'seen_colour' ? left : left + swatchSide
      return (
        <g data-mark={role}>
          <rect x={x} y={corner.y} width={swatchSide} height={swatchSide} fill={label} />
          <text className="centred" x={x + swatchSide / 2} y={corner.y + swatchSide + 15}>
            {text.swatches[role]}
          </text>
        </g>
      )
    }
  }
  return null
}
