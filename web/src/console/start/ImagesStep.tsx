import { Camera, FlaskConical, Images } from 'lucide-react'
import { useState, type FormEvent } from 'react'
import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { href } from '../../app/route.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { Station } from '../../wire.gen.ts'
import { CameraPanel } from '../cameras/index.ts'
import { inSetup, nameOf, titleOf } from '../stations/api.ts'
import { Card, ErrorText, Field, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { type Progress, type StepProps } from './progress.ts'

interface Props extends StepProps {
  stations: Station[]
  /** The node requires a login, and the user can make a credential for a camera agent. */
  makesKeys: boolean
}

/** Where the images come from: a camera, files, or the node's own drawings. */
export function ImagesStep(props: Props) {
  const { progress } = props
  const text = useTexts(texts)
  return (
    <>
      {progress.station && <StationCamera {...props} station={progress.station} />}
      <div className="start-sources">
        {!progress.station && <NewStation {...props} />}
        <OtherSources progress={progress} />
      </div>
      {!progress.station && <p className="muted">{text.ownModel}</p>}
    </>
  )
}

function NewStation({ progress, stations, onChanged }: Props) {
  const { operator } = useApp()
  const text = useTexts(texts)
  const request = useRequest()
  const [line, setLine] = useState('line-1')
  const [station, setStation] = useState(`station-${stations.length + 1}`)

  const submit = (event: FormEvent) => {
    event.preventDefault()
    const place = { line: line.trim(), station: station.trim() }
    request.run(async () => {
      // A station that exists keeps its mode.
      const exists = stations.some((s) => s.line === place.line && s.station === place.station)
      if (!exists) await call('POST /v1/stations', { body: { ...place, by: operator } })
      onChanged()
      location.hash = progress.link('images', { ...place, source: undefined })
    })
  }
  return (
    <Card title={text.camera} actions={<Camera size={22} aria-hidden />}>
      <p>{text.cameraHint}</p>
      <form onSubmit={submit}>
        <div className="start-place">
          <Field label={text.line}>
            <input required value={line} onChange={(event) => setLine(event.target.value)} />
          </Field>
          <Field label={text.station}>
            <input required value={station} onChange={(event) => setStation(event.target.value)} />
          </Field>
        </div>
        <ErrorText error={request.error} />
        <button className="button-primary" disabled={request.busy}>
          {text.createStation}
        </button>
      </form>
    </Card>
  )
}

function OtherSources({ progress }: { progress: Progress }) {
  const text = useTexts(texts)
  return (
    <>
      <Card title={text.files} actions={<Images size={22} aria-hidden />}>
        <p>{text.filesHint}</p>
        <a className="button-secondary" href={progress.link('teach', { source: 'files' })}>
          {text.useFiles}
        </a>
      </Card>
      <Card title={text.sample} actions={<FlaskConical size={22} aria-hidden />}>
        <p>{text.sampleHint}</p>
        <a className="button-secondary" href={href('start', { source: 'sample' })}>
          {text.trySample}
        </a>
      </Card>
    </>
  )
}

function StationCamera({ progress, station, makesKeys }: Props & { station: Station }) {
  const text = useTexts(texts)
  const place = nameOf(station)
  const hasCamera = station.cameras.length > 0
  const next = hasCamera && (
    <a className="button-primary" href={progress.link(progress.recipe ? 'try' : 'teach')}>
      {text.next}
    </a>
  )
  return (
    <Card title={titleOf(station)} actions={next}>
      {!inSetup(station) && <Note tone="warning">{text.inProduction}</Note>}
      {inSetup(station) && hasCamera && <p className="muted">{text.aim}</p>}
      <CameraPanel {...place} />
      {makesKeys && !hasCamera && (
        <div className="button-row">
          <span className="grow muted">{text.needsKey}</span>
          <a className="button-secondary" href={href('system/access', { new: 'camera', ...place })}>
            {text.makeKey}
          </a>
        </div>
      )}
    </Card>
  )
}
