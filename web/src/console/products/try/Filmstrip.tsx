// Many test images with their verdicts. The node judges one at a time, behind the line's frames, and records nothing.
import { memo, useEffect, useMemo, useRef, useState } from 'react'
import { RefusedError } from '../../../api/http.ts'
import { parseVerdict, type Verdict } from '../../../state/item.ts'
import { VerdictBadge } from '../../../ui/badges.tsx'
import type { TryImageResponse } from '../../../wire.gen.ts'
import { ErrorText } from '../../ui/layout.tsx'
import { Steps } from '../../ui/Steps.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import type { TestImage } from './api.ts'
import { pathOf } from './files.ts'
import { texts } from './i18n/index.ts'
import { computeTime } from './TryResult.tsx'
import { useAnswer } from './useAnswer.ts'

const verdicts = ['PASS', 'FAIL', 'REVIEW', 'UNDETERMINED'] as const
/** Device pixels. */
const thumbnailWidth = 128

export interface Judged {
  file: File
  verdict: Verdict
  /** Milliseconds. */
  took: number
}

type Judge = (image: TestImage, signal: AbortSignal) => Promise<TryImageResponse>

/** Judges files in their order, and begins again when they or the function change. delay is as in useAnswer. */
export function useFilmstrip(files: File[], judge?: Judge, delay = 0) {
  const run = useMemo(() => ({ judged: [] as Judged[] }), [files, judge])
  const [, setCount] = useState(0)
  const [stoppedFiles, setStoppedFiles] = useState<File[]>()
  const stopped = stoppedFiles === files
  const work = async (signal: AbortSignal) => {
    for (const file of files.slice(run.judged.length)) {
      const judgement = await judge!({ file }, signal).then(
        (response) => response.judgement,
        (error: unknown) => {
          if (!(error instanceof RefusedError)) throw error // else a click on the image shows why
        },
      )
      signal.throwIfAborted()
      run.judged.push({
        file,
        verdict: parseVerdict(judgement?.verdict ?? ''),
        took: judgement ? computeTime(judgement) : 0,
      })
      setCount((n) => n + 1)
    }
  }
  const { pending, error, retry } = useAnswer(
    useMemo(() => (judge && files.length > 1 && !stopped ? work : undefined), [run, stopped]),
    delay,
  )
  return {
    files,
    judged: run.judged,
    pending,
    error,
    stop: () => setStoppedFiles(files),
    resume: judge && (() => (stopped ? setStoppedFiles(undefined) : retry())),
  }
}

interface Props {
  strip: ReturnType<typeof useFilmstrip>
  shown?: File
  onShow(file: File): void
}

export function Filmstrip({ strip, shown, onShow }: Props) {
  const text = useTexts(texts)
  const { files, judged } = strip
  const [only, setOnly] = useState<Verdict>()
  const countOf = (verdict: Verdict) => judged.filter((it) => it.verdict === verdict).length
  const progress = text.judged(judged.length, files.length)
  return (
    <section className="filmstrip" aria-label={text.filmstrip}>
      {strip.pending ? (
        <Steps
          steps={[progress]}
          at={0}
          share={judged.length / files.length}
          onCancel={strip.stop}
        />
      ) : (
        <div className="button-row">
          <b className="grow">{progress}</b>
          {judged.length < files.length && strip.resume && (
            <button className="button-secondary" onClick={strip.resume}>
              {text.resume}
            </button>
          )}
        </div>
      )}
      <ErrorText error={strip.error} />
      <div className="counts">
        {verdicts
          .filter((verdict) => verdict === only || countOf(verdict) > 0)
          .map((verdict) => (
            <button
              key={verdict}
              className="tool-button"
              aria-pressed={verdict === only}
              onClick={() => setOnly(verdict === only ? undefined : verdict)}
            >
              <VerdictBadge verdict={verdict} /> <b>{countOf(verdict)}</b>
            </button>
          ))}
      </div>
      <ul>
        {judged.map(
          ({ file, verdict }, i) =>
            (!only || verdict === only) && (
              <li key={i}>
                <button
                  title={pathOf(file)}
                  aria-current={file === shown}
                  onClick={() => onShow(file)}
                >
                  <FileThumbnail file={file} />
                  <VerdictBadge verdict={verdict}>{file.name}</VerdictBadge>
                </button>
              </li>
            ),
        )}
      </ul>
    </section>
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
