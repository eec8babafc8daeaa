import OpenSeadragon from 'openseadragon'
import { useEffect, useRef, useState, type SyntheticEvent } from 'react'
import type { ImageSource } from '../api/images.ts'
import { useApp } from '../app/context.ts'
import { useLatest } from '../ui/hooks.ts'
import '../ui/loading.css'
import type { Size } from './geometry.ts'
import { identity, type Pose } from './pose.ts'
import type { Viewport } from './useViewport.ts'

// OpenSeadragon inserts a style element, which the content security policy forbids, unless it finds one with this
// attribute. It only styles a focus that no image gets here. Without a namespace, this element has no effect.
const styleMarker = document.createElementNS(null, 'style')
styleMarker.setAttribute('data-openseadragon-mobile-css', '')
document.head.append(styleMarker)

interface Props {
  source: ImageSource
  viewport: Viewport
  /** Aligns it with the part's image. An image in tiles is moved, but not turned. */
  pose?: Pose
  /** It is loaded, but not shown. */
  hidden?: boolean
  className?: string
  onError?(): void
  /** Reports whether its visible area is completely loaded. */
  onDrawn?(drawn: boolean): void
  onSize?(size: Size): void
}

/** An image of any size. The viewport positions it, so that all images and overlays move together. */
export function ImageLayer(props: Props) {
  const [drawnURL, setDrawnURL] = useState('')
  const { url, tileURL } = props.source
  const Layer = tileURL ? TiledImage : PlainImage
  const onDrawn = (drawn: boolean) => {
    if (drawn) setDrawnURL(url)
    props.onDrawn?.(drawn)
  }
  return (
    <>
      <Layer {...props} onDrawn={onDrawn} />
      {drawnURL !== url && !props.hidden && <ImageLoading />}
    </>
  )
}

export function ImageLoading() {
  return <span className="image-loading">{useApp().t.loading}</span>
}

/** Above 1:1, an image pixel is drawn as a square. */
const isMagnified = ({ transform }: Viewport) => transform.zoom * devicePixelRatio > 1

const containerProps = ({ source, hidden, className = '' }: Props) => ({
  className: `image-layer ${className}`,
  style: { visibility: hidden ? ('hidden' as const) : undefined },
  'data-source': source.url,
})

/** An img element, which draws a prefetched image at once. */
function PlainImage(props: Props) {
  const { source, viewport, pose = identity } = props
  const { x, y, zoom } = viewport.transform
  const onLoad = ({ currentTarget }: SyntheticEvent<HTMLImageElement>) => {
    props.onSize?.({ width: currentTarget.naturalWidth, height: currentTarget.naturalHeight })
    props.onDrawn?.(true)
  }
  return (
    <div {...containerProps(props)}>
      <img
        alt=""
        draggable={false}
        src={source.url}
        decoding="sync"
        fetchPriority="high"
        onError={props.onError}
        onLoad={onLoad}
        style={{
          ...(source.stretched && source.size),
          transform: `scale(${zoom}) translate(${pose.x - x}px,${pose.y - y}px) rotate(${pose.angle}deg)`,
          imageRendering: isMagnified(viewport) ? 'pixelated' : 'auto',
        }}
      />
    </div>
  )
}

function applyViewport(
  viewer: OpenSeadragon.Viewer | null,
  { viewport, pose = identity, hidden }: Props,
): void {
  if (!viewer?.isOpen() || hidden) return
  viewer.drawer.setImageSmoothingEnabled(!isMagnified(viewport))

  // OpenSeadragon measures in image widths.
  const { x, y, zoom } = viewport.transform
  const { width } = viewport.imageSize
  viewer.viewport.zoomTo((zoom * width) / viewer.viewport.getContainerSize().x, undefined, true)
  viewer.viewport.panTo(new OpenSeadragon.Point((x - pose.x) / width, (y - pose.y) / width), true)
}

/** A deep-zoom image, which loads only the visible tiles. */
function TiledImage(props: Props) {
  const { source, viewport, pose, hidden } = props
  const container = useRef<HTMLDivElement>(null)
  const viewerRef = useRef<OpenSeadragon.Viewer>(null)
  const latest = useLatest(props)

  useEffect(() => {
    const viewer = OpenSeadragon({
      element: container.current!,
      drawer: 'canvas',
      showNavigationControl: false,
      mouseNavEnabled: false,
      tabIndex: '' as unknown as number, // takes no focus
      immediateRender: true,
      maxTilesPerFrame: 8,
      minPixelRatio: 0.9,
      crossOriginPolicy: false,
      timeout: 120_000, // the node's own limit: it makes tiles at low priority, which can take over 30 s under load
    })
    viewerRef.current = viewer

    viewer.addHandler('open', () => {
      const image = viewer.world.getItemAt(0)
      const { x: width, y: height } = image.getContentSize()
      latest.current.onSize?.({ width, height })
      image.addHandler('fully-loaded-change', (event) =>
        latest.current.onDrawn?.(event.fullyLoaded),
      )
      applyViewport(viewer, latest.current)
    })
    viewer.addHandler('resize', () => applyViewport(viewer, latest.current))
    viewer.addHandler('open-failed', () => latest.current.onError?.())
    viewer.addHandler('tile-load-failed', () => latest.current.onError?.())
    viewer.open({
      tileSource: {
        ...source.size,
        tileSize: 512,
        tileOverlap: 0,
        getTileUrl: (level: number, x: number, y: number) => source.tileURL!(level, `${x}_${y}`),
      },
    })
    return () => viewer.destroy()
  }, [source.url])

  useEffect(
    () => applyViewport(viewerRef.current, latest.current),
    [latest, viewport.transform, viewport.imageSize.width, pose?.x, pose?.y, hidden],
  )
  return <div ref={container} {...containerProps(props)} />
}
