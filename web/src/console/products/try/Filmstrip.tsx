// Many test images with their verdicts. The node judges one at a time, behind the line's frames, and records nothing.
import { Pause, Play, X } from 'lucide-react'
import { memo, useEffect, useMemo, useRef, useState, type ReactNode } from 'react'
import { RefusedError } from '../../../api/http.ts'
import { previewURL } from '../../../api/images.ts'
import { useApp } from '../../../app/context.ts'
import { parseVerdict, type Verdict } from '../../../state/item.ts'
import { VerdictBadge } from '../../../ui/badges.tsx'
import { QueuedImage } from '../../../ui/QueuedImage.tsx'
import type { TryImageResponse } from '../../../wire.gen.ts'
import { ErrorText } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import type { TestImage } from './api.ts'
import { pathOf, type Skipped } from './files.ts'
import { texts } from './i18n/index.ts'
import { IconButton } from './IconButton.tsx'
import { ImageChooser } from './ImageChooser.tsx'
import { SkippedFiles } from './SkippedFiles.tsx'
import { computeTime } from './TryResult.tsx'
import { useAnswer } from './useAnswer.ts'

const verdicts = ['PASS', 'FAIL', 'REVIEW', 'UNDETERMINED'] as const
/** Device pixels. */
const thumbnailWidth = 128

export interface Judged {
  image: TestImage
  verdict: Verdict
  /** Milliseconds. */
  took: number
}

export type Judge = (
  image: TestImage,
  signal: AbortSignal,
  sketch?: boolean,
) => Promise<TryImageResponse>

export const nameOf = (image: TestImage) =>
  'file' in image ? pathOf(image.file) : (image.name ?? '')

/** Judges images in their order, and all of them again when the function changes. delay is as in useAnswer. */
export function useFilmstrip(images: TestImage[], judge?: Judge, delay = 0) {
  const results = useMemo(() => new WeakMap<TestImage, Judged>(), [judge])
  const [, setCount] = useState(0)
  const [stoppedImages, setStoppedImages] = useState<TestImage[]>()
  const stopped = stoppedImages === images
  const work = async (signal: AbortSignal) => {
    for (const image of images.filter((it) => !results.has(it))) {
      const judgement = await judge!(image, signal).then(
        (response) => response.judgement,
        (error: unknown) => {
          if (!(error instanceof RefusedError)) throw error // else a click on the image shows why
        },
      )
      signal.throwIfAborted()
      // oxlint-disable-next-line react/immutability -- a cache, whose growth setCount renders
      results.set(image, {
        image,
        verdict: parseVerdict(judgement?.verdict ?? ''),
        took: judgement ? computeTime(judgement) : 0,
      })
      setCount((n) => n + 1)
    }
  }
  const { pending, error, retry } = useAnswer(
    useMemo(
      () => (judge && images.length > 0 && !stopped ? work : undefined),
      [results, images, stopped],
    ),
    delay,
  )
  return {
    images,
    /** Of the first images, in the same order. */
    judged: images.flatMap((image) => results.get(image) ?? []),
    pending,
    error,
    stop: () => setStoppedImages(images),
    resume: judge && (() => (stopped ? setStoppedImages(undefined) : retry())),
  }
}

interface Props {
  /** See useTrial. */
  samples: {
    strip: ReturnType<typeof useFilmstrip>
    image?: TestImage
    skipped: Skipped
    setImage(image: TestImage): void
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

export function Filmstrip({ samples, recipe, children }: Props) {
  const text = useTexts(texts)
  const { strip } = samples
  const { images, judged } = strip
  const [filter, setFilter] = useState<{ images: TestImage[]; verdict: string }>()
  const only = filter?.images === images ? filter.verdict : '' // a filter must not hide added images
  const { t } = useApp()
  const countOf = (verdict: Verdict) => judged.filter((it) => it.verdict === verdict).length
  const isLong = images.length >= minImagesToFilter
  const counts = verdicts
    .filter((verdict) => verdict === only || countOf(verdict) > 0)
    .map((verdict) => [verdict, `${t.verdicts[verdict]} ${countOf(verdict)}`])
  return (
    <section className="filmstrip" aria-label={text.filmstrip}>
      {children}
      {images.length === 0 ? (
        <p className="muted grow">{text.drop}</p>
      ) : (
        <ul>
          {images.map(
            (image, i) =>
              (!only || judged[i]?.verdict === only) && (
                <li key={i}>
                  <Sample
                    image={image}
                    name={nameOf(image)}
                    verdict={judged[i]?.verdict}
                    current={image === samples.image}
                    onShow={() => samples.setImage(image)}
                  />
                </li>
              ),
          )}
        </ul>
      )}
      {isLong && (
        <label className="counts">
          {counts.map(([, title]) => title).join(' · ')}
          <select
            aria-label={text.only}
            value={only}
            onChange={({ target }) => setFilter({ images, verdict: target.value })}
          >
            {[['', text.judged(judged.length, images.length)], ...counts].map(([value, title]) => (
              <option key={value} value={value}>
                {title}
              </option>
            ))}
          </select>
        </label>
      )}
      {isLong && strip.pending && (
        <IconButton title={text.pause} Icon={Pause} onClick={strip.stop} />
      )}
      {!strip.pending && judged.length < images.length && strip.resume && (
        <IconButton title={text.resume} Icon={Play} onClick={strip.resume} />
      )}
      <ImageChooser
        compact
        folders
        label={text.testImage}
        prompt={text.addImages}
        recipe={recipe}
        onChosen={samples.choose}
      />
      {images.length > 0 && <IconButton title={text.clear} Icon={X} onClick={samples.clear} />}
      <div className="strip-notes">
        <SkippedFiles skipped={samples.skipped} />
        <ErrorText error={strip.error} />
      </div>
    </section>
  )
}

interface SampleProps {
  image: TestImage
  name: string
  /** Absent until the image is judged. */
  verdict?: Verdict
  current: boolean
  onShow(): void
}

export function Sample({ image, name, verdict, current, onShow }: SampleProps) {
  const { t } = useApp()
  const button = useRef<HTMLButtonElement>(null)
  useEffect(() => {
    if (current) button.current!.scrollIntoView({ block: 'nearest', inline: 'nearest' })
  }, [current])
  const title = verdict ? `${name}: ${t.verdicts[verdict]}` : name
  const caption = name.split('/').at(-1)
  return (
    <button
      ref={button}
      className="strip-sample"
      title={title}
      aria-label={title}
      aria-current={current}
      onClick={onShow}
    >
      {'file' in image ? (
        <FileThumbnail file={image.file} />
      ) : (
        <QueuedImage src={previewURL(image.result, thumbnailWidth)} alt="" />
      )}
      {verdict ? <VerdictBadge verdict={verdict}>{caption}</VerdictBadge> : <span>{caption}</span>}
    </button>
  )
}

/** It decodes its file only when it comes into view: a folder may have thousands. */
const FileThumbnail = memo(({ file }: { file: File }) => {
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
      createImageBitmap(file, { resizeWidth: thumbnailWidth, resizeQuality: 'medium' }).then(
        draw,
        () => {},
      )
    })
    observer.observe(canvas)
    return () => observer.disconnect()
  }, [file])
  return <canvas ref={ref} width={1} height={1} />
})
