// Many test images with their verdicts. The node judges one at a time, behind the line's frames, and records nothing.
import { Pause, Play, TriangleAlert, X } from 'lucide-react'
import { memo, useEffect, useMemo, useRef, useState, type MouseEvent, type ReactNode } from 'react'
import { RefusedError } from '../../../api/http.ts'
import { useApp } from '../../../app/context.ts'
import { parseVerdict, type Verdict } from '../../../state/item.ts'
import { VerdictBadge } from '../../../ui/badges.tsx'
import { QueuedImage } from '../../../ui/QueuedImage.tsx'
import type { RegionResult, TryImageResponse } from '../../../wire.gen.ts'
import { MistakeCounts } from '../../collection/MistakeCounts.tsx'
import type { Mistake } from '../../collection/mistakes.ts'
import type { StripMistakes } from '../../collection/useStripMistakes.ts'
import { ErrorText } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { pictureOf, type StripImage, type TestImage } from './api.ts'
import { pathOf, type Skipped } from './files.ts'
import { decodeImage } from './formats.ts'
import { texts } from './i18n/index.ts'
import { IconButton } from './IconButton.tsx'
import { ImageChooser } from './ImageChooser.tsx'
import { SkippedFiles } from './SkippedFiles.tsx'
import { computeTime, regionResults } from './TryResult.tsx'
import { useAnswer } from './useAnswer.ts'

const verdicts = ['PASS', 'FAIL', 'REVIEW', 'UNDETERMINED'] as const
/** Device pixels. */
const thumbnailWidth = 192

export interface Judged {
  image: StripImage
  verdict: Verdict
  /** How the node counts an image of the collection, for as long as the image keeps that label. */
  counted?: {
    verdict: Verdict
    label: string
    isNotHeldOut: boolean
    markedObjects?: number
    missedObjects?: number
  }
  /** Milliseconds. */
  took: number
  regions: RegionResult[]
}

export type Judge = (
  image: StripImage,
  signal: AbortSignal,
  sketch?: boolean,
) => Promise<TryImageResponse>

export const verdictsOf = (response?: TryImageResponse): Pick<Judged, 'verdict' | 'counted'> => ({
  verdict: parseVerdict(response?.judgement.verdict ?? ''),
  counted: response && {
    verdict: parseVerdict(response.countedVerdict),
    label: response.countedLabel,
    isNotHeldOut: response.notHeldOut,
    markedObjects: response.markedObjects,
    missedObjects: response.missedObjects,
  },
})

export const nameOf = (image: StripImage) =>
  'file' in image ? pathOf(image.file) : (image.name ?? '')

/**
 * Judges images in their order, and all of them again when the function changes. delay is as in useAnswer. The images
 * beyond the first `atOnce` wait for `resume`.
 */
export function useFilmstrip(images: StripImage[], judge?: Judge, delay = 0, atOnce = Infinity) {
  const results = useMemo(() => new WeakMap<StripImage, Judged>(), [judge])
  const [, setCount] = useState(0)
  const [stoppedImages, setStoppedImages] = useState<StripImage[]>()
  const stopped = stoppedImages === images
  const [wantsAll, setWantsAll] = useState(false)
  const limit = wantsAll ? Infinity : atOnce
  const work = async (signal: AbortSignal) => {
    for (const image of images.slice(0, limit).filter((it) => !results.has(it))) {
      const response = await judge!(image, signal).catch((error: unknown) => {
        if (!(error instanceof RefusedError)) throw error // else a click on the image shows why
        return undefined
      })
      signal.throwIfAborted()
      const judgement = response?.judgement
      // oxlint-disable-next-line react/immutability -- a cache, whose growth setCount renders
      results.set(image, {
        image,
        ...verdictsOf(response),
        took: judgement ? computeTime(judgement) : 0,
        regions: judgement ? regionResults(judgement) : [],
      })
      setCount((n) => n + 1)
    }
  }
  const { pending, error, retry } = useAnswer(
    useMemo(
      () => (judge && images.length > 0 && !stopped ? work : undefined),
      [results, images, stopped, limit],
    ),
    delay,
  )
  const resume = () => {
    setWantsAll(true)
    setStoppedImages(undefined)
    retry()
  }
  return {
    images,
    verdictOf: (image: StripImage) => results.get(image)?.verdict,
    judged: images.flatMap((image) => results.get(image) ?? []),
    pending,
    error,
    stop: () => setStoppedImages(images),
    resume: judge && resume,
  }
}

/** Lets an engineer label the images of a filmstrip. */
export interface Labelling {
  selected: StripImage[]
  select(images: StripImage[]): void
  labelOf(image: StripImage): Label
  mistakes: StripMistakes
  /** The buttons for the selected images. The open grid has room for more of them. */
  actions(isGrid: boolean): ReactNode
}

