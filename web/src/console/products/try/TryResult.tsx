import { useMemo } from 'react'
import { previewURL } from '../../../api/images.ts'
import { useApp } from '../../../app/context.ts'
import { formatValues } from '../../../details/values.ts'
import { builtInLabel } from '../../../i18n/index.ts'
import { hasScore, parseVerdict } from '../../../state/item.ts'
import { kindOf } from '../../../state/kind.ts'
import { VerdictBadge } from '../../../ui/badges.tsx'
import { applyColormap } from '../../../viewer/colormap.ts'
import { FoundEdges } from '../../../viewer/FoundEdges.tsx'
import { identity, toFrame } from '../../../viewer/pose.ts'
import type { Defect, Judgement, RegionResult, TryImageResponse } from '../../../wire.gen.ts'
import { Note } from '../../ui/layout.tsx'
import { Table } from '../../ui/Table.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import type { TestImage } from './api.ts'
import { texts } from './i18n/index.ts'
import { cornersOf, Stage, toPoints, useBitmap, useImageViewport, type Layer } from './Stage.tsx'
import { useAnswer } from './useAnswer.ts'

/** The widest view that the node makes. Pixels. */
const maxViewWidth = 4096

interface Props {
  image: TestImage
  /** Absent while there is no answer for this image. */
  response?: TryImageResponse
  /** The response is for the recipe before its last edit. */
  stale?: boolean
}

/** A test image with what was found on it, its verdict, and a row for each tool's region. */
export function TryResult({ image, response, stale }: Props) {
  return (
    <div className="try-result" aria-busy={stale}>
      <MarkedImage image={image} response={response} />
      {response && <Findings response={response} stale={stale} />}
    </div>
  )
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

function poseOf({ imageStats: stats }: Judgement) {
  return stats?.pose ?? (stats?.aligned ? { x: stats.shiftX, y: stats.shiftY, angle: 0 } : identity)
}

function MarkedImage({ image, response }: Props) {
  const text = useTexts(texts)
  const judgement = response?.judgement
  const source = 'file' in image ? image.file : previewURL(image.result, maxViewWidth)
  const { value: bitmap } = useBitmap(source)
  const called = judgement?.defects.filter((defect) => defect.called) ?? []
  // If no model has called anything, the map would only tint what is slightly unusual.
  const byModel = called.some((defect) => defect.count || hasScore(defect, judgement!))
  const heatmap = byModel ? judgement?.heatmap : undefined
  const heat = useAnswer(
    useMemo(() => (heatmap?.png ? () => colourHeatmap(heatmap.png) : undefined), [heatmap]),
  )
  const stats = judgement?.imageStats
  const viewport = useImageViewport(stats?.width ? stats : (bitmap ?? { width: 1, height: 1 }))
  const layers = useMemo(() => {
    const all: Layer[] = bitmap ? [{ picture: bitmap }] : []
    if (heat.value && !heat.pending) {
      all.push({ picture: heat.value, area: heatmap?.area ?? undefined, opacity: 0.45 })
    }
    return all
  }, [bitmap, heat.value, heat.pending])

  const outlineOf = (name: string) => {
    const corners = response!.regions.find((region) => region.name === name)?.polygon ?? []
    const pose = poseOf(judgement!)
    return corners.map((corner) => toFrame(pose, corner))
  }
  const outlines = [
    ...(judgement?.regions ?? []).map(({ name, verdict }) => ({
      corners: outlineOf(name),
      className: `region verdict-${parseVerdict(verdict)}`,
    })),
    ...called.map(({ box, verdict }) => ({
      corners: box ? cornersOf(box) : [],
      className: `box verdict-${parseVerdict(verdict)}`,
    })),
  ]
  return (
    <Stage label={text.marked} viewport={viewport} layers={layers}>
      {outlines.map(({ corners, className }, i) => (
        <g key={i}>
          <polygon className="halo" points={toPoints(viewport, corners)} />
          <polygon className={className} points={toPoints(viewport, corners)} />
        </g>
      ))}
      <FoundEdges regions={judgement?.regions ?? []} viewport={viewport} />
    </Stage>
  )
}

const milliseconds = (duration?: string | null) => 1000 * parseFloat(duration ?? '0')

/** Without the wait behind the line's frames. */
export function computeTime({ timings: t }: Judgement): number {
  const stages = [t?.decode, t?.computeInput, t?.computeInfer, t?.computeOutput]
  return Math.ceil(stages.reduce((sum, stage) => sum + milliseconds(stage), 0))
}

type Row = Pick<RegionResult, 'name' | 'tool' | 'verdict' | 'score' | 'model' | 'values'>

function Findings({ response, stale }: { response: TryImageResponse; stale?: boolean }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { judgement } = response
  const { defects, regions, imageStats } = judgement
  const verdict = parseVerdict(judgement.verdict)
  const took = computeTime(judgement)
  const budget = milliseconds(response.budget)

  const whole: Row = {
    name: '',
    tool: judgement.model?.name ?? '',
    model: judgement.model,
    values: [],
    verdict: judgement.verdict,
    score: Math.max(0, ...defects.map((defect) => defect.score)),
  }
  const rows: Row[] = regions.length > 0 || verdict === 'UNDETERMINED' ? regions : [whole]
  const describe = (defect: Defect) =>
    builtInLabel(kindOf(defect), t) + (defect.count ? `: ${defect.count.class}` : '')
  const foundIn = (row: Row) => {
    const own = defects.filter((d) => d.called && (!row.name || d.region === row.name))
    return [...new Set([formatValues(row.values, t, '\n'), ...own.map(describe)])]
      .filter(Boolean)
      .join('\n')
  }
  return (
    <div className="findings">
      <p className="summary" role="status">
        <span data-testid="try-verdict" data-verdict={stale ? undefined : verdict}>
          <VerdictBadge verdict={verdict} />
        </span>
        {took > 0 && (
          <span className={took > budget ? 'error' : 'muted'}>{text.took(took, budget)}</span>
        )}
      </p>
      {judgement.detail && (verdict === 'UNDETERMINED' || rows.length === 0) && (
        <p lang="en">{judgement.detail}</p>
      )}
      {regions.some(({ warning }) => warning === 'overexposed') && (
        <Note tone="warning">{t.overexposed}</Note>
      )}
      {regions.some(({ warning }) => warning === 'unsigned') && (
        <Note tone="warning">{t.unsigned}</Note>
      )}
      {imageStats?.pose && (
        <p className="muted">
          {text.located(imageStats.pose.angle.toFixed(1), imageStats.pose.score.toFixed(2))}
        </p>
      )}
      {rows.length > 0 && (
        <Table
          label={text.results}
          rows={rows}
          keyOf={(row) => row.name}
          empty=""
          columns={[
            {
              title: text.region,
              cell: (row) => (
                <>
                  <b>{row.name || text.wholeImage}</b>
                  {row.tool !== row.name && <div className="muted">{row.tool}</div>}
                </>
              ),
            },
            {
              title: text.result,
              cell: (row) => (
                <>
                  <VerdictBadge verdict={parseVerdict(row.verdict)} />
                  <div className="found">{foundIn(row)}</div>
                </>
              ),
            },
            {
              title: text.score,
              kind: 'number',
              cell: (row) => (row.model?.name ? row.score.toFixed(2) : '–'),
            },
          ]}
        />
      )}
    </div>
  )
}
