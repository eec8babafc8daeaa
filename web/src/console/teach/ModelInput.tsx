import { useEffect, useRef, useState } from 'react'
import { Fold } from '../../ui/Fold.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import type { Box, Point, TeachingReport } from '../../wire.gen.ts'
import { cornersOf } from '../products/try/Stage.tsx'
import { Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { BoxEditor } from './BoxEditor.tsx'
import { texts } from './i18n/index.ts'
import { OutlineShade, Preview } from './Preview.tsx'
import { useSize, type Sample } from './samples.ts'
import type { Settings, Teaching } from './useTeaching.ts'

/** As teach.MinDefectPixels. */
const minDefectPixels = 3

interface Props {
  report: TeachingReport
  teaching: Teaching
}

/** Draws a base64 PNG at its own resolution. */
function Pixels({ png, label }: { png: string; label: string }) {
  const ref = useRef<HTMLCanvasElement>(null)
  useEffect(() => {
    const canvas = ref.current!
    const bytes = Uint8Array.from(atob(png), (character) => character.charCodeAt(0))
    void createImageBitmap(new Blob([bytes])).then((image) => {
      canvas.width = image.width
      canvas.height = image.height
      canvas.getContext('2d')!.drawImage(image, 0, 0)
      image.close()
    })
  }, [png])
  return <canvas ref={ref} className="teach-pixels" role="img" aria-label={label} />
}

/** An image as the model sees it, and the size of the defects that the model may not see. */
export function ModelInput({ report, teaching, pxPerMm }: Props & { pxPerMm?: number }) {
  const text = useTexts(texts)
  const [isLarge, setLarge] = useState(false)
  const { inputImage, pixelSize, pixelSizeMm, backgroundPainted } = report
  const mmPerPx = pxPerMm ? 1 / pxPerMm : pixelSizeMm / pixelSize
  const length = (px: number) =>
    text.length(Number(px.toFixed(1)), Number((px * mmPerPx).toPrecision(2)))
  const small = teaching.bad.filter((sample) => teaching.isTooSmall(sample))
  const image = <Pixels png={inputImage} label={text.asSeen} />
  const scale = (
    <p>{text.pixelSize(length(pixelSize), length(minDefectPixels * Math.max(pixelSize, 1)))}</p>
  )
  return (
    <>
      <div className="teach-figure">
        <button title={text.enlarge} onClick={() => setLarge(true)}>
          {image}
        </button>
        <div>
          <Fold title={text.asSeen}>{scale}</Fold>
          {backgroundPainted && <p>{text.backgroundHidden}</p>}
          {report.align === 'silhouette' && (
            <TeachWith
              teaching={teaching}
              change={{ wholeCrop: backgroundPainted }}
              label={backgroundPainted ? text.keepWholeCrop : text.hideBackground}
            />
          )}
        </div>
      </div>
      {small.length > 0 && (
        <Note tone="warning">
          <p>{text.tooSmall}</p>
          <button className="button-secondary" onClick={() => teaching.show(small)}>
            {text.showSmall(small.length)}
          </button>
        </Note>
      )}
      {isLarge && (
        <Dialog title={text.asSeen} className="teach-sample" onClose={() => setLarge(false)}>
          {scale}
          {image}
          <div className="button-row">
            <button className="button-primary" onClick={() => setLarge(false)}>
              {text.close}
            </button>
          </div>
        </Dialog>
      )}
    </>
  )
}

function Shaded({ sample, outline }: { sample: Sample; outline: Point[] }) {
  const { size } = useSize(sample)
  if (!size) return <div />
  return (
    <div className="teach-regions">
      <Preview sample={sample} />
      <svg viewBox={`0 0 ${size.width} ${size.height}`} aria-hidden="true">
        <OutlineShade size={size} outline={outline} />
      </svg>
    </div>
  )
}

/** A button that teaches again with other settings. */
function TeachWith(props: { teaching: Teaching; change: Partial<Settings>; label: string }) {
  const { teaching, change, label } = props
  return (
    <button
      className="button-secondary"
      disabled={teaching.request.busy}
      onClick={() => teaching.teachWith(change)}
    >
      {label}
    </button>
  )
}

/** Lets the engineer draw the one box that is inspected, for parts that cannot be located. */
function BoxOffer({ teaching }: Pick<Props, 'teaching'>) {
  const text = useTexts(texts)
  const [boxes, setBoxes] = useState<Box[]>()
  const {
    good: [sample],
    settings,
    request,
  } = teaching
  if (!sample || settings.ignore.length > 0) return null
  const close = () => setBoxes(undefined)
  return (
    <>
      <button
        className="button-secondary"
        disabled={request.busy}
        onClick={() => setBoxes(settings.box ? [settings.box] : [])}
      >
        {settings.box ? text.changeBox : text.drawBox}
      </button>
      {boxes && (
        <Dialog title={text.drawBox} className="teach-sample teach-box" onClose={close}>
          <p>{text.drawBoxHint}</p>
          <BoxEditor
            sample={sample}
            boxes={boxes}
            outline={boxes.flatMap(cornersOf)}
            labels={{ box: text.region, add: text.typeBox }}
            onChange={(all) => setBoxes(all.slice(-1))}
          />
          <div className="button-row">
            <button className="button-secondary" onClick={close}>
              {text.close}
            </button>
            <button
              className="button-primary"
              disabled={boxes.length === 0}
              onClick={() => {
                close()
                teaching.teachWith({ box: boxes[0], outline: [] })
              }}
            >
              {text.useBox}
            </button>
          </div>
        </Dialog>
      )}
    </>
  )
}

/** Shows what is inspected of a new product's images, and offers the alternatives. */
export function InspectedArea({ report, teaching }: Props) {
  const text = useTexts(texts)
  const { align, inspected, inspectedImage, maxAngleDeg } = report
  const { settings } = teaching
  const sample = teaching.samples.find(({ id }) => id === teaching.answer?.items[inspectedImage])
  const offer = (label: string, change: Partial<Settings>) => (
    <TeachWith teaching={teaching} change={change} label={label} />
  )
  if (!teaching.isNewProduct) return null
  if (!sample || inspected.length === 0) {
    const isWhole = settings.ignore.length + settings.outline.length + inspected.length === 0
    return (
      <div>
        {isWhole && <p>{settings.align ? text.wholeInspected : text.notLocated}</p>}
        {settings.align && offer(text.useCrop, { align: undefined })}{' '}
        <BoxOffer teaching={teaching} />
      </div>
    )
  }
  return (
    <div className="teach-figure">
      <Shaded sample={sample} outline={inspected} />
      {align === 'none' ? (
        <div>
          <b>{text.boxInspected}</b>
          <p>{text.boxIsFixed}</p>
          <BoxOffer teaching={teaching} /> {offer(text.removeBox, { box: undefined })}
        </div>
      ) : (
        <div>
          <Fold title={align === 'rigid' ? text.foundByEdges : text.foundBySilhouette}>
            {text.cropHint}
          </Fold>
          <p>{text.shaded}</p>
          {offer(text.useWholeImage, { align: 'none' })}
          {maxAngleDeg > 0 && (
            <>
              <p>{text.angleLimited(maxAngleDeg)}</p>
              {offer(text.allowAnyAngle, { anyAngle: true })}
            </>
          )}
          {maxAngleDeg === 0 && settings.anyAngle && (
            <>
              <p>{text.anyAngleAllowed}</p>
              {offer(text.limitAngle, { anyAngle: undefined })}
            </>
          )}
        </div>
      )}
    </div>
  )
}

/** Proposes an outline around the parts if their background varies. A tool has its region for that. */
export function BackgroundAdvice({ report: { backgroundVaries, outline }, teaching }: Props) {
  const text = useTexts(texts)
  const [sample] = teaching.good
  if (!backgroundVaries || !sample || teaching.settings.outline.length > 0) return null
  if (outline.length === 0) {
    return (
      <Note tone="neutral">
        {text.backgroundVaries} {text.tighten}
      </Note>
    )
  }
  return (
    <div className="teach-figure">
      <Shaded sample={sample} outline={outline} />
      <div>
        <b>{text.backgroundVaries}</b>
        <p>{text.outlineHint}</p>
        <TeachWith teaching={teaching} change={{ outline }} label={text.useOutline} />
      </div>
    </div>
  )
}
