// Whether a watched folder sends each file's name as the part's serial. If a code or a PLC gives another serial, every
// part fails.
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import type { Recipe } from '../../wire.gen.ts'
import { recipesOf, stationQuery } from '../stations/api.ts'
import { ErrorText, Field, Note } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { readsSerial, type Camera, type StationProps } from './api.ts'
import { texts } from './i18n/index.ts'
import { useChange } from './useChange.tsx'

/** What gives the serial at a station, other than a file's name. */
export function useOtherSerialSource(place: StationProps): 'code' | 'plc' | undefined {
  const stations = useResource(apiURL('/v1/stations', { query: stationQuery(place) }))
  const recipes = useResource(apiURL('/v1/recipes')).value?.recipes ?? []
  const station = stations.value?.stations.at(0)
  if (!station) return undefined
  const runsHere = ({ ref }: Recipe) => recipesOf(station).includes(ref.name)
  if (recipes.filter(runsHere).some(readsSerial)) return 'code'
  return station.armed ? 'plc' : undefined
}

export function SerialChoice(props: {
  noSerial: boolean
  disabled?: boolean
  onChosen(noSerial: boolean): void
}) {
  const text = useTexts(texts).serialSource
  return (
    <Field label={text.label}>
      <select
        value={String(props.noSerial)}
        disabled={props.disabled}
        onChange={({ target }) => props.onChosen(target.value === 'true')}
      >
        <option value="false">{text.fileName}</option>
        <option value="true">{text.other}</option>
      </select>
    </Field>
  )
}

interface Props {
  camera: Camera
  setup: boolean
  /** Shows nothing unless the file names may contradict another source. */
  onlyWarning?: boolean
}

/** The source of the serial at a folder that is already watched. */
export function SerialSource({ camera, setup, onlyWarning }: Props) {
  const { isEngineer } = useApp()
  const text = useTexts(texts).serialSource
  const other = useOtherSerialSource(camera)
  const change = useChange(setup)
  const choose = (noSerial: boolean) =>
    change.start({
      kind: 'change',
      send: (common, timeout) =>
        call('POST /v1/agents/{id}/cameras/{name}/settings', {
          path: camera.path,
          body: { ...common, settings: { noSerial } },
          timeout,
        }),
    })
  const disabled = !isEngineer || change.busy
  return (
    <>
      {camera.serialFromName && other && (
        <Note tone="warning">
          <p>{text.conflict[other]}</p>
          <button className="button-secondary" disabled={disabled} onClick={() => choose(true)}>
            {text.ignoreNames}
          </button>
        </Note>
      )}
      {!onlyWarning && (
        <div className="fields">
          <SerialChoice noSerial={!camera.serialFromName} disabled={disabled} onChosen={choose} />
        </div>
      )}
      <ErrorText error={change.error} />
      {change.dialog}
    </>
  )
}
