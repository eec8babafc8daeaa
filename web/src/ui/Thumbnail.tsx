import { previewURL } from '../api/images.ts'
import type { ReviewItem } from '../state/item.ts'
import { squareAround } from '../viewer/geometry.ts'
import { useImageFailure } from '../viewer/useImage.ts'
import type { Box } from '../wire.gen.ts'
import { QueuedImage } from './QueuedImage.tsx'

interface Props {
  item: ReviewItem
  box?: Box
  /** Device pixels. */
  width?: number
  onLoad?(): void
}

/** The image around a box. It shows the whole image if there is no box, or if no square crop holds it. */
export function Thumbnail({ item, box, width = 112, onLoad }: Props) {
  const { image } = item.result
  const [failed, setFailed] = useImageFailure()
  if (image?.state !== 'IMAGE_STATE_KEPT' || failed) return <span className="thumbnail" />

  const fits =
    box && Math.max(box.x2 - box.x1, box.y2 - box.y1) < Math.min(image.width, image.height)
  const url = previewURL(item.id, width, fits ? squareAround(box, image) : undefined)
  return (
    <QueuedImage
      key={url}
      className="thumbnail"
      alt=""
      src={url}
      onLoad={onLoad}
      onError={() => setFailed(true)}
    />
  )
}
