import { useState, type FormEvent } from 'react'
import { previewURL } from '../../api/images.ts'
import { apiURL, longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { valueName } from '../../i18n/index.ts'
import { ChangeWarnings } from '../../problems/Warnings.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type { ConfirmToolsResponse, Station, UnconfirmedImage } from '../../wire.gen.ts'
import { nameOf } from '../stations/api.ts'
import { Card, ErrorText, Field, Note } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import './style.css'

const previewWidth = 600
// The value by which the scale of a model's minimum defect size is checked.
const imageWidth = 'image_width'

const distinct = (names: string[]) => [...new Set(names)]

/** Offers to confirm the tools that wait for a known part. It also warns of automatic exposure or gain. */
export function KnownPart({ station }: { station: Station }) {
  const text = useTexts(texts).knownPart
  const list = useResource(apiURL('/v1/bindings', { query: nameOf(station) }), 1500)
  const [done, setDone] = useState<ConfirmToolsResponse>()
  const waiting = list.value?.unconfirmed ?? []
  const confirmed = (response: ConfirmToolsResponse) => {
    setDone(response)
    list.reload()
  }
  return (
    <>
      {list.value?.autoBrightnessCameras.map((camera) => (
        <Note key={camera} tone="warning">
          {text.autoBrightness(camera)}
        </Note>
      ))}
      {done && waiting.length === 0 && <Note tone="good">{text.confirmed}</Note>}
      <ChangeWarnings of={done} />
      {waiting.length > 0 && (
        <Card title={text.title}>
          {waiting.map((image) => (
            <Confirmation
              key={`${image.recipe} ${image.camera} ${image.view}`}
              image={image}
              onConfirmed={confirmed}
            />
          ))}
        </Card>
      )}
    </>
  )
}

// The form does not show what was measured, so that nobody copies it in place of the true value.
function Confirmation(props: {
  image: UnconfirmedImage
  onConfirmed(response: ConfirmToolsResponse): void
}) {
  const { result, recipe, camera, view, regions } = props.image
  const { t, isEngineer, operator } = useApp()
  const { knownPart: text, latestImage } = useTexts(texts)
  const [typed, setTyped] = useState<Record<string, string>>({})
  const { busy, error, run } = useRequest()
  const causes = distinct(regions.map((it) => it.cause))
  const tools = distinct(regions.map((it) => it.tool))
  const asked = tools
    .map((tool) => regions.find((it) => it.tool === tool)!)
    .filter((it) => it.knownValue)
  const send = (event: FormEvent) => {
    event.preventDefault()
    const trueValues = Object.fromEntries(asked.map(({ name }) => [name, Number(typed[name])]))
    const body = { result, trueValues, by: operator }
    run(() => longCall('POST /v1/bindings/confirm', { body }).then(props.onConfirmed))
  }
  const isStopped = causes.some((cause) => cause !== 'upgrade')
  return (
    <form className="known-part" onSubmit={send}>
      <div className="gauging-image">
        <img src={previewURL(result, previewWidth)} alt={latestImage} />
      </div>
      <div className="known-part-form">
        <b>{text.subject(recipe, [camera, view].filter(Boolean).join(', '), tools.join(', '))}</b>
        <Note tone={isStopped ? 'bad' : 'warning'}>
          {causes.map((cause) => text.causes[cause]).join(' ')} {isStopped && text.stopped}
        </Note>
        {!isEngineer && <p>{text.askEngineer}</p>}
        {isEngineer && !causes.includes('no_calibration') && (
          <>
            <p>{text.instruction}</p>
            {asked.some((it) => it.knownValue === imageWidth) && <p>{text.measureWidth}</p>}
            {asked.some((it) => it.unit === 'px') && <p>{text.readPixels}</p>}
            <div className="fields">
              {asked.map(({ name, knownValue, unit }) => (
                <Field
                  key={name}
                  label={text.trueValue(
                    knownValue === imageWidth
                      ? text.imageWidth
                      : `${name} ${valueName(knownValue, t).toLowerCase()}`,
                    unit,
                  )}
                >
                  <input
                    type="number"
                    step="any"
                    required
                    value={typed[name] ?? ''}
                    onChange={(e) => setTyped({ ...typed, [name]: e.target.value })}
                  />
                </Field>
              ))}
              <button className="button-primary" disabled={busy}>
                {text.confirm}
              </button>
            </div>
            <ErrorText error={error} />
          </>
        )}
      </div>
    </form>
  )
}
