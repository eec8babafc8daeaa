import { useEffect, useRef } from 'react'
import type { Board } from '../state/item.ts'
import { colourise } from './colormap.ts'
import { heatmapURL } from '../api/client.ts'
import { useFailure } from './useImage.ts'
import type { Look } from './useViewport.ts'

export function Heatmap({
  board,
  look: { view, size },
  opacity,
}: {
  board: Board
  look: Look
  opacity: number
}) {
  const canvas = useRef<HTMLCanvasElement>(null),
    [failed, setFailed] = useFailure()
  const area = board.result.judgements.find((j) => j.heatmap)?.heatmap?.area
  useEffect(() => {
    if (!area || failed) return
    const grey = Object.assign(new Image(), { src: heatmapURL(board.id) })
    grey.decode().then(
      () => {
        const { width, height } = grey,
          context =
            canvas.current && Object.assign(canvas.current, { width, height }).getContext('2d')
        if (!context) return
        context.drawImage(grey, 0, 0)
        const pixels = context.getImageData(0, 0, width, height)
        colourise(pixels.data)
        context.putImageData(pixels, 0, 0)
      },
      () => setFailed(true),
    )
  }, [!area, failed])
  if (!area) return
  const x = size.width / 2 + (area.x1 - view.x) * view.zoom,
    y = size.height / 2 + (area.y1 - view.y) * view.zoom
  return (
    <canvas
      ref={canvas}
      className="heatmap"
      data-testid="heatmap"
      style={{
        opacity,
        width: area.x2 - area.x1,
        height: area.y2 - area.y1,
        transform: `translate(${x}px,${y}px) scale(${view.zoom})`,
      }}
    />
  )
}