const labels = ['good', 'bad', 'unlabelled'] as const
type Label = (typeof labels)[number]

interface Props {
  labelling?: Labelling
  /** See useTrial. */
  samples: {
    strip: ReturnType<typeof useFilmstrip>
    image?: StripImage
    skipped: Skipped
    setImage(image: StripImage): void
    choose(images: TestImage[]): void
    clear(): void
  }
  /** The product whose recorded parts are offered. */
  recipe?: string
  /** Stands before the test images. */
  children?: ReactNode
}

/** With fewer images, all verdicts are seen at a glance. */
const minImagesToFilter = 5

export function Filmstrip({ samples, recipe, labelling, children }: Props) {
  const text = useTexts(texts)
  const { strip } = samples
  const { images, judged } = strip
  const [filter, setFilter] = useState<{ images: StripImage[]; verdict: string }>()
  const only = filter?.images === images ? filter.verdict : '' // a filter must not hide added images
  const { t } = useApp()
  const countOf = (verdict: Verdict) => judged.filter((it) => it.verdict === verdict).length
  const isLong = images.length >= minImagesToFilter
  const counts = verdicts
    .filter((verdict) => verdict === only || countOf(verdict) > 0)
    .map((verdict) => [verdict, `${t.verdicts[verdict]} ${countOf(verdict)}`])
  const byLabel = labels.flatMap((label) => {
    const n = images.filter((it) => labelling?.labelOf(it) === label).length
    return n > 0 || label === only ? [[label, `${text.labels[label]} ${n}`]] : []
  })
  const mistakes = labelling?.mistakes
  const hasLabels = images.some((it) => labelling && labelling.labelOf(it) !== 'unlabelled')
  const mistaken = images.filter((it) => mistakes?.of(it))
  const byMistake =
    hasLabels || only === 'mistakes' ? [['mistakes', text.mistakes(mistaken.length)]] : []
  const options = [
    ['', text.judged(judged.length - countOf('UNDETERMINED'), images.length)],
    ...byMistake,
    ...counts,
    ...byLabel,
  ]
  const shown =
    only === 'mistakes'
      ? mistaken
      : images.filter(
          (it) => !only || strip.verdictOf(it) === only || labelling?.labelOf(it) === only,
        )
  const [wantsGrid, setWantsGrid] = useState(false)
  const isGrid = wantsGrid && images.length > 0
  const selected = new Set(labelling?.selected)
  const press = (image: StripImage, { shiftKey, ctrlKey, metaKey }: MouseEvent) => {
    const ends = [shown.indexOf(samples.image!), shown.indexOf(image)]
    if (shiftKey && ends[0] >= 0) {
      labelling?.select([...selected, ...shown.slice(Math.min(...ends), Math.max(...ends) + 1)])
    } else if (isGrid || ctrlKey || metaKey) {
      labelling?.select(images.filter((it) => selected.has(it) !== (it === image)))
    } else labelling?.select([image])
    samples.setImage(image)
  }
  const list = (
    <ul>
      {shown.map((image, i) => (
        <li key={'isRecorded' in image ? image.stored.item : i}>
          <Sample
            image={image}
            name={nameOf(image)}
            verdict={strip.verdictOf(image)}
            label={labelling?.labelOf(image)}
            mistake={mistakes?.of(image)}
            selected={selected.has(image)}
            current={image === samples.image}
            onShow={(event) => press(image, event)}
          />
        </li>
      ))}
    </ul>
  )
  return (
    <section className="filmstrip" aria-label={text.filmstrip}>
      {(isLong || hasLabels) && (
        <p className="counts">
          {hasLabels ? (
            <MistakeCounts now={mistakes!.now} before={mistakes!.before} />
          ) : (
            counts.map(([, title]) => title).join(' · ')
          )}
        </p>
      )}
      {children}
      {images.length === 0 || isGrid ? (
        <p className="muted grow">{isGrid ? text.gridHint : text.drop}</p>
      ) : (
        list
      )}
      <div className="strip-controls">
        <ImageChooser name={text.testImage} recipe={recipe} onChosen={samples.choose}>
          {isLong && strip.pending && (
            <IconButton title={text.pause} Icon={Pause} onClick={strip.stop} />
          )}
          {!strip.pending && judged.length < images.length && strip.resume && (
            <IconButton title={text.resume} Icon={Play} onClick={strip.resume} />
          )}
        </ImageChooser>
        {images.length > 0 && (
          <div className="button-row">
            {(isLong || hasLabels) && (
              <select
                aria-label={text.only}
                value={only}
                onChange={({ target }) => {
                  setFilter({ images, verdict: target.value })
                  labelling?.select([]) // a hidden image must not get a label
                }}
              >
                {options.map(([value, title]) => (
                  <option key={value} value={value}>
                    {title}
                  </option>
                ))}
              </select>
            )}
            {labelling ? (
              <button
                className="button-secondary"
                onClick={() => {
                  setWantsGrid(!isGrid)
                  labelling.select([])
                }}
              >
                {isGrid ? text.closeGrid : text.openGrid(images.length)}
              </button>
            ) : (
              <IconButton title={text.clear} Icon={X} onClick={samples.clear} />
            )}
          </div>
        )}
      </div>
      <div className="strip-overlay">
        <div className="strip-notes">
          <SkippedFiles skipped={samples.skipped} />
          <ErrorText error={strip.error} />
        </div>
        {labelling && (isGrid || (samples.image && selected.size > 0)) && (
          <div className="strip-labelling">
            {isGrid && list}
            <div className="button-row">
              {isGrid && (
                <button
                  className="button-secondary"
                  onClick={() => labelling.select(selected.size > 0 ? [] : shown)}
                >
                  {selected.size > 0 ? text.selectNone : text.selectAll}
                </button>
              )}
              {labelling.actions(isGrid)}
            </div>
          </div>
        )}
      </div>
    </section>
  )
}

