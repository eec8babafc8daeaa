import { useEffect, useRef } from 'react'
import { heatmapURL } from '../api/images.ts'
import type { ReviewItem } from '../state/item.ts'
import { applyColormap } from './colormap.ts'
import { imageToPane } from './geometry.ts'
import { useImageFailure } from './useImage.ts'
import type { Viewport } from './useViewport.ts'

function drawInColor(canvas: HTMLCanvasElement | null, gray: HTMLImageElement): void {
  const context = canvas?.getContext('2d')
  if (!canvas || !context) return
  canvas.width = gray.width
  canvas.height = gray.height
  context.drawImage(gray, 0, 0)

  const pixels = context.getImageData(0, 0, gray.width, gray.height)
  applyColormap(pixels.data)
  context.putImageData(pixels, 0, 0)
}

/** Needs the item's id as its key. */
export function Heatmap({
  item,
  viewport,
  opacity,
}: {
  item: ReviewItem
  viewport: Viewport
  opacity: number
}) {
  const canvas = useRef<HTMLCanvasElement>(null)
  const [failed, setFailed] = useImageFailure()
  const area = item.result.judgements.find((j) => j.heatmap)?.heatmap?.area
  const hasHeatmap = !!area
  useEffect(() => {
    if (!hasHeatmap || failed) return
    const gray = new Image()
    gray.src = heatmapURL(item.id)
    gray.decode().then(
      () => drawInColor(canvas.current, gray),
      () => setFailed(true),
    )
  }, [hasHeatmap, failed])
  if (!area) return null

  const { x, y } = imageToPane(viewport.transform, area, viewport.paneSize)
  const style = {
    opacity,
    width: area.x2 - area.x1,
    height: area.y2 - area.y1,
    transform: `translate(${x}px,${y}px) scale(${viewport.transform.zoom})`,
  }
  return <canvas ref={canvas} className="heatmap" data-testid="heatmap" style={style} />
}
