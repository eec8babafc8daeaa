import { useLayoutEffect, useRef, useState, type RefObject } from 'react'
import type { Board } from '../state/item.ts'
import { around, kept, whole, zoomed, type Mode, type Size, type View } from './geometry.ts'

/** How the operator looks at the pictures: one view for both panes. It follows the chosen defect and keeps its zoom. */
export interface Look {
  pane: RefObject<HTMLDivElement | null>
  size: Size
  picture: Size
  view: View
  /** Picture pixels to CSS pixels, as a factor. */
  zoom(factor: number, px?: number, py?: number): void
  pan(dx: number, dy: number): void
  /** Puts a point of the picture into the middle. */
  centre(x: number, y: number): void
  /** Says how large the picture is, where its result does not. */
  measured(size: Size): void
  /** The whole board; asked again, back to the defect. */
  whole(): void
  pixels(): void
}

export function useLook(board: Board | undefined, call: number): Look {
  const pane = useRef<HTMLDivElement>(null)
  const [size, setSize] = useState<Size>({ width: 1, height: 1 })
  const [mode, setMode] = useState<Mode>('defect')
  const [view, setView] = useState<View>({ x: 0, y: 0, zoom: 1 })
  const [measured, setMeasured] = useState({ of: '', width: 1, height: 1 })
  const image = board?.result.image
  const picture =
    image?.width && image.height
      ? { width: image.width, height: image.height }
      : measured.of === board?.id
        ? measured
        : { width: 1, height: 1 }
  const box = board?.calls[call]?.box
  const shown = board !== undefined

  useLayoutEffect(() => {
    if (!pane.current) return
    const watch = new ResizeObserver(([e]) =>
      setSize({ width: e.contentRect.width || 1, height: e.contentRect.height || 1 }),
    )
    watch.observe(pane.current)
    return () => watch.disconnect()
  }, [shown])

  // The board's newer states have the same picture and the same boxes: they move nothing.
  const place = [board?.id, call, size.width, size.height, picture.width].join()
  const seen = useRef(place)
  useLayoutEffect(() => {
    const moved = seen.current !== place
    seen.current = place
    if (mode === 'kept') {
      // What the operator chose by hand stands until there is another defect to look at.
      if (moved)
        setView((v) =>
          kept(
            box ? { x: (box.x1 + box.x2) / 2, y: (box.y1 + box.y2) / 2, zoom: v.zoom } : v,
            picture,
            size,
          ),
        )
    } else setView(mode === 'defect' && box ? around(box, picture, size) : whole(picture, size))
  }, [place, mode])

  return {
    pane,
    size,
    picture,
    view,
    zoom(factor, px = size.width / 2, py = size.height / 2) {
      setMode('kept')
      setView((v) => zoomed(v, factor, px, py, picture, size))
    },
    pan: (dx, dy) =>
      setView((v) => kept({ ...v, x: v.x - dx / v.zoom, y: v.y - dy / v.zoom }, picture, size)),
    centre(x, y) {
      setMode('kept')
      setView((v) => kept({ ...v, x, y }, picture, size))
    },
    measured: ({ width, height }) => setMeasured({ of: board?.id ?? '', width, height }),
    whole: () => setMode((m) => (m === 'whole' ? 'defect' : 'whole')),
    pixels() {
      setMode('kept')
      setView((v) => kept({ ...v, zoom: 1 / devicePixelRatio }, picture, size))
    },
  }
}
