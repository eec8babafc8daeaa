import { useEffect, useRef } from 'react'
import { shortName } from '../../api/enums.ts'
import type { ScreenedImage } from '../../wire.gen.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import type { Sample } from './samples.ts'

/** A training image, under its heatmap once it has been screened. */
export function Preview({
  sample: { preview, name },
  screened,
}: {
  sample: Sample
  screened?: ScreenedImage
}) {
  const ref = useRef<HTMLCanvasElement>(null)
  useEffect(() => {
    const context = ref.current!.getContext('2d')!
    context.drawImage(preview, 0, 0)
    if (screened?.heatmapWidth) {
      context.drawImage(heatLayer(screened), 0, 0, preview.width, preview.height)
    }
  }, [preview, screened])
  return (
    <canvas ref={ref} width={preview.width} height={preview.height} role="img" aria-label={name} />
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
        {!!screened?.heatmapWidth && <b>{screened.score.toFixed(2)}</b>}
      </span>
      {screened?.warnings.map((warning) => (
        <span key={warning} className="teach-warning" title={screened.detail}>
          {text.warning[shortName(warning, 'IMAGE_WARNING_')]}
        </span>
      ))}
    </>
  )
}