interface SampleProps {
  image: StripImage
  name: string
  /** Absent until the image is judged. */
  verdict?: Verdict
  label?: Label
  mistake?: Mistake
  selected?: boolean
  current: boolean
  onShow(event: MouseEvent): void
}

export function Sample(props: SampleProps) {
  const { image, name, verdict, label, mistake, selected, current, onShow } = props
  const text = useTexts(texts)
  const picture = pictureOf(image, thumbnailWidth)
  const { t } = useApp()
  const button = useRef<HTMLButtonElement>(null)
  useEffect(() => {
    if (current) button.current!.scrollIntoView({ block: 'nearest', inline: 'nearest' })
  }, [current])
  const outcome = [verdict && t.verdicts[verdict], mistake && text.mistake[mistake]].filter(Boolean)
  const named = (facts: unknown[]) => (facts.length > 0 ? `${name}: ${facts.join(' · ')}` : name)
  const badge = badgeText(text, label, mistake)
  return (
    <button
      ref={button}
      className="strip-sample"
      title={[selected && text.isSelected, label && text.labels[label], named(outcome)]
        .filter(Boolean)
        .join(' · ')}
      // A person who controls the page by voice says what the button shows, so its name must begin with that.
      aria-label={named([badge, verdict && t.verdicts[verdict]].filter(Boolean))}
      data-selected={selected}
      data-label={label}
      data-mistake={mistake}
      aria-current={current}
      onClick={onShow}
    >
      {picture instanceof File ? (
        <FileThumbnail file={picture} width={thumbnailWidth} />
      ) : (
        <QueuedImage lazy src={picture} alt="" />
      )}
      <span className="strip-name">{name.split('/').at(-1)}</span>
      <Badge {...{ verdict, mistake }} title={badge} />
    </button>
  )
}

/** Names the mistake, or else the label. */
function badgeText(text: (typeof texts)['en'], label?: Label, mistake?: Mistake) {
  if (mistake) return text.mistake[mistake]
  return label && label !== 'unlabelled' ? text.labels[label] : undefined
}

/** Shows its title, or else the verdict. A label has the symbol of the verdict. */
function Badge(props: Pick<SampleProps, 'verdict' | 'mistake'> & { title?: string }) {
  const { verdict, mistake, title } = props
  if (mistake) {
    return (
      <span className="badge">
        <TriangleAlert aria-hidden />
        {title}
      </span>
    )
  }
  if (verdict) return <VerdictBadge verdict={verdict}>{title}</VerdictBadge>
  return title && <span className="badge">{title}</span>
}

/** It decodes its file only when it comes into view: a folder may have thousands. */
export const FileThumbnail = memo(({ file, width }: { file: File; width: number }) => {
  const ref = useRef<HTMLCanvasElement>(null)
  useEffect(() => {
    const canvas = ref.current!
    const draw = (bitmap: ImageBitmap) => {
      canvas.width = bitmap.width
      canvas.height = bitmap.height
      canvas.getContext('2d')!.drawImage(bitmap, 0, 0)
    }
    const observer = new IntersectionObserver(([{ isIntersecting }]) => {
      if (!isIntersecting) return
      observer.disconnect()
      // The verdict says that a file cannot be read.
      decodeImage(file, { resizeWidth: width, resizeQuality: 'medium' }).then(draw, () => {})
    })
    observer.observe(canvas)
    return () => observer.disconnect()
  }, [file, width])
  return <canvas ref={ref} width={1} height={1} />
})
