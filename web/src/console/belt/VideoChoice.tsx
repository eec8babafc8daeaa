// Uploading a video, or recording one with a station's camera.
import { useEffect, useRef, useState, type ReactNode } from 'react'
import { longCall } from '../../api/routes.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { BeltVideo } from '../../wire.gen.ts'
import { useCameras } from '../cameras/api.ts'
import { filesIn } from '../products/try/api.ts'
import { dropTarget } from '../products/try/ImageChooser.tsx'
import { StationCameras, StationChoice } from '../start/CameraImage.tsx'
import { titleOf, type StationName } from '../stations/api.ts'
import { Card, ErrorText } from '../ui/layout.tsx'
import { Steps, UploadSteps } from '../ui/Steps.tsx'
import { useTexts } from '../ui/useTexts.ts'
import type { User } from '../versions/api.ts'
import { Button } from '../versions/parts.tsx'
import { uploadVideo } from './api.ts'
import { texts } from './i18n/index.ts'

const recordingSeconds = 20

interface Props {
  nameField: ReactNode
  /** Is uploaded at once. */
  file?: File
  station?: StationName
  user: User
  onStation(station?: StationName): void
  /** The name suits a product. It comes from the file's name, and may be empty. */
  onVideo(video: BeltVideo, name: string): void
}

/** The files that were uploaded at once, so that going back to this step does not upload them again. */
const uploaded = new WeakSet<File>()

export function VideoChoice({ nameField, file, station, user, onStation, onVideo }: Props) {
  const text = useTexts(texts)
  const request = useRequest()
  const input = useRef<HTMLInputElement>(null)
  const [wantsCamera, setWantsCamera] = useState(Boolean(station))
  const upload = (chosen: File) =>
    request.run(async (work) => {
      const words =
        chosen.name
          .replace(/\.\w+$/, '')
          .toLowerCase()
          .match(/[a-z0-9]+/g) ?? []
      onVideo(await uploadVideo(chosen, work), words.join('-').slice(0, 48))
    })
  useEffect(() => {
    if (!file || uploaded.has(file)) return
    uploaded.add(file)
    upload(file)
  }, [file])
  return (
    <>
      <div className="card start-product" inert={request.busy}>
        {nameField}
        <div className="image-chooser drop-zone" {...dropTarget((it) => upload(filesIn(it)[0]))}>
          <div className="grow">
            <div>
              <b>{text.video}</b>
              <p className="muted">{text.videoHint}</p>
            </div>
          </div>
          <input
            ref={input}
            hidden
            type="file"
            accept="video/*,.mkv,.mjpeg"
            aria-label={text.video}
            onChange={({ target }) => {
              if (target.files?.[0]) upload(target.files[0])
              target.value = '' // so that the same file can be chosen again
            }}
          />
          <div className="button-row">
            <Button onClick={() => input.current!.click()}>{text.choose}</Button>
            <Button onClick={() => setWantsCamera(!wantsCamera)}>{text.fromCamera}</Button>
          </div>
        </div>
      </div>
      <ErrorText error={request.error} />
      {request.busy && (
        <UploadSteps uploaded={request.uploaded} steps={[text.reading]} onCancel={request.cancel} />
      )}
      {wantsCamera && !station && (
        <Card title={text.fromCamera}>
          <StationChoice onChosen={onStation} />
        </Card>
      )}
      {wantsCamera && station && <Recording {...{ station, user, onStation, onVideo }} />}
    </>
  )
}

function Recording(
  props: Pick<Props, 'user' | 'onStation' | 'onVideo'> & { station: StationName },
) {
  const { station, user, onStation, onVideo } = props
  const text = useTexts(texts)
  const request = useRequest()
  const { cameras } = useCameras(station.line, station.station)
  const record = (agent: string, camera: string) =>
    request.run(async ({ signal }) => {
      const body = { agent, camera, duration: `${recordingSeconds}s` }
      onVideo(await longCall('POST /v1/belt-videos/record', { body, signal }), '')
    })
  const actions = (
    <>
      <Button onClick={() => onStation()}>{text.anotherStation}</Button>
      {cameras.map(({ agent, name }) => (
        <Button key={name} primary disabled={request.busy} onClick={() => record(agent.id, name)}>
          {text.record(recordingSeconds, name)}
        </Button>
      ))}
    </>
  )
  return (
    <Card title={titleOf(station)} actions={actions}>
      <ErrorText error={request.error} />
      {request.busy && <Steps steps={[text.recording]} at={0} onCancel={request.cancel} />}
      <p className="muted">{text.recordHint}</p>
      <StationCameras {...{ station, user }} hasCamera={cameras.length > 0} />
    </Card>
  )
}
