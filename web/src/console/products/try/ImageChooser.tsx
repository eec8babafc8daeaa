import { Camera, FolderOpen, type LucideIcon } from 'lucide-react'
import { useRef, useState, type DragEvent, type ReactNode } from 'react'
import { hasFullImage, previewURL } from '../../../api/images.ts'
import { apiURL, type ApiURL } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { formatTime } from '../../../i18n/index.ts'
import { Dialog } from '../../../ui/Dialog.tsx'
import { QueuedImage } from '../../../ui/QueuedImage.tsx'
import { PartBadge } from '../../../ui/stops.tsx'
import type { Result } from '../../../wire.gen.ts'
import { Field, Loaded } from '../../ui/layout.tsx'
import { useResource } from '../../ui/useResource.ts'
import { useTexts } from '../../ui/useTexts.ts'
import { filesIn, type TestImage } from './api.ts'
import { droppedFiles, imageTypes, inOrder, selectImages, type Skipped } from './files.ts'
import type { Label } from './folders.ts'
import { IconButton } from './IconButton.tsx'
import { SkippedFiles } from './SkippedFiles.tsx'
import './style.css'
import { texts } from './i18n/index.ts'

/** The frames must not move away under the pointer. Milliseconds. */
const rarely = 3600_000
const pageSize = 60

interface Props {
  /** Names the file input. */
  name: string
  /** Stands before the buttons. Without a prompt, the buttons are small and have no frame. */
  prompt?: ReactNode
  /** The product whose recorded parts are offered. Without one, no camera is offered. */
  recipe?: string
  /** The label that the images will get. */
  labelledAs?: Label
  /** Takes exactly one image. */
  single?: boolean
  /** Each choice replaces the one before. */
  replaces?: boolean
  /** Further buttons. */
  children?: ReactNode
  /** Unless `single` is set, this gets all chosen files, including those that are no images. */
  onChosen(images: TestImage[]): void
}

/** Takes dropped files and folders, unless an inner element has taken them already. */
export const dropTarget = (onChosen: Props['onChosen']) => ({
  onDragOver: (event: DragEvent) => event.preventDefault(),
  onDrop(event: DragEvent) {
    if (event.defaultPrevented || event.dataTransfer.files.length === 0) return
    event.preventDefault()
    void droppedFiles(event.dataTransfer).then((all) => onChosen(all.map((file) => ({ file }))))
  },
})

/** Whether the node has a camera's image. Until it has, there is nothing to choose from. */
function useHasFrames(isWanted: boolean): boolean {
  const [hasFrames, setHasFrames] = useState(false)
  const url = apiURL('/v1/results', { query: { simulated: 'include', page_size: 1 } })
  const latest = useResource(isWanted && !hasFrames ? url : undefined)
  if (!hasFrames && latest.value?.results.length) setHasFrames(true)
  return hasFrames
}

/** The one way in which the console takes images: from files, from a folder, or from a camera. */
export function ImageChooser(props: Props) {
  const { name, prompt, recipe, labelledAs, single, children, onChosen } = props
  const text = useTexts(texts)
  const fileInput = useRef<HTMLInputElement>(null)
  const folderInput = useRef<HTMLInputElement>(null)
  const [picking, setPicking] = useState(false)
  const [skipped, setSkipped] = useState<Skipped>({})
  const hasFrames = useHasFrames(Boolean(recipe))
  const take = (chosen: TestImage[]) => {
    if (!single) return chosen.length > 0 && onChosen(chosen)
    const selection = selectImages(filesIn(chosen), 1)
    setSkipped(selection.skipped)
    if (selection.images.length > 0) onChosen([{ file: selection.images[0] }])
  }
  const takeFrom = (input: HTMLInputElement, files: File[]) => {
    take(files.map((file) => ({ file })))
    input.value = '' // so that the same file can be chosen again
  }
  const button = (title: string, Icon: LucideIcon, onClick: () => void) =>
    prompt ? (
      <button type="button" className="button-secondary" onClick={onClick}>
        {title}
      </button>
    ) : (
      <IconButton {...{ title, Icon, onClick }} />
    )
  return (
    <div
      className={`image-chooser ${prompt ? 'drop-zone' : ''}`}
      {...(prompt ? dropTarget(take) : {})}
    >
      {prompt && <div className="grow">{prompt}</div>}
      <input
        ref={fileInput}
        hidden
        type="file"
        accept={imageTypes}
        aria-label={name}
        multiple={!single}
        onChange={({ target }) => takeFrom(target, [...target.files!])}
      />
      {!single && (
        <input
          ref={folderInput}
          hidden
          type="file"
          aria-label={text.folderOf[labelledAs ?? 'any']}
          {...{ webkitdirectory: '' }}
          onChange={({ target }) => takeFrom(target, inOrder([...target.files!]))}
        />
      )}
      <div className="button-row">
        <button
          type="button"
          className="button-secondary"
          onClick={() => fileInput.current!.click()}
        >
          {single || props.replaces ? text.choose[single ? 'one' : 'several'] : text.addImages}
        </button>
        {!single && button(text.folder, FolderOpen, () => folderInput.current!.click())}
        {hasFrames && button(text.fromCamera, Camera, () => setPicking(true))}
        {children}
      </div>
      <SkippedFiles skipped={skipped} />
      {picking && <FramePicker {...props} onClose={() => setPicking(false)} />}
    </div>
  )
}

type Frames = { results?: Result[]; frames?: Result[] }

function FramePicker({
  recipe,
  labelledAs,
  single,
  onChosen,
  onClose,
}: Props & { onClose(): void }) {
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
    labelledAs === 'good'
      ? { title: text.passedParts, url: resultsURL(['PASS']) }
      : { title: text.latestParts, url: resultsURL() },
    ...(labelledAs === 'bad' ? [{ title: text.failedParts, url: resultsURL(['FAIL']) }] : []),
  ]
  const [url = sources[0].url, setURL] = useState<ApiURL<Frames>>()
  const frames = useResource(stations.value || stations.error ? url : undefined, rarely)
  const kept = (frames.value?.results ?? frames.value?.frames ?? []).filter(hasFullImage)
  const [chosen, setChosen] = useState<Result[]>([])
  const isChosen = (result: Result) => chosen.some(({ id }) => id === result.id)
  const nameOf = (result: Result) => result.frame?.serial || formatTime(result.received!, language)
  const finish = (results: Result[]) => {
    onChosen(
      results.map((result) => ({
        result: result.id,
        name: nameOf(result),
        isSetup: result.simulated,
      })),
    )
    onClose()
  }
  const press = (result: Result) => {
    if (single) finish([result])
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
            aria-pressed={single ? undefined : isChosen(result)}
            onClick={() => press(result)}
          >
            <QueuedImage lazy src={previewURL(result.id, 240)} alt="" />
            <span>{nameOf(result)}</span>
            {!result.simulated && <PartBadge result={result} />}
          </button>
        ))}
      </div>
      <div className="button-row end">
        <button type="button" className="button-secondary" onClick={onClose}>
          {t.cancel}
        </button>
        {!single && (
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
