import { Camera, FolderOpen, ImagePlus, type LucideIcon } from 'lucide-react'
import { useRef, useState, type DragEvent } from 'react'
import { hasFullImage, previewURL } from '../../../api/images.ts'
import { apiURL, type ApiURL } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { formatTime } from '../../../i18n/index.ts'
import { parseVerdict } from '../../../state/item.ts'
import { VerdictBadge } from '../../../ui/badges.tsx'
import { Dialog } from '../../../ui/Dialog.tsx'
import { QueuedImage } from '../../../ui/QueuedImage.tsx'
import type { Result } from '../../../wire.gen.ts'
import { Field, Loaded } from '../../ui/layout.tsx'
import { useResource } from '../../ui/useResource.ts'
import { useTexts } from '../../ui/useTexts.ts'
import type { TestImage } from './api.ts'
import { droppedFiles, imageTypes, inOrder } from './files.ts'
import { IconButton } from './IconButton.tsx'
import { SkippedFiles, useImageSelection } from './SkippedFiles.tsx'
import './style.css'
import { texts } from './i18n/index.ts'

/** The frames must not move away under the pointer. Milliseconds. */
const rarely = 3600_000
const pageSize = 60

interface Props {
  /** Names the file input. */
  label: string
  prompt: string
  /** The product whose recorded parts are offered. Without one, it takes only files. */
  recipe?: string
  /** Takes several files or a folder, and leaves it to the caller to select the images among them. */
  folders?: boolean
  /** Takes several images, of parts of this kind. */
  multiple?: 'good' | 'bad'
  /** Shows only buttons. The prompt is the title of the first. */
  compact?: boolean
  onChosen(images: TestImage[]): void
  /** Takes all files and folders in place of onChosen, which then gets only recorded parts. */
  onFiles?(files: File[]): void
}

/** Takes dropped files, chosen files, setup frames or recorded parts. */
export function ImageChooser({ label, prompt, compact, ...props }: Props) {
  const text = useTexts(texts)
  const input = useRef<HTMLInputElement>(null)
  const folderInput = useRef<HTMLInputElement>(null)
  const [picking, setPicking] = useState(false)
  const { select, skipped } = useImageSelection(props.multiple ? Infinity : 1)
  const take = (chosen: File[]) => {
    if (props.onFiles) return props.onFiles(chosen)
    const files = props.folders ? chosen : select(chosen)
    if (files.length) props.onChosen(files.map((file) => ({ file })))
  }
  const onDrop = (event: DragEvent) => {
    event.preventDefault()
    void droppedFiles(event.dataTransfer).then(take)
  }
  const button = (title: string, Icon: LucideIcon, onClick: () => void) =>
    compact ? (
      <IconButton {...{ title, Icon, onClick }} />
    ) : (
      <button type="button" className="button-secondary" onClick={onClick}>
        {title}
      </button>
    )
  const chooseFiles = props.multiple ? text.chooseFiles : text.chooseFile
  return (
    <div
      className={compact ? 'image-chooser' : 'drop-zone image-chooser'}
      onDragOver={(e) => e.preventDefault()}
      onDrop={onDrop}
    >
      {!compact && <span className="grow">{prompt}</span>}
      <input
        ref={input}
        hidden
        type="file"
        accept={imageTypes}
        aria-label={label}
        multiple={!!props.multiple || props.folders}
        onChange={({ target }) => {
          take([...target.files!])
          target.value = '' // so that the same file can be chosen again
        }}
      />
      <div className="button-row">
        <button
          type="button"
          className="button-secondary"
          title={compact ? prompt : undefined}
          onClick={() => input.current!.click()}
        >
          {compact && <ImagePlus size={17} />}
          {compact ? prompt : chooseFiles}
        </button>
        {props.folders && (
          <>
            <input
              ref={folderInput}
              hidden
              type="file"
              aria-label={text.folderInput}
              {...{ webkitdirectory: '' }}
              onChange={({ target }) => {
                take(inOrder([...target.files!]))
                target.value = ''
              }}
            />
            {button(text.folder, FolderOpen, () => folderInput.current!.click())}
          </>
        )}
        {props.recipe && button(text.fromCamera, Camera, () => setPicking(true))}
      </div>
      <SkippedFiles skipped={skipped} />
      {picking && <FramePicker {...props} onClose={() => setPicking(false)} />}
    </div>
  )
}

