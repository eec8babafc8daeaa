import { useEffect, useRef } from 'react'
import { shortName } from '../../api/enums.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { ProblemText } from '../../problems/ProblemText.tsx'
import type { Box, Point, ScreenedImage } from '../../wire.gen.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import type { Sample } from './samples.ts'

/** A training image, under its heatmap once it has been screened. */
export function Preview({
  sample: { preview, name, width },
  screened,
  boxes,
}: {
  sample: Sample
  screened?: ScreenedImage
  boxes?: Box[]
}) {
  const ref = useRef<HTMLCanvasElement>(null)
  useEffect(() => {
    const context = ref.current!.getContext('2d')!
    context.drawImage(preview, 0, 0)
    if (screened?.heatmapWidth) {
      context.drawImage(heatLayer(screened), 0, 0, preview.width, preview.height)
    }
    const scale = preview.width / width
    context.strokeStyle = '#ff5a3c'
    context.lineWidth = preview.width / 80
    for (const { x1, y1, x2, y2 } of boxes ?? []) {
      context.strokeRect(x1 * scale, y1 * scale, (x2 - x1) * scale, (y2 - y1) * scale)
    }
  }, [preview, screened, boxes])
  return (
    <canvas ref={ref} width={preview.width} height={preview.height} role="img" aria-label={name} />
  )
}

/** Shades what lies outside an outline. It belongs into an SVG in px of the sample. */
export function OutlineShade({ sample, outline = [] }: { sample: Sample; outline?: Point[] }) {
  const corners = outline.map(({ x, y }) => `${x} ${y}`).join(' ')
  return (
    corners && (
      <path fillRule="evenodd" d={`M0 0H${sample.width}V${sample.height}H0Z M${corners}Z`} />
    )
  )
}

/** Red from a score of 0.4 on, strongest at 0.7. */
function heatLayer({ heatmap, heatmapWidth }: ScreenedImage): OffscreenCanvas {
  const pixels = new ImageData(heatmapWidth, heatmap.length / heatmapWidth)
  const layer = new OffscreenCanvas(pixels.width, pixels.height)
  heatmap.forEach((score, i) =>
    pixels.data.set([255, 40, 20, 110 * Math.min((score - 0.4) / 0.3, 1)], 4 * i),
  )
  layer.getContext('2d')!.putImageData(pixels, 0, 0)
  return layer
}

export function Caption({ sample, screened }: { sample: Sample; screened?: ScreenedImage }) {
  const text = useTexts(texts)
  return (
    <>
      <span className="teach-caption">
        <span title={sample.name}>{sample.name}</span>
        {!!screened?.score && <b>{screened.score.toFixed(2)}</b>}
      </span>
      {screened?.misjudged && (
        <span className="teach-warning">{screened.defective ? text.missed : text.falseCall}</span>
      )}
      {screened?.doubtful && <span className="teach-warning">{text.doubtful}</span>}
      {screened?.smallDefect && <span className="teach-warning">{text.smallDefect}</span>}
      {screened?.warnings.map((warning) => (
        <span key={warning} className="teach-warning">
          {text.warning[shortName(warning, 'IMAGE_WARNING_')]}
        </span>
      ))}
      {screened?.guard ? (
        <ProblemText problem={{ code: screened.guard, text: screened.detail }} withoutLink />
      ) : (
        screened?.detail && <NodeText>{screened.detail}</NodeText>
      )}
    </>
  )
}
