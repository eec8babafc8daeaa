import { useEffect, useRef, useState } from 'react'
import { messageOf } from '../../api/errors.ts'
import { gateErrorOf } from '../../api/http.ts'
import { call, longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import type { Work } from '../../ui/hooks.ts'
import { AddLabelled } from '../collection/AddImages.tsx'
import { forgetImages } from '../collection/additions.ts'
import { useStripImages } from '../collection/useStripImages.ts'
import type { TestImage } from '../products/try/api.ts'
import type { Label } from '../products/try/folders.ts'
import { releaseWith } from '../thresholds/api.ts'
import { Card, ErrorText, Field, Note } from '../ui/layout.tsx'
import { UploadSteps } from '../ui/Steps.tsx'
import { useTexts } from '../ui/useTexts.ts'
import type { Tab, User } from '../versions/api.ts'
import {
  assignStation,
  fetchRenderedPart,
  removeAttempts,
  type TeachingParams,
  type StationKey,
} from './api.ts'
import { BoxEditor } from './BoxEditor.tsx'
import { Capture } from './Capture.tsx'
import { texts } from './i18n/index.ts'
import { Outcome } from './Outcome.tsx'
import { useSize } from './samples.ts'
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
  user: User
  /** Another product has this name, so its images must keep their protection. */
  isTaken: boolean
  /** The station that gets the product, and whose camera is chosen. Without it, the form offers all cameras. */
  station?: StationKey
  /** Fills the form with rendered parts. */
  rendered?: boolean
  /** Gets the tab on which the engineer wants to go on. */
  onCreated(name: string, tab: Tab): void
}

/** The form that teaches a new product from good and bad parts. It belongs into a Page. */
export const TeachProduct = (props: Props) => <Form key={props.name} {...props} />

function Form({ name, user, isTaken, station, rendered, onCreated }: Props) {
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
    const { ignore, outline, align, wholeCrop, anyAngle, box, belt } = chosen
    // The form cannot create a product before the engineer has accepted what is hidden.
    const newProduct = { ignore, outline, align, anyAngle, box, belt, acceptHidden: !noDraft }
    return longCall('POST /v1/collections/{recipe}/teach', {
      path: { recipe: name },
      body: { ...params, newProduct, wholeCrop, noDraft, by: operator },
      ...work,
    })
  }
  const collection = useStripImages({ name, user, facts: {}, otherKeys: [] })
  const teaching = useTeaching({ collection, isReleased: isTaken, onlyOwn: true, send: post })
  const { request, samples, earlier, good, bad, answer, settings, isCurrent, isLoading } = teaching
  const { ignore, outline } = settings
  const isTaught = isCurrent && !!answer?.report
  const warned = samples.filter((sample) => teaching.screened(sample)?.warnings.length).length
  const hidden = (isCurrent && answer?.hiddenShare) || 0
  const acceptHidden = hidden > 0 && acceptedKey === teaching.key
  const mustAccept = hidden > 0 && !acceptHidden
  const acceptsObjections = overriddenKey === teaching.key
  const complete = teaching.hasEnough
  const pxPerMm = useScale(camera, useSize(camera && good[0]).size)

  const add = (images: TestImage[], label: Label) =>
    void collection.add(images, { label, use: 'IMAGE_USE_TEACHING' })
  const addRendered = (label: Label, from: number, count: number) =>
    request.run(async () => {
      const images: TestImage[] = []
      for (let n = from; n < from + count; n++) {
        images.push({ file: await fetchRenderedPart(label, n) })
      }
      add(images, label)
    })
  const filled = useRef(false)
  useEffect(() => {
    if (!rendered || isLoading || filled.current) return
    filled.current = true
    if (samples.length === 0) addRendered('good', 0, advisedImages)
  }, [isLoading])

  /** Returns what went wrong after the release, which no longer keeps the product from being created. */
  const tidyUp = async () => {
    const assign = async () => {
      const other = place && (await assignStation(place, name, operator))
      if (other) throw new Error(text.otherRecipe(other))
    }
    teaching.close()
    const steps = [assign(), teaching.removeUnlearned(), removeAttempts(name, operator)]
    return (await Promise.allSettled(steps)).flatMap((it) =>
      it.status === 'rejected' ? messageOf(it.reason) : [],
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
      forgetImages(name, ({ joinedAt }) => joinedAt)
      setNextTab(tab)
      if (problems.length > 0) setNotes(problems)
      else onCreated(name, tab)
    })

  const intro = rendered ? text.rendered : text.intro
  const statusText = () => {
    if (request.busy) return text.working
    if (isLoading) return text.arriving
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
      {earlier.length > 0 && !isLoading && !isTaken && (
        <Note tone="warning">
          <div className="button-row">
            <p className="grow">{text.earlierImages(earlier.length)}</p>
            <button className="button-secondary" onClick={() => teaching.remove(earlier)}>
              {text.removeEarlier}
            </button>
          </div>
        </Note>
      )}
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
          actions={samples.length > 0 && <b>{text.counts(good.length, bad.length)}</b>}
        >
          <p className="muted">{answer ? text.checkedHint : intro}</p>
          <AddLabelled onChosen={add}>
            {(label) => (
              <>
                {camera && (
                  <Capture
                    key={cameraLabel}
                    camera={camera}
                    bad={label === 'bad'}
                    onImage={(image) => add([image], label)}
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
              </>
            )}
          </AddLabelled>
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