type Frames = { results?: Result[]; frames?: Result[] }

function FramePicker(props: Omit<Props, 'label' | 'prompt'> & { onClose(): void }) {
  const { recipe, multiple, onChosen, onClose } = props
  const { t, language } = useApp()
  const text = useTexts(texts)
  const stations = useResource(apiURL('/v1/stations'), rarely)
  const resultsURL = (verdict?: ('PASS' | 'FAIL')[]) =>
    apiURL('/v1/results', { query: { recipe, verdict, full_size: true, page_size: pageSize } })
  const sources: { title: string; url: ApiURL<Frames> }[] = [
    ...(stations.value?.stations ?? [])
      .filter(({ mode }) => mode === 'STATION_MODE_SETUP')
      .map(({ line, station }) => ({
        title: text.setupFrames(`${line} / ${station}`),
        url: apiURL('/v1/stations/frames', { query: { line, station, limit: pageSize } }),
      })),
    multiple === 'good'
      ? { title: text.passedParts, url: resultsURL(['PASS']) }
      : { title: text.latestParts, url: resultsURL() },
    ...(multiple === 'bad' ? [{ title: text.failedParts, url: resultsURL(['FAIL']) }] : []),
  ]
  const [url = sources[0].url, setURL] = useState<ApiURL<Frames>>()
  const frames = useResource(stations.value || stations.error ? url : undefined, rarely)
  const kept = (frames.value?.results ?? frames.value?.frames ?? []).filter(hasFullImage)
  const [chosen, setChosen] = useState<Result[]>([])
  const isChosen = (result: Result) => chosen.some(({ id }) => id === result.id)
  const nameOf = (result: Result) => result.frame?.serial || formatTime(result.received!, language)
  const finish = (results: Result[]) => {
    onChosen(results.map((result) => ({ result: result.id, name: nameOf(result) })))
    onClose()
  }
  const press = (result: Result) => {
    if (!multiple) finish([result])
    else if (isChosen(result)) setChosen(chosen.filter(({ id }) => id !== result.id))
    else setChosen([...chosen, result])
  }
  return (
    <Dialog title={text.fromCamera} className="frame-picker" onClose={onClose}>
      <div className="source">
        <Field label={text.source}>
          <select value={url} onChange={(event) => setURL(sources[event.target.selectedIndex].url)}>
            {sources.map((source) => (
              <option key={source.url} value={source.url}>
                {source.title}
              </option>
            ))}
          </select>
        </Field>
        <button type="button" className="button-secondary" onClick={frames.reload}>
          {text.refresh}
        </button>
      </div>
      <Loaded from={frames}>
        {() => kept.length === 0 && <p className="muted">{text.noFrames}</p>}
      </Loaded>
      <div className="frames">
        {kept.map((result) => (
          <button
            key={result.id}
            type="button"
            aria-pressed={multiple ? isChosen(result) : undefined}
            onClick={() => press(result)}
          >
            <QueuedImage lazy src={previewURL(result.id, 240)} alt="" />
            <span>{nameOf(result)}</span>
            {!result.simulated && (
              <VerdictBadge verdict={parseVerdict(result.effective?.verdict ?? '')} />
            )}
          </button>
        ))}
      </div>
      <div className="button-row end">
        <button type="button" className="button-secondary" onClick={onClose}>
          {t.cancel}
        </button>
        {multiple && (
          <>
            <button type="button" className="button-secondary" onClick={() => setChosen(kept)}>
              {text.selectAll}
            </button>
            <button
              type="button"
              className="button-primary"
              disabled={chosen.length === 0}
              onClick={() => finish(chosen)}
            >
              {text.take(chosen.length)}
            </button>
          </>
        )}
      </div>
    </Dialog>
  )
}
