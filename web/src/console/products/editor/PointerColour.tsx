// Shows the colour of the pixel under the pointer, in the units of a colour's range.
import { useEffect, useState } from 'react'
import { paneToImage, type Point } from '../../../viewer/geometry.ts'
import type { Viewport } from '../../../viewer/useViewport.ts'
import { useTexts } from '../../ui/useTexts.ts'
import { texts } from './tools/colour_area/i18n/index.ts'

/** CSS pixels. */
const box = { width: 150, height: 64, gap: 18 }

/** Hue in degrees, saturation in percent, and brightness from 0 to 255. Mirrors hsvOf of the tool colour_area. */
function hsvOf([red, green, blue]: number[]): number[] {
  const top = Math.max(red, green, blue)
  const chroma = top - Math.min(red, green, blue)
  if (chroma === 0) return [0, 0, top]
  const sixths = [
    (green - blue) / chroma + 6,
    (blue - red) / chroma + 2,
    (red - green) / chroma + 4,
  ][[red, green, blue].indexOf(top)]
  return [Math.round(60 * sixths) % 360, Math.round((100 * chroma) / top), top]
}

function pixelOf(bitmap: ImageBitmap, x: number, y: number): number[] {
  const pen = new OffscreenCanvas(1, 1).getContext('2d', { willReadFrequently: true })!
  pen.drawImage(bitmap, Math.floor(x), Math.floor(y), 1, 1, 0, 0, 1, 1)
  return [...pen.getImageData(0, 0, 1, 1).data]
}

export function PointerColour({ bitmap, viewport }: { bitmap: ImageBitmap; viewport: Viewport }) {
  const text = useTexts(texts)
  const { paneRef, paneSize, imageSize, transform } = viewport
  const [at, setAt] = useState<Point>()
  useEffect(() => {
    const pane = paneRef.current!
    const listening = new AbortController()
    const follow = ({ clientX, clientY, buttons }: PointerEvent) => {
      const { left, top } = pane.getBoundingClientRect()
      setAt(buttons ? undefined : { x: clientX - left, y: clientY - top })
    }
    pane.addEventListener('pointermove', follow, listening)
    pane.addEventListener('pointerleave', () => setAt(undefined), listening)
    return () => listening.abort()
  }, [])
  if (!at) return null
  // This function clamps a point to the image, so a point beside the image lies on its border.
  const { x, y } = paneToImage(transform, at, imageSize, paneSize)
  if (x <= 0 || y <= 0 || x >= imageSize.width || y >= imageSize.height) return null
  const scale = bitmap.width / imageSize.width
  const [red, green, blue] = pixelOf(bitmap, x * scale, y * scale)
  const beside = (pointer: number, length: number, room: number) =>
    pointer + box.gap + length < room ? pointer + box.gap : pointer - box.gap - length
  return (
    <foreignObject
      className="pointer-colour"
      x={beside(at.x, box.width, paneSize.width)}
      y={beside(at.y, box.height, paneSize.height)}
      width={box.width}
      height={box.height}
    >
      <div>
        <i style={{ background: `rgb(${red} ${green} ${blue})` }} />
        {text.colourAt(hsvOf([red, green, blue]))}
      </div>
    </foreignObject>
  )
}
