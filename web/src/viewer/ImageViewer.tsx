import { useEffect, useLayoutEffect, useState, type ComponentProps, type ReactNode } from 'react'
import { isReduced, imageOf } from '../api/images.ts'
import { useApp } from '../app/context.ts'
import type { Texts } from '../i18n/index.ts'
import type { ImageStatus } from '../state/display.ts'
import type { ReviewItem } from '../state/item.ts'
import { QueuedImage } from '../ui/QueuedImage.tsx'
import type { Box } from '../wire.gen.ts'
import { BeltPart } from './BeltPart.tsx'
import { Heatmap } from './Heatmap.tsx'
import { ImageLayer, ImageLoading } from './ImageLayer.tsx'
import { arrangeLabels } from './labels.ts'
import { toCSSFilter, type Layers } from './layers.ts'
import { isZoomed, Minimap } from './Minimap.tsx'
import { DefectOverlay, MissedDefectOverlay, ScaleBar } from './overlays.tsx'
import { RegionOverlay } from './RegionOverlay.tsx'
import { useGestures } from './useGestures.ts'
import { useImageFailure, usePendingImage } from './useImage.ts'
import type { Reference } from './useReference.ts'
import type { Viewport } from './useViewport.ts'

interface PaneProps {
  item: ReviewItem
  reference?: Reference
  defectIndex: number
  viewport: Viewport
  layers: Layers
}

interface Props extends PaneProps {
  /** The reference has no pane, but can still be laid over the part. */
  hidesReference: boolean
  /** Dragging draws the box of a missed defect, and does not pan. */
  isDrawing: boolean
  onBoxDrawn(box: Box): void
}

/** The part beside its reference, with one viewport. Without a reference, the part has the whole width. */
export function ImageViewer({ hidesReference, isDrawing, onBoxDrawn, ...pane }: Props) {
  const { item, reference, defectIndex, viewport } = pane
  const { draftBox, handlers } = useGestures(viewport, isDrawing, onBoxDrawn)
  return (
    <div className={isDrawing ? 'image-viewer drawing' : 'image-viewer'} {...handlers}>
      <PartPane {...pane} draftBox={draftBox}>
        <Minimap item={item} defectIndex={defectIndex} viewport={viewport} />
      </PartPane>
      {reference && !hidesReference && (
        <ReferencePane {...pane} reference={reference}>
          {reference.source && isZoomed(viewport) && (
            <QueuedImage
              key={reference.source.url}
              className="minimap whole"
              alt=""
              src={reference.source.thumbnailURL}
            />
          )}
        </ReferencePane>
      )}
    </div>
  )
}

function PartPane(props: PaneProps & { draftBox?: Box; children: ReactNode }) {
  const { item, reference, defectIndex, viewport, layers, draftBox, children } = props
  const { t, snapshot, store } = useApp()
  const source = reference?.source
  const title = partPaneTitle(layers, reference, t)
  const missedBoxes = store.decisionsOf(item).missed.flatMap((disposition) => disposition.box ?? [])
  if (draftBox) missedBoxes.push(draftBox)
  useLayoutEffect(() => {
    const pane = viewport.paneRef.current!
    arrangeLabels(pane, pane.querySelectorAll('.pane-label, .scale-bar, .minimap, .box.missed'))
  })
  return (
    <div className="pane" role="figure" aria-label={t.thisPart} ref={viewport.paneRef}>
      <div className="adjusted" style={{ filter: toCSSFilter(layers.adjustments) }}>
        <PartImage key={item.id} item={item} viewport={viewport} />
        {source && (
          <ReferenceImage
            key={source.url}
            source={source}
            viewport={viewport}
            pose={reference.pose}
            hidden={!layers.flicker && !layers.difference}
            className={layers.flicker ? 'flicker' : 'difference'}
          />
        )}
      </div>
      {/* The marks would cover the text that stands in place of a missing image. */}
      {snapshot.display?.status !== 'missing' && (
        <>
          {layers.heatmap && !layers.flicker && (
            <Heatmap
              key={item.id}
              item={item}
              viewport={viewport}
              opacity={layers.heatmapOpacity}
            />
          )}
          {layers.boxes && <BeltPart item={item} viewport={viewport} />}
          {layers.boxes && <RegionOverlay item={item} viewport={viewport} />}
          <DefectOverlay
            item={item}
            defectIndex={defectIndex}
            viewport={viewport}
            showAll={layers.boxes}
          />
          <MissedDefectOverlay boxes={missedBoxes} viewport={viewport} />
        </>
      )}
      <ScaleBar item={item} viewport={viewport} />
      <span className="pane-label" key={`${title} ${item.id}`}>
        {title} <span data-testid="serial">{item.result.frame?.serial}</span>
        {isReduced(item.result) && <span>{t.reducedImage}</span>}
      </span>
      {children}
    </div>
  )
}

