import { useEffect, useRef, useState } from 'react'
import { Dialog } from '../../ui/Dialog.tsx'
import type { Point, TeachingReport } from '../../wire.gen.ts'
import { Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { OutlineShade, Preview } from './Preview.tsx'
import type { Sample } from './samples.ts'
import type { Teaching } from './useTeaching.ts'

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
  const { inputImage, pixelSize, pixelSizeMm } = report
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
          <b>{text.asSeen}</b>
          {scale}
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
  return (
    <div className="teach-regions">
      <Preview sample={sample} />
      <svg viewBox={`0 0 ${sample.width} ${sample.height}`} aria-hidden="true">
        <OutlineShade sample={sample} outline={outline} />
      </svg>
    </div>
  )
}

/** Shows what is inspected of a located part, and switches between that crop and the whole image. */
export function InspectedArea({ report: { align, inspected, inspectedImage }, teaching }: Props) {
  const text = useTexts(texts)
  const sample = teaching.samples.find(({ id }) => id === teaching.answer?.ids[inspectedImage])
  const switchTo = (chosen: 'none' | undefined, label: string) => (
    <button
      className="button-secondary"
      disabled={teaching.request.busy}
      onClick={() => teaching.teachWith({ align: chosen })}
    >
      {label}
    </button>
  )
  if (!sample || inspected.length === 0) {
    return (
      teaching.settings.align && (
        <div>
          <p>{text.wholeInspected}</p>
          {switchTo(undefined, text.useCrop)}
        </div>
      )
    )
  }
  return (
    <div className="teach-figure">
      <Shaded sample={sample} outline={inspected} />
      <div>
        <b>{align === 'rigid' ? text.foundByEdges : text.foundBySilhouette}</b>
        <p>{text.cropHint}</p>
        {switchTo('none', text.useWholeImage)}
      </div>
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
        <button
          className="button-secondary"
          disabled={teaching.request.busy}
          onClick={() => teaching.teachWith({ outline })}
        >
          {text.useOutline}
        </button>
      </div>
    </div>
  )
}
