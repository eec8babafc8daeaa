import type { MouseEvent } from 'react'
import { imageOf } from '../api/images.ts'
import { useApp } from '../app/context.ts'
import type { ReviewItem } from '../state/item.ts'
import { QueuedImage } from '../ui/QueuedImage.tsx'
import { centerOf, fitImage } from './geometry.ts'
import { useImageFailure } from './useImage.ts'
import type { Viewport } from './useViewport.ts'

/** CSS pixels. */
const maxSide = 150

interface Props {
  item: ReviewItem
  defectIndex: number
  viewport: Viewport
}

export const isZoomed = ({ transform, imageSize, paneSize }: Viewport) =>
  transform.zoom >= 1.1 * fitImage(imageSize, paneSize).zoom

/** The whole image, with all its defects and the visible area. A click pans there. */
export function Minimap({ item, defectIndex, viewport }: Props) {
  const { transform, paneSize, imageSize } = viewport
  const { t } = useApp()
  const [failed, setFailed] = useImageFailure()
  const hasImage = imageSize.width > 1 && item.result.image?.state === 'IMAGE_STATE_KEPT'
  if (!hasImage || !isZoomed(viewport)) return null

  const side = Math.min(maxSide, paneSize.width / 3, paneSize.height / 3)
  const scale = side / Math.max(imageSize.width, imageSize.height)
  const panTo = (event: MouseEvent<HTMLButtonElement>) => {
    const { left, top } = event.currentTarget.getBoundingClientRect()
    viewport.centerOn({ x: (event.clientX - left) / scale, y: (event.clientY - top) / scale })
  }

  const width = paneSize.width / transform.zoom
  const height = paneSize.height / transform.zoom
  return (
    <button
      className="minimap"
      aria-label={t.minimap}
      onClick={panTo}
      style={{ width: imageSize.width * scale, height: imageSize.height * scale }}
    >
      {!failed && (
        <QueuedImage
          key={item.id}
          alt=""
          draggable={false}
          src={imageOf(item.result).thumbnailURL}
          onError={() => setFailed(true)}
        />
      )}
      <svg viewBox={`0 0 ${imageSize.width} ${imageSize.height}`} aria-hidden="true">
        {item.defects.map((defect, index) => {
          const { x, y } = centerOf(defect.box)
          const radius = index === defectIndex ? 5 : 3
          return (
            <circle
              key={index}
              cx={x}
              cy={y}
              r={radius / scale}
              className={`verdict-${defect.verdict}`}
            />
          )
        })}
        <rect
          x={transform.x - width / 2}
          y={transform.y - height / 2}
          width={width}
          height={height}
        />
      </svg>
    </button>
  )
}
