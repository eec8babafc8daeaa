// The product's exposure, gain and user set, beside a live image that follows them.
import { useState } from 'react'
import { createPortal } from 'react-dom'
import { apiURL } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { formatTime } from '../../../i18n/index.ts'
import { useRequest } from '../../../ui/hooks.ts'
import type { CameraNumber, PixelRect } from '../../../wire.gen.ts'
import { hasRange, LiveView, Slider, useCameras, type Camera } from '../../cameras/index.ts'
import { ErrorText, Field, Note } from '../../ui/layout.tsx'
import { useResource } from '../../ui/useResource.ts'
import { useTexts } from '../../ui/useTexts.ts'
import type { Trial } from '../try/TryPanel.tsx'
import { entryFor, settingsText, takeImage, useCameraTrial } from './cameraTrial.ts'
import { useEditing } from './context.ts'
import { ChoiceSetting, NumberSetting } from './controls.tsx'
import { texts } from './i18n/index.ts'
import { fieldOf, keysAt, textAt } from './recipe.ts'
import { setValue, type Path } from './yamlEdit.ts'

/** Milliseconds. */
const refreshInterval = 1000

/** A camera's value with six digits, which rounding must not move out of the camera's range. */
function rounded(number: CameraNumber) {
  const value = Number(number.value.toPrecision(6))
  return hasRange(number) ? Math.min(Math.max(value, number.min), number.max) : value
}

const labelOf = ({ line, station, name }: Camera) => `${line} / ${station} / ${name}`

/** A product can set only a GenICam camera, so a plant without one has no use for the tab. */
export function useHasCameraTab() {
  const { recipe, readOnly } = useEditing()
  const agents = useResource(readOnly ? undefined : apiURL('/v1/agents')).value?.agents ?? []
  const cameras = agents.flatMap((agent) => agent.cameras)
  return recipe.camera_settings !== undefined || cameras.some(({ kind }) => kind === 'genicam')
}

/** The live image is drawn into stage, which takes the place of the editor's canvas. */
export function CameraTab({ trial, stage }: { trial: Trial; stage: HTMLElement | null }) {
  const text = useTexts(texts).camera
  const { recipe, readOnly } = useEditing()
  const listed = useCameras('', '')
  const cameras = listed.cameras.filter(({ kind }) => kind === 'genicam')
  // The user must choose among several cameras, because a colleague may be setting one of them up.
  const [chosen = cameras.length === 1 ? labelOf(cameras[0]) : '', setChosen] = useState<string>()
  const camera = cameras.find((it) => labelOf(it) === chosen)
  const { value: reported, error } = useResource(
    camera && apiURL('/v1/agents/{id}/cameras/{name}/settings', { path: camera.path }),
    refreshInterval,
  )
  // An edit needs the camera's own values, so the form waits for the first answer.
  const isLoading = camera ? !reported && !error : !listed.loaded && !listed.error

  const view = entryFor(recipe, camera?.view)
  const entry = ['camera_settings', view]
  const hasOtherEntries = keysAt(recipe, ['camera_settings']).some((key) => key !== view)
  const scope = hasOtherEntries ? text.forOthers : text.forAll
  const userSets = (reported?.userSets ?? []).map((name): [string, string] => [name, name])
  const live = camera && <Live key={chosen} camera={camera} settings={reported?.recipeSettings} />
  // The first value brings the other one along, because a value that stays automatic would undo it.
  const stateBoth = (yaml: string) =>
    settingsText(recipe, entry)
      ? yaml
      : Object.entries({ exposure_us: reported?.exposure, gain: reported?.gain }).reduce(
          (stated, [key, own]) => (own ? setValue(stated, [...entry, key], rounded(own)) : stated),
          yaml,
        )
  const placeholder = <p className="muted">{cameras.length > 0 ? text.choose : text.none}</p>
  return (
    <>
      {stage && createPortal(live ?? placeholder, stage)}
      <Field label={text.source} hint={view === '*' ? scope : text.forView(view)}>
        <select value={chosen} onChange={({ target }) => setChosen(target.value)}>
          <option value="">{text.choose}</option>
          {cameras.map((it) => (
            <option key={`${it.agent.id}/${it.name}`}>{labelOf(it)}</option>
          ))}
        </select>
      </Field>
      <fieldset disabled={readOnly || isLoading}>
        <Value
          label={text.exposure}
          path={[...entry, 'exposure_us']}
          number={reported?.exposure}
          before={stateBoth}
        />
        <Value
          label={text.gain}
          path={[...entry, 'gain']}
          number={reported?.gain}
          before={stateBoth}
        />
        <ChoiceSetting
          label={text.userSet}
          path={[...entry, 'user_set']}
          options={[['', text.own()], ...userSets]}
        />
      </fieldset>
      {camera && !readOnly && (
        <InSetup
          key={chosen}
          {...{ camera, trial }}
          wanted={settingsText(recipe, entry)}
          applied={reported?.recipeSettings}
        />
      )}
    </>
  )
}

function Live({ camera, settings }: { camera: Camera; settings?: string }) {
  const [box, setBox] = useState<PixelRect>()
  // A new session resets the focus peak, because a darker image would otherwise look out of focus.
  const session = `${camera.session} ${settings}`
  return <LiveView camera={{ ...camera, session }} box={box} onBox={setBox} />
}

function Value(props: {
  label: string
  path: Path
  number?: CameraNumber | null
  before(yaml: string): string
}) {
  const { label, path, number, before } = props
  const text = useTexts(texts).camera
  const { recipe, changeText } = useEditing()
  const own = number ? rounded(number) : undefined
  const slide = (value: string) =>
    changeText((yaml) => setValue(before(yaml), path, Number(value)), fieldOf(path))
  return (
    <div className="camera-value">
      <NumberSetting label={label} path={path} before={before} placeholder={text.own(own)} />
      {number && hasRange(number) && (
        <Slider
          label={label}
          number={number}
          value={textAt(recipe, path) || `${own}`}
          onChange={slide}
        />
      )}
    </div>
  )
}

interface TrialProps {
  camera: Camera
  trial: Trial
  /** The settings of the edited recipe. */
  wanted: string
  /** The settings that the camera has now. */
  applied?: string
}

/** Runs the trial only while the camera's station is in setup mode. */
function InSetup(props: TrialProps) {
  const text = useTexts(texts).camera
  const { loaded, setup } = useCameras(props.camera.line, props.camera.station)
  if (!loaded) return null
  return setup ? <LiveTrial {...props} /> : <Note tone="warning">{text.needsSetup}</Note>
}

function LiveTrial({ camera, trial, wanted, applied }: TrialProps) {
  const { language } = useApp()
  const text = useTexts(texts).camera
  const refusal = useCameraTrial(camera.path, wanted) || camera.problem
  const { busy, error, run } = useRequest()
  const tryImage = async () => {
    const frame = await takeImage(camera, wanted)
    if (!frame) throw new Error(text.noImage)
    trial.choose([{ result: frame.id, name: formatTime(frame.received!, language), isSetup: true }])
  }
  return (
    <>
      {!refusal && <p role="status">{applied === wanted ? text.applied : text.changing}</p>}
      <ErrorText error={refusal || error} />
      <div className="button-row">
        <button
          className="button-secondary"
          disabled={busy || applied !== wanted}
          onClick={() => run(tryImage)}
        >
          {text.tryImage}
        </button>
      </div>
      <p className="muted">{text.tryHint}</p>
    </>
  )
}
