import OpenSeadragon from 'openseadragon'
import { useEffect, useRef } from 'react'
import type { Source } from '../api/client.ts'
import type { Look } from './useViewport.ts'

// OpenSeadragon writes a style into the page, which our policy forbids, unless it finds one of this name. It is for a
// focus that nothing here gets. Of no namespace, the element styles nothing.
document.head.append(document.createElementNS(null, 'style'))
document.head.lastElementChild!.setAttribute('data-openseadragon-mobile-css', '')

interface PictureProps {
  source: Source
  look: Look
  /** By how many pixels the picture is moved to lie over the board's. */
  shift?: { x: number; y: number }
  /** Loaded and not shown. */
  hidden?: boolean
  className?: string
  onError?(): void
  /** Whether all of it that is in view has come. */
  onDrawn?(drawn: boolean): void
  onSize?(size: { width: number; height: number }): void
}

/** A picture of any size where the look has it. The look decides, so that all pictures and marks move together. */
export const Picture = (props: PictureProps) =>
  props.source.tiles ? <Tiled {...props} /> : <Whole {...props} />

/** A picture that the browser can hold: it draws one that was fetched ahead at once. */
function Whole({
  source,
  look: { view },
  shift = { x: 0, y: 0 },
  hidden,
  className = '',
  onError,
  onSize,
  onDrawn,
}: PictureProps) {
  return (
    <div
      className={`pic ${className}`}
      style={{ visibility: hidden ? 'hidden' : undefined }}
      data-source={source.url}
    >
      <img
        alt=""
        draggable={false}
        src={source.url}
        decoding="sync"
        fetchPriority="high"
        onError={onError}
        onLoad={(e) => {
          onSize?.({ width: e.currentTarget.naturalWidth, height: e.currentTarget.naturalHeight })
          onDrawn?.(true)
        }}
        style={{
          ...(source.stretched && source.size),
          transform: `scale(${view.zoom}) translate(${shift.x - view.x}px,${shift.y - view.y}px)`,
          imageRendering: view.zoom * devicePixelRatio > 1 ? 'pixelated' : 'auto', // closer than that, a pixel is a square
        }}
      />
    </div>
  )
}

/** A picture that comes in tiles, as far as they are seen. */
function Tiled(props: PictureProps) {
  const { source, look, hidden = false, className = '' } = props
  const element = useRef<HTMLDivElement>(null),
    viewer = useRef<OpenSeadragon.Viewer>(null),
    latest = useRef(props)
  latest.current = props

  const place = () => {
    const {
        look: { view, picture },
        shift = { x: 0, y: 0 },
        hidden,
      } = latest.current,
      v = viewer.current
    if (!v?.isOpen() || hidden) return
    v.drawer.setImageSmoothingEnabled(view.zoom * devicePixelRatio <= 1) // closer than that, a pixel is a square
    // Its unit is the picture's width.
    v.viewport.zoomTo(
      (view.zoom * picture.width) / v.viewport.getContainerSize().x,
      undefined,
      true,
    )
    v.viewport.panTo(
      new OpenSeadragon.Point(
        (view.x - shift.x) / picture.width,
        (view.y - shift.y) / picture.width,
      ),
      true,
    )
  }

  useEffect(() => {
    const v = (viewer.current = OpenSeadragon({
      element: element.current!,
      drawer: 'canvas',
      showNavigationControl: false,
      mouseNavEnabled: false,
      tabIndex: '' as unknown as number, // takes no focus
      immediateRender: true,
      maxTilesPerFrame: 8,
      minPixelRatio: 0.9,
      crossOriginPolicy: false,
      timeout: 120_000, // the node's own limit: it makes tiles at low priority, which can take over 30 s under load
    }))
    const failed = () => latest.current.onError?.()
    v.addHandler('open', () => {
      const { x, y } = v.world.getItemAt(0).getContentSize()
      latest.current.onSize?.({ width: x, height: y })
      v.world
        .getItemAt(0)
        .addHandler('fully-loaded-change', (e) => latest.current.onDrawn?.(e.fullyLoaded))
      place()
    })
    v.addHandler('resize', place)
    v.addHandler('open-failed', failed)
    v.addHandler('tile-load-failed', failed)
    v.open({
      tileSource: {
        ...source.size,
        tileSize: 512,
        tileOverlap: 0,
        getTileUrl: (level: number, x: number, y: number) => `${source.tiles}/${level}/${x}_${y}`,
      },
    })
    return () => v.destroy()
  }, [source.url])

  useEffect(place, [look.view, look.picture.width, props.shift?.x, props.shift?.y, hidden])
  return (
    <div
      ref={element}
      className={`pic ${className}`}
      style={{ visibility: hidden ? 'hidden' : undefined }}
      data-source={source.url}
    />
  )
}