function ReferencePane(props: PaneProps & { reference: Reference; children: ReactNode }) {
  const { item, reference, defectIndex, viewport, layers, children } = props
  const { t } = useApp()
  const { source, pose } = reference
  const title = t[reference.kind]
  return (
    <div className="pane" role="figure" aria-label={title}>
      <div className="adjusted" style={{ filter: toCSSFilter(layers.adjustments) }}>
        {source ? (
          <ReferenceImage key={source.url} source={source} viewport={viewport} pose={pose} />
        ) : (
          <ImageLoading />
        )}
      </div>
      <DefectOverlay item={item} defectIndex={defectIndex} viewport={viewport} showAll={false} />
      <span className="pane-label" key={title}>
        {title}
        <span>{pose && t.aligned}</span>
      </span>
      {children}
    </div>
  )
}

function partPaneTitle(layers: Layers, reference: Reference | undefined, t: Texts): string {
  if (reference?.source && layers.flicker) return t[reference.kind]
  return reference?.source && layers.difference ? t.difference : t.thisPart
}

/** A template that is fetched again after a failure. */
function ReferenceImage(props: ComponentProps<typeof ImageLayer>) {
  const { t } = useApp()
  const [failed, setFailed] = useImageFailure()
  if (!failed) return <ImageLayer {...props} onError={() => setFailed(true)} />
  return !props.hidden && <p className="image-problem">{t.imageUnreadable}</p>
}

type ImageProblem = 'imagePending' | 'imageDeleted' | 'imageLost' | 'imageUnreadable'

function findImageProblem(item: ReviewItem, failed: boolean): ImageProblem | undefined {
  switch (item.result.image?.state) {
    case 'IMAGE_STATE_PENDING':
      return 'imagePending'
    case 'IMAGE_STATE_SHED':
      return 'imageDeleted'
    case 'IMAGE_STATE_KEPT':
      return failed ? 'imageUnreadable' : undefined
    default:
      return 'imageLost'
  }
}

function toImageStatus(problem: ImageProblem | undefined, isDrawn: boolean): ImageStatus {
  if (problem) return problem === 'imagePending' ? 'loading' : 'missing'
  return isDrawn ? 'drawn' : 'loading'
}

/** The part's image, or why there is none. It reports to the store what is on the screen. */
function PartImage({ item, viewport }: { item: ReviewItem; viewport: Viewport }) {
  const { t, snapshot, store } = useApp()
  const [failed, setFailed] = useImageFailure()
  const [isDrawn, setIsDrawn] = useState(false)
  usePendingImage(item)

  const { sceneID } = snapshot
  const problem = findImageProblem(item, failed)
  const status = toImageStatus(problem, isDrawn)
  useEffect(() => {
    // A hidden tab gets no animation frames, so nothing counts as seen there.
    const frame = requestAnimationFrame(() =>
      store.dispatch({
        type: 'imageDisplayed',
        sceneID,
        display: { status, since: performance.now() },
      }),
    )
    return () => cancelAnimationFrame(frame)
  }, [store, sceneID, status])

  const onError = () => {
    setFailed(true)
    setIsDrawn(false)
    store.dispatch({ type: 'reloadRequested', id: item.id }) // the result's image state says why
  }
  if (!problem) {
    return (
      <ImageLayer
        source={imageOf(item.result)}
        viewport={viewport}
        onSize={viewport.setMeasuredSize}
        onDrawn={setIsDrawn}
        onError={onError}
      />
    )
  }
  return (
    <div className="image-problem">
      <b>{t[problem]}</b>
      <span>{t[`${problem}Hint`]}</span>
      {status === 'missing' && item.defects.length > 0 && store.needsReview(item) && (
        <span>{t.defectWithoutImage}</span>
      )}
      {failed && (
        <button className="button-secondary" onClick={() => setFailed(false)}>
          {t.tryAgain}
        </button>
      )}
    </div>
  )
}
