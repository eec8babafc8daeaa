import { Plus, Trash2, Zap } from 'lucide-react'
import { Activity, useState } from 'react'
import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import type { Verdict } from '../../state/item.ts'
import { VerdictBadge } from '../../ui/badges.tsx'
import type { PixelRect } from '../../wire.gen.ts'
import { ErrorText, Note, Status, type Tone } from '../ui/layout.tsx'
import { useLastKnown } from '../ui/useLastKnown.ts'
import { useTexts } from '../ui/useTexts.ts'
import { AddCamera } from './AddCamera.tsx'
import { useCameras, type Camera, type StationProps } from './api.ts'
import { texts } from './i18n/index.ts'
import { LiveView } from './LiveView.tsx'
import { SerialSource } from './SerialSource.tsx'
import { Settings } from './Settings.tsx'
import { hasTriggerChoice, TriggerSettings } from './TriggerSettings.tsx'
import { useChange } from './useChange.tsx'

const tones: Record<string, Tone> = {
  streaming: 'good',
  connecting: 'warning',
  backlog: 'warning',
  ended: 'neutral',
}
const shownVerdicts = 3

/** A station's cameras: state, live image, focus, histogram and settings. */
export function CameraPanel({ line, station }: StationProps) {
  // Nothing that was chosen or typed carries over to another station.
  return <StationCameras key={`${line}\n${station}`} line={line} station={station} />
}

function StationCameras({ line, station }: StationProps) {
  const { t, isEngineer } = useApp()
  const text = useTexts(texts)
  const { cameras, loaded, setup, unreachable, error, reload } = useCameras(line, station)
  const [chosen, setChosen] = useState('')
  const [adding, setAdding] = useState(false)
  const camera = cameras.find(({ name }) => name === chosen) ?? cameras.at(0)
  const lastCamera = useLastKnown(camera)

  if (camera && !chosen) setChosen(camera.name) // a camera that is added elsewhere must not take its place
  if (!loaded) return error ? <ErrorText error={error} /> : <p className="muted">{t.loading}</p>

  const onAdded = (name: string) => {
    setChosen(name)
    setAdding(false)
    reload()
  }
  // Once it is used, the form stays, although its own camera or somebody else's appears in the list.
  const showsForm = isEngineer && (adding || !camera)
  return (
    <div className="camera-panel">
      <ErrorText error={error} />
      {unreachable.length > 0 && <Note tone="warning">{text.unreachable(unreachable)}</Note>}
      {!camera && !isEngineer && <p className="muted">{text.noCamera}</p>}
      {showsForm && (
        <div onChange={() => setAdding(true)} onSubmit={() => setAdding(true)}>
          <AddCamera
            {...{ line, station, onAdded }}
            onCancel={camera && (() => setAdding(false))}
          />
        </div>
      )}
      {camera && !showsForm && (
        <div className="button-row">
          {cameras.map((other) => (
            <button
              key={`${other.agent.id}/${other.name}`}
              className="camera-tab button-secondary"
              aria-pressed={other === camera}
              onClick={() => setChosen(other.name)}
            >
              {other.name} <CameraState camera={other} />
            </button>
          ))}
          <span className="grow" />
          {isEngineer && (
            <button className="tool-button" onClick={() => setAdding(true)}>
              <Plus size={16} aria-hidden /> {text.another}
            </button>
          )}
        </div>
      )}
      {/* Settings that are typed but not applied outlast a restart of the agent. */}
      {lastCamera && (
        <Activity mode={camera && !showsForm ? 'visible' : 'hidden'}>
          <CameraDetails
            key={lastCamera.name}
            camera={lastCamera}
            setup={setup}
            onChanged={reload}
          />
        </Activity>
      )}
    </div>
  )
}

function CameraState({ camera }: { camera: Camera }) {
  const text = useTexts(texts)
  const state = camera.silent ? 'silent' : camera.state
  return <Status tone={tones[state] ?? 'bad'}>{text.states[state] ?? state}</Status>
}

function CameraDetails(props: { camera: Camera; setup: boolean; onChanged(): void }) {
  const { camera, setup, onChanged } = props
  const { isEngineer } = useApp()
  const text = useTexts(texts)
  const change = useChange(setup)
  // A box belongs to the image that it was drawn on, and a restart may change the region.
  const [drawn, setDrawn] = useState<{ session: string; box: PixelRect }>()
  const box = drawn?.session === camera.session ? drawn.box : undefined
  const problems = [camera.problem, camera.nodeProblem, camera.agent.problem].filter(Boolean)
  const act = (kind: 'trigger' | 'remove') => () =>
    change.start({
      kind,
      send: (body, timeout) =>
        call(`POST /v1/agents/{id}/cameras/{name}/${kind}`, { path: camera.path, body, timeout }),
      onDone: onChanged,
    })

  return (
    <>
      {camera.silent && <Note tone="bad">{text.agentSilent(camera.agent.host)}</Note>}
      {problems.map((problem) => (
        <Note key={problem} tone="bad">
          <NodeText>{problem}</NodeText>
        </Note>
      ))}
      {camera.serialFromName !== undefined && <SerialSource camera={camera} setup={setup} />}
      <LiveView
        camera={camera}
        box={box}
        onBox={(box) => setDrawn({ session: camera.session, box })}
      >
        {isEngineer && camera.triggers && (
          <button className="button-primary" disabled={change.busy} onClick={act('trigger')}>
            <Zap size={16} aria-hidden /> {text.action.trigger}
          </button>
        )}
      </LiveView>
      <ErrorText error={change.error} />
      {camera.kind === 'genicam' && <Settings {...{ camera, setup, box, onChanged }} />}
      {hasTriggerChoice(camera.kind) && <TriggerSettings {...{ camera, setup, onChanged }} />}
      {camera.kind !== 'genicam' && !hasTriggerChoice(camera.kind) && (
        <p className="muted">{text.settingsInFile}</p>
      )}
      <div className="camera-facts">
        <Facts camera={camera} setup={setup} />
        {isEngineer && (
          <button className="tool-button" onClick={act('remove')}>
            <Trash2 size={16} aria-hidden /> {text.action.remove}
          </button>
        )}
      </div>
      {change.dialog}
    </>
  )
}

function Facts({ camera, setup }: { camera: Camera; setup: boolean }) {
  const text = useTexts(texts)
  const model = [camera.model || text.kinds[camera.kind], camera.serial].filter(Boolean).join(' ')
  const facts = [
    [text.device, model],
    [text.address, camera.address],
    [text.computer, camera.agent.host],
    [text.view, camera.view],
    [text.rate, camera.framesPerSecond.toFixed(1)],
    [text.frames, camera.simulated ? text.simulated(camera.frames) : camera.frames],
    [text.lost, camera.lost],
  ]
  return (
    <dl>
      {facts.map(([term, value]) => (
        <div key={term}>
          <dt>{term}</dt>
          <dd>{value || '–'}</dd>
        </div>
      ))}
      {!setup && camera.recent.length > 0 && (
        <div>
          <dt>{text.verdicts}</dt>
          <dd className="button-row">
            {camera.recent.slice(0, shownVerdicts).map((verdict, i) => (
              <VerdictBadge key={i} verdict={verdict.replace('VERDICT_', '') as Verdict} />
            ))}
          </dd>
        </div>
      )}
    </dl>
  )
}
