// Choosing a station, and taking an image with its camera.
import { useState, type FormEvent } from 'react'
import { hasFullImage } from '../../api/images.ts'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { href } from '../../app/route.ts'
import { useRequest } from '../../ui/hooks.ts'
import { CameraPanel } from '../cameras/index.ts'
import { opticsOf } from '../products/editor/firstEdit.ts'
import type { Template } from '../products/try/api.ts'
import { inSetup, nameOf, stationQuery, titleOf, type StationName } from '../stations/api.ts'
import { listFrames } from '../teach/api.ts'
import { frameAsFile } from '../teach/samples.ts'
import { Card, ErrorText, Field, Note } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import type { User } from '../versions/api.ts'
import { Button } from '../versions/parts.tsx'
import { ensureStation, folderLine } from './api.ts'
import { texts } from './i18n/index.ts'

/** Offers the stations that exist, and a new one. */
export function StationChoice({ onChosen }: { onChosen(station: StationName): void }) {
  const { operator } = useApp()
  const text = useTexts(texts).camera
  const request = useRequest()
  const all = useResource(apiURL('/v1/stations')).value?.stations ?? []
  const stations = all.filter((it) => it.line !== folderLine)
  const [line, setLine] = useState('line-1')
  const [station = `station-${stations.length + 1}`, setStation] = useState<string>()
  const submit = (event: FormEvent) => {
    event.preventDefault()
    const place = { line: line.trim(), station: station.trim() }
    request.run(async () => onChosen(nameOf(await ensureStation(place, operator))))
  }
  return (
    <>
      <p>{text.hint}</p>
      {stations.length > 0 && (
        <div className="button-row">
          {stations.map((it) => (
            <Button key={titleOf(it)} onClick={() => onChosen(nameOf(it))}>
              {titleOf(it)}
            </Button>
          ))}
        </div>
      )}
      <form className="start-place" onSubmit={submit}>
        <Field label={text.line}>
          <input required value={line} onChange={({ target }) => setLine(target.value)} />
        </Field>
        <Field label={text.station}>
          <input required value={station} onChange={({ target }) => setStation(target.value)} />
        </Field>
        <button className="button-secondary" disabled={request.busy}>
          {text.create}
        </button>
      </form>
      <ErrorText error={request.error} />
    </>
  )
}

/** A station's cameras, and for an admin the way to the credential that the first one needs. */
export function StationCameras(props: { station: StationName; hasCamera: boolean; user: User }) {
  const text = useTexts(texts).camera
  const place = nameOf(props.station)
  return (
    <>
      <CameraPanel {...place} />
      {props.user.identity.role === 'admin' && !props.hasCamera && (
        <div className="button-row">
          <span className="grow muted">{text.needsKey}</span>
          <a className="button-secondary" href={href('system/access', { new: 'camera', ...place })}>
            {text.makeKey}
          </a>
        </div>
      )}
    </>
  )
}

interface Props {
  station?: StationName
  user: User
  onStation(station?: StationName): void
  /** A running camera soon replaces its setup frames, so the browser gets a copy. */
  onImage(file: File, optics: Template['optics']): void
}

export function CameraImage({ station, user, onStation, onImage }: Props) {
  const text = useTexts(texts).camera
  const request = useRequest()
  const url = station && apiURL('/v1/stations', { query: stationQuery(station) })
  const state = useResource(url, 1500).value?.stations[0]
  if (!station) {
    return (
      <Card title={text.title}>
        <StationChoice onChosen={onStation} />
      </Card>
    )
  }

  const cameras = [...new Set(state?.cameras.map(({ name }) => name))]
  const take = (camera?: string) =>
    request.run(async () => {
      const frames = await listFrames({ ...station, camera, full_size: true, page_size: 30 })
      const frame = frames.find(hasFullImage)
      if (!frame) throw new Error(text.noImage)
      // If the image becomes the template of a model, its name must be the camera's view.
      const copy = await frameAsFile(frame)
      const name = `${frame.frame?.view || 'part'}.${copy.type === 'image/png' ? 'png' : 'jpg'}`
      onImage(new File([copy], name, { type: copy.type }), await opticsOf(frame.id))
    })
  const actions = (
    <>
      <Button onClick={() => onStation()}>{text.another}</Button>
      {(cameras.length > 1 ? cameras : [undefined]).map((camera) => (
        <Button
          key={camera ?? ''}
          primary={cameras.length > 0}
          disabled={request.busy}
          onClick={() => take(camera)}
        >
          {camera ? text.takeOf(camera) : text.take}
        </Button>
      ))}
    </>
  )
  return (
    <Card title={titleOf(station)} actions={actions}>
      <ErrorText error={request.error} />
      {state && !inSetup(state) && <Note tone="warning">{text.inProduction}</Note>}
      {state && inSetup(state) && cameras.length > 0 && <p className="muted">{text.aim}</p>}
      <StationCameras {...{ station, user }} hasCamera={cameras.length > 0} />
    </Card>
  )
}
