import { ImagePlus } from 'lucide-react'
import { useEffect, useRef, useState, type DragEvent, type ReactNode } from 'react'
import { gateErrorOf } from '../../api/http.ts'
import { call, longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import type { Work } from '../../ui/hooks.ts'
import { droppedFiles, imageTypes, inOrder } from '../products/try/files.ts'
import { useLabelledFiles, type LabelledImage } from '../products/try/folders.tsx'
import { releaseWith } from '../thresholds/api.ts'
import { Card, ErrorText, Field, Note } from '../ui/layout.tsx'
import { UploadSteps } from '../ui/Steps.tsx'
import { useTexts } from '../ui/useTexts.ts'
import type { Tab } from '../versions/api.ts'
import {
  assignStation,
  fetchRenderedPart,
  removeAttempts,
  type TeachingParams,
  type StationKey,
} from './api.ts'
import { BoxEditor } from './BoxEditor.tsx'
import { Capture } from './Capture.tsx'
import { EarlierImages } from './EarlierImages.tsx'
import { texts } from './i18n/index.ts'
import { Outcome } from './Outcome.tsx'
import { sampleFromFile } from './samples.ts'
import { SettingsFields } from './SettingsFields.tsx'
import './style.css'
import { advisedImages, Tiles } from './Tiles.tsx'
import { useCameras, useScale } from './useCameras.ts'
import { useTeaching, type Settings } from './useTeaching.ts'

const renderedBadParts = 8
/** SampleTrial tries parts with lower numbers. */
const firstBadPart = 1000

interface Props {
  name: string
  /** Becomes the first good image. */
  first?: File
  /** The station that gets the product, and whose camera is chosen. Without it, the form offers all cameras. */
  station?: StationKey
  /** Fills the form with rendered parts. */
  rendered?: boolean
  /** Gets the tab on which the engineer wants to go on. */
  onCreated(name: string, tab: Tab): void
}

/** The form that teaches a new product from good and bad parts. It belongs into a Page. */
export const TeachProduct = (props: Props) => <Form key={props.name} {...props} />

function Form({ name, first, station, rendered, onCreated }: Props) {
  const { operator } = useApp()
  const text = useTexts(texts)
  const cameras = useCameras(station)
  const [chosenCamera, setChosenCamera] = useState<string>()
  const [acceptedKey, setAcceptedKey] = useState('')
  const [overriddenKey, setOverriddenKey] = useState('')
  const [nextTab, setNextTab] = useState<Tab>('run')
  const [notes, setNotes] = useState<string[]>()

  const cameraLabels = [...cameras.keys()].sort()
  const cameraLabel = chosenCamera ?? (station && cameraLabels[0]) ?? ''
  const camera = cameras.get(cameraLabel)
  const place = station ?? (camera && { line: camera.line, station: camera.station })
  /** Only `create` asks for a draft, so that the attempts before it leave none. */
  const post = (params: TeachingParams, work: Work, chosen: Settings, noDraft = true) => {
    const { ignore, outline, align, wholeCrop, anyAngle, box } = chosen
    // The form cannot create a product before the engineer has accepted what is hidden.
    const newProduct = { ignore, outline, align, anyAngle, box, acceptHidden: !noDraft }
    return longCall('POST /v1/collections/{recipe}/teach', {
      path: { recipe: name },
      body: { ...params, newProduct, wholeCrop, noDraft, by: operator },
      ...work,
    })
  }
  const teaching = useTeaching({ product: name, send: post })
  const { request, samples, selected, good, answer, settings, isCurrent, isRestored } = teaching
  const { ignore, outline } = settings
  const isTaught = isCurrent && !!answer?.report
  const warned = selected.filter((sample) => teaching.screened(sample)?.warnings.length).length
  const hidden = (isCurrent && answer?.hiddenShare) || 0
  const acceptHidden = hidden > 0 && acceptedKey === teaching.key
  const mustAccept = hidden > 0 && !acceptHidden
  const acceptsObjections = overriddenKey === teaching.key
  const complete = teaching.hasEnough
  const pxPerMm = useScale(camera, good[0])

  const addRendered = (label: 'good' | 'bad', from: number, count: number) =>
    request.run(async () => {
      for (let n = from; n < from + count; n++) {
        teaching.add(await sampleFromFile(await fetchRenderedPart(label, n)), label)
      }
    })
  const filled = useRef(false)
  useEffect(() => {
    if (!isRestored || filled.current || !(rendered || first)) return
    filled.current = true
    if (teaching.isResumed) return // the image may have been chosen for another product
    if (rendered) addRendered('good', 0, advisedImages)
    else teaching.addFirst(first!)
  }, [isRestored, rendered, first])

  /** Returns what went wrong after the release, which no longer keeps the product from being created. */
  const tidyUp = async () => {
    const assign = async () => {
      const other = place && (await assignStation(place, name, operator))
      if (other) throw new Error(text.otherRecipe(other))
    }
    const steps = [assign(), teaching.finish(), removeAttempts(name, operator)]
    return (await Promise.allSettled(steps)).flatMap((it) =>
      it.status === 'rejected' ? (it.reason as Error).message : [],
    )
  }
  // The gate objects to each bad image that passes. The form has shown the misses, so creating the product accepts them.
  const release = async (id: string) => {
    const { images, items } = answer!
    const misses = images.filter((it) => it.defective && (!it.learned || it.score < 0.5))
    const consent = acceptsObjections ? 'any' : misses.map(({ image }) => items[image])
    const path = { id }
    const { draft } = await call('GET /v1/drafts/{id}', { path })
    const body = { by: operator, reason: `new product, ${draft!.reason}` }
    try {
      await releaseWith(consent, (waiver) =>
        longCall('POST /v1/drafts/{id}/release', { path, body: { ...body, ...waiver } }),
      )
    } catch (error) {
      if (gateErrorOf(error)) await call('POST /v1/drafts/{id}/discard', { path, body })
      throw error
    }
  }
  const create = (tab: Tab) =>
    request.run(async (work) => {
      // With the same job, the node answers with the version whose result the form shows.
      const { draft: id } = await post(answer!.params, work, settings, false)
      await release(id)
      const problems = await tidyUp()
      setNextTab(tab)
      if (problems.length > 0) setNotes(problems)
      else onCreated(name, tab)
    })

  const intro = rendered ? text.rendered : text.intro
  const statusText = () => {
    if (request.busy) return text.working
    if (teaching.isLoading) return text.arriving
    if (!complete) return text.incomplete
    if (!isCurrent) return ''
    if (mustAccept) return text.hidesMost
    return warned ? text.warned(warned) : text.unsaved
  }
  // Teaching ends in the test and its chart. Only the guided starts, from a camera or with the sample, run first.
  const endings = [
    { tab: 'images', label: text.createAndTest },
    { tab: 'run', label: text.create },
  ] as const
  const [mainEnding, otherEnding] = station || rendered ? endings.toReversed() : endings
  const submitLabel = () => {
    if (!isTaught) return answer?.report ? text.teachAgain : text.teach
    return mainEnding.label
  }

  if (notes) {
    return (
      <Card title={text.created(name)}>
        {notes.map((note) => (
          <Note key={note} tone="warning">
            <NodeText>{note}</NodeText>
          </Note>
        ))}
        <button className="button-primary" onClick={() => onCreated(name, nextTab)}>
          {text.next}
        </button>
      </Card>
    )
  }

  return (
    // A file that is dropped beside both zones has no label. The browser must not open it in place of the form.
    <div
      className="teach"
      onDragOver={(event) => event.preventDefault()}
      onDrop={(event) => {
        if (!event.defaultPrevented) teaching.setProblem(text.dropInZone)
        event.preventDefault()
      }}
    >
      <EarlierImages teaching={teaching} />
      <Outcome teaching={teaching} pxPerMm={pxPerMm} />
      {hidden > 0 && (
        <label className="check hint">
          <input
            type="checkbox"
            checked={acceptHidden}
            onChange={(event) => setAcceptedKey(event.target.checked ? teaching.key : '')}
          />
          {text.acceptHidden(Math.round(100 * hidden))}
        </label>
      )}
      <div className="teach-columns" inert={request.busy}>
        <Card
          title={text.images}
          actions={samples.length > 0 && <b>{text.chosen(selected.length, samples.length)}</b>}
        >
          <p className="muted">{answer ? text.checkedHint : intro}</p>
          {(['good', 'bad'] as const).map((label) => (
            <DropZone
              key={label}
              label={label}
              onImages={(images) => void teaching.loadLabelled(images)}
            >
              {camera && (
                <Capture
                  key={cameraLabel}
                  camera={camera}
                  bad={label === 'bad'}
                  onSample={(sample) => teaching.add(sample, label)}
                  onProblem={teaching.setProblem}
                  expectImages={teaching.expectImages}
                />
              )}
              {rendered && label === 'bad' && (
                <button
                  className="button-secondary"
                  onClick={() =>
                    addRendered(label, firstBadPart + samples.length, renderedBadParts)
                  }
                >
                  {text.renderBad(renderedBadParts)}
                </button>
              )}
            </DropZone>
          ))}
          <Tiles teaching={teaching} />
        </Card>
        <div className="teach-side">
          {good[0] && !settings.box && (
            <Card title={text.regions}>
              <p className="muted">{text.regionsHint}</p>
              <BoxEditor
                sample={good[0]}
                labels={{ box: text.region, add: text.addRegion }}
                boxes={ignore}
                outline={outline}
                onChange={(boxes) => teaching.setSettings({ ...settings, ignore: boxes })}
              />
              {outline.length > 0 && (
                <button
                  className="button-secondary"
                  onClick={() => teaching.setSettings({ ...settings, outline: [] })}
                >
                  {text.removeOutline}
                </button>
              )}
            </Card>
          )}
          <Card title={text.settings}>
            {!rendered && cameraLabels.length > (station ? 1 : 0) && (
              <Field label={text.station}>
                <select
                  value={cameraLabel}
                  onChange={(event) => setChosenCamera(event.target.value)}
                >
                  <option value="">{text.noStation}</option>
                  {cameraLabels.map((label) => (
                    <option key={label}>{label}</option>
                  ))}
                </select>
              </Field>
            )}
            <SettingsFields teaching={teaching} />
          </Card>
        </div>
      </div>
      {request.busy && !teaching.running && request.uploaded !== undefined && (
        <UploadSteps uploaded={request.uploaded} steps={[text.steps.load]} />
      )}
      {request.gateError && (
        <label className="check hint">
          <input
            type="checkbox"
            checked={acceptsObjections}
            onChange={(event) => setOverriddenKey(event.target.checked ? teaching.key : '')}
          />
          {text.acceptObjections}
        </label>
      )}
      <div className="actions">
        <ErrorText error={request.error} />
        <p className="grow" role="status">
          {statusText()}
        </p>
        {isTaught && (
          <button
            className="button-secondary"
            disabled={!complete || request.busy || mustAccept}
            onClick={() => create(otherEnding.tab)}
          >
            {otherEnding.label}
          </button>
        )}
        {!isCurrent && (
          <button
            className="button-secondary"
            disabled={!complete || request.busy}
            onClick={teaching.check}
          >
            {text.check}
          </button>
        )}
        <button
          className="button-primary"
          disabled={!complete || request.busy || mustAccept}
          onClick={isTaught ? () => create(mainEnding.tab) : teaching.teach}
        >
          {submitLabel()}
        </button>
      </div>
    </div>
  )
}

function DropZone(props: {
  label: 'good' | 'bad'
  children: ReactNode
  onImages(images: Promise<LabelledImage[]>): void
}) {
  const { label, children } = props
  const { labelFiles, remarks } = useLabelledFiles()
  const onFiles = (files: File[]) => props.onImages(labelFiles(files, label))
  const text = useTexts(texts)
  const picker = useRef<HTMLInputElement>(null)
  const folderPicker = useRef<HTMLInputElement>(null)
  const onDrop = (event: DragEvent) => {
    event.preventDefault()
    void droppedFiles(event.dataTransfer).then(onFiles)
  }
  return (
    <div className={`drop-zone for-${label}`} onDrop={onDrop}>
      <ImagePlus size={22} />
      <span className="grow">{text.drop[label]}</span>
      <button className="button-secondary" onClick={() => picker.current!.click()}>
        {text.choose}
      </button>
      <button className="button-secondary" onClick={() => folderPicker.current!.click()}>
        {text.chooseFolder}
      </button>
      {children}
      {remarks}
      <input
        ref={folderPicker}
        type="file"
        aria-label={text.folderOf[label]}
        {...{ webkitdirectory: '' }}
        hidden
        onChange={(event) => {
          onFiles(inOrder([...event.target.files!]))
          event.target.value = ''
        }}
      />
      <input
        ref={picker}
        type="file"
        accept={imageTypes}
        aria-label={text.imagesOf[label]}
        multiple
        hidden
        onChange={(event) => {
          onFiles([...event.target.files!])
          event.target.value = ''
        }}
      />
    </div>
  )
}
