import { useEffect, useMemo, useRef, useState, type RefObject } from 'react'
import { shortName } from '../../api/enums.ts'
import { fetchBlob } from '../../api/http.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { ProblemText } from '../../problems/ProblemText.tsx'
import type { Size } from '../../viewer/geometry.ts'
import type { Box, Point, ScreenedImage } from '../../wire.gen.ts'
import { pictureOf } from '../products/try/api.ts'
import { decodeImage } from '../products/try/formats.ts'
import { useAnswer } from '../products/try/useAnswer.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { useSize, type Sample } from './samples.ts'

/** Loads a sample's picture once its canvas comes into view, because a product may have hundreds. */
function usePicture({ image }: Sample, width: number, canvas: RefObject<HTMLCanvasElement | null>) {
  const [isSeen, setSeen] = useState(false)
  useEffect(() => {
    const observer = new IntersectionObserver(
      (all) => all.some((it) => it.isIntersecting) && setSeen(true),
    )
    observer.observe(canvas.current!)
    return () => observer.disconnect()
  }, [])
  const load = async (signal: AbortSignal) => {
    const source = pictureOf(image, width)
    if (typeof source === 'string') return decodeImage(await fetchBlob(source, signal))
    return decodeImage(source, { resizeWidth: width, resizeQuality: 'high' })
  }
  const { value, pending } = useAnswer(useMemo(() => (isSeen ? load : undefined), [image, isSeen]))
  return pending ? undefined : value
}

interface Props {
  sample: Sample
  screened?: ScreenedImage
  boxes?: Box[]
  /** The sample's size, for a large picture in which a small defect shows. */
  size?: Size
}

/** A training image, under its heatmap once it has been screened. */
export function Preview({ sample, screened, boxes = [], size }: Props) {
  const ref = useRef<HTMLCanvasElement>(null)
  const picture = usePicture(sample, size ? Math.min(size.width, 1600) : 360, ref)
  const original = useSize(picture && boxes.length > 0 ? sample : undefined).size
  useEffect(() => {
    const { width = 1, height = 1 } = picture ?? {}
    const context = Object.assign(ref.current!, { width, height }).getContext('2d')!
    if (!picture) return
    context.drawImage(picture, 0, 0)
    if (screened?.heatmapWidth) context.drawImage(heatLayer(screened), 0, 0, width, height)
    if (!original) return
    const scale = width / original.width
    context.strokeStyle = '#ff5a3c'
    context.lineWidth = width / 80
    for (const { x1, y1, x2, y2 } of boxes) {
      context.strokeRect(x1 * scale, y1 * scale, (x2 - x1) * scale, (y2 - y1) * scale)
    }
  }, [picture, screened, original, JSON.stringify(boxes)])
  const style = size && { aspectRatio: size.width / size.height }
  return <canvas ref={ref} style={style} role="img" aria-label={sample.name} />
}

/** Shades what lies outside an outline. It belongs into an SVG in px of the sample. */
export function OutlineShade({ size, outline = [] }: { size: Size; outline?: Point[] }) {
  const corners = outline.map(({ x, y }) => `${x} ${y}`).join(' ')
  return (
    corners && <path fillRule="evenodd" d={`M0 0H${size.width}V${size.height}H0Z M${corners}Z`} />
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
