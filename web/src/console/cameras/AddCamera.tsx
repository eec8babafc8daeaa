import { RefreshCw } from 'lucide-react'
import { Activity, useId, useState, type FormEvent } from 'react'
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { Fold } from '../../ui/Fold.tsx'
import type { Agent, AgentCamera, NewCamera } from '../../wire.gen.ts'
import { ErrorText, Field, Note, Status } from '../ui/layout.tsx'
import { useLastKnown } from '../ui/useLastKnown.ts'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { useCameras, type StationProps } from './api.ts'
import { texts } from './i18n/index.ts'
import { SerialChoice, useOtherSerialSource } from './SerialSource.tsx'
import { freeRun, hasTriggerChoice, TriggerFields, triggerFields } from './TriggerSettings.tsx'
import { useChange } from './useChange.tsx'

interface Props extends StationProps {
  /** Called once the camera streams. */
  onAdded?(name: string): void
  /** With it, the form has a button to cancel. */
  onCancel?(): void
}

/** Each search is a broadcast on the camera network. Milliseconds. */
const searchInterval = 15_000
const namePattern = String.raw`[\p{L}\p{N}][\p{L}\p{N}._\-]{0,63}`

/** The choices beside the devices that were found. */
const byAddress = 'address'
const rtsp = 'rtsp'
const folder = 'folder'

/** The name itself, or else the name with the first number that makes it free. */
function freeName(name: string, isTaken: (name: string) => boolean): string {
  let free = name
  for (let n = 2; isTaken(free); n++) free = `${name}-${n}`
  return free
}

/** A view must be free at its station, but a name and a folder must be free at the other stations too. */
function propose(atStation: AgentCamera[], all: AgentCamera[]) {
  const isUsed = (view: string) => atStation.some((it) => [it.name, it.view].includes(view))
  const view = ['top', 'side', 'bottom'].find((it) => !isUsed(it)) ?? ''
  const name = view && freeName(view, (it) => all.some((camera) => camera.name === it))
  const dir = freeName('samples', (it) =>
    all.some(({ address }) => address.split('/').includes(it)),
  )
  return { name, view: name === view ? '' : view, dir }
}

/** Adds a camera to a station. Without an agent, it tells how to start one. */
export function AddCamera(props: Props) {
  const { t, isEngineer } = useApp()
  const text = useTexts(texts)
  const { agents, cameras, loaded, setup, error, reload } = useCameras(props.line, props.station)
  const plant = useResource(apiURL('/v1/agents'))
  const [chosenID, setChosenID] = useState('')
  const open = agents.filter((agent) => agent.canAdd)
  const present = open.find(({ id }) => id === chosenID) ?? open.at(0)
  const agent = useLastKnown(present)

  if (!isEngineer) return <p className="muted">{text.engineersAdd}</p>
  if (!loaded || !plant.value) {
    const failure = error ?? plant.error
    return failure ? <ErrorText error={failure} /> : <p className="muted">{t.loading}</p>
  }
  if (!agent) return <StartAgent onCancel={props.onCancel} />

  const proposal = propose(cameras, [...cameras, ...plant.value.agents.flatMap((it) => it.cameras)])
  const onAdded = (name: string) => {
    reload()
    props.onAdded?.(name)
  }
  return (
    <div className="camera-add">
      {open.length > 1 && (
        <Field label={text.computer}>
          <select value={agent.id} onChange={(event) => setChosenID(event.target.value)}>
            {open.map(({ id, host }) => (
              <option key={id} value={id}>
                {host}
              </option>
            ))}
          </select>
        </Field>
      )}
      {!present && <StartAgent onCancel={props.onCancel} />}
      <Activity mode={present ? 'visible' : 'hidden'}>
        <CameraForm {...props} {...{ agent, setup, proposal, onAdded }} />
      </Activity>
    </div>
  )
}

function StartAgent({ onCancel }: Pick<Props, 'onCancel'>) {
  const { t } = useApp()
  const text = useTexts(texts)
  return (
    <div className="camera-add">
      <p>{text.startAgent}</p>
      <pre className="camera-command">assay cameras run</pre>
      <Fold title={text.otherWays}>
        <p className="muted">
          {text.otherComputer} <code>assay --as station.assay cameras run</code>
        </p>
        <p className="muted">
          {text.noHardware} <code>assay-lab camera</code>
        </p>
      </Fold>
      <div className="button-row">
        <output className="grow">
          <Status tone="neutral">{text.waitingForAgent}</Status>
        </output>
        {onCancel && (
          <button className="button-secondary" onClick={onCancel}>
            {t.cancel}
          </button>
        )}
      </div>
    </div>
  )
}

function CameraForm(
  props: Props & { agent: Agent; setup: boolean; proposal: ReturnType<typeof propose> },
) {
  const { agent, line, station } = props
  const { t } = useApp()
  const text = useTexts(texts)
  const group = useId()
  const path = { id: agent.id }
  const found = useResource(apiURL('/v1/agents/{id}/devices', { path }), searchInterval)
  const change = useChange(props.setup)
  const [picked, setPicked] = useState<string>()
  const [paced, setPaced] = useState(true)
  const [trigger, setTrigger] = useState(freeRun)
  const otherSerialSource = useOtherSerialSource(props)
  const [noSerial = Boolean(otherSerialSource), setNoSerial] = useState<boolean>()
  const [typed, setTyped] = useState({
    ...props.proposal,
    address: '',
    url: '',
    user: '',
    password: '',
  })
  const input = (key: keyof typeof typed) => ({
    value: typed[key],
    onChange: ({ target }: { target: HTMLInputElement }) =>
      setTyped((last) => ({ ...last, [key]: target.value })),
  })

  const devices = found.value?.devices ?? []
  const choice = picked ?? devices.find(({ busy }) => !busy)?.device
  const device = devices.find((candidate) => candidate.device === choice)
  let source: NewCamera | undefined = device && { kind: device.kind, device: device.device }
  if (choice === byAddress) source = { kind: 'genicam', device: typed.address.trim() }
  if (choice === folder) source = { kind: 'watch', device: typed.dir.trim(), paced, noSerial }
  if (choice === rtsp) {
    source = { kind: 'rtsp', device: typed.url.trim(), user: typed.user, password: typed.password }
  }
  const kind = source?.kind ?? ''
  if (hasTriggerChoice(kind)) source = { ...source, ...triggerFields(kind, trigger) }

  const submit = (event: FormEvent) => {
    event.preventDefault()
    const camera = { name: typed.name, line, station, source: { ...source, view: typed.view } }
    change.start({
      kind: 'add',
      send: (common, timeout) =>
        call('POST /v1/agents/{id}/cameras', { path, body: { ...camera, ...common }, timeout }),
      onDone() {
        found.reload()
        props.onAdded?.(typed.name)
      },
    })
  }
  const option = (value: string, title: string, detail: string, disabled = false) => (
    <label key={value} className="check camera-option">
      <input
        type="radio"
        name={group}
        checked={choice === value}
        disabled={disabled}
        onChange={() => setPicked(value)}
      />
      <b>{title}</b> <span className="muted">{detail}</span>
    </label>
  )
  return (
    <>
      <form onSubmit={submit}>
        <div className="button-row">
          <p className="grow" id={group}>
            {found.value ? text.found(devices.length, agent.host) : text.searching(agent.host)}
          </p>
          <button type="button" className="tool-button" onClick={found.reload}>
            <RefreshCw size={16} aria-hidden /> {text.searchAgain}
          </button>
        </div>
        {found.value?.problem && (
          <Note tone="warning">
            <NodeText>{found.value.problem}</NodeText>
          </Note>
        )}
        <div className="camera-options" role="radiogroup" aria-labelledby={group}>
          {devices.map(({ device, model, serial, address, busy }) => {
            const facts = [serial, address, busy && text.busy].filter(Boolean)
            return option(device, model, facts.join(' · '), busy)
          })}
          {option(byAddress, text.byAddress, text.byAddressHint)}
          {option(rtsp, text.ipCamera, text.ipCameraHint)}
          {option(folder, text.folder, text.folderHint)}
        </div>
        <div className="fields">
          {choice === byAddress && (
            <Field label={text.ipAddress}>
              <input required placeholder="192.168.1.20" {...input('address')} />
            </Field>
          )}
          {choice === folder && (
            <>
              <Field label={text.path} hint={text.pathHint}>
                <input required {...input('dir')} />
              </Field>
              <Field label={text.purpose} hint={paced ? text.samplesHint : text.productionHint}>
                <select value={String(paced)} onChange={(e) => setPaced(e.target.value === 'true')}>
                  <option value="true">{text.samples}</option>
                  <option value="false">{text.production}</option>
                </select>
              </Field>
              <SerialChoice noSerial={noSerial} onChosen={setNoSerial} />
            </>
          )}
          {choice === rtsp && (
            <>
              <Field label={text.streamURL}>
                <input required placeholder="rtsp://10.0.0.20/stream1" {...input('url')} />
              </Field>
              <Field label={text.user}>
                <input autoComplete="off" {...input('user')} />
              </Field>
              <Field label={text.password} hint={text.passwordHint}>
                <input type="password" autoComplete="new-password" {...input('password')} />
              </Field>
            </>
          )}
          {hasTriggerChoice(kind) && (
            <TriggerFields kind={kind} value={trigger} onChange={setTrigger} />
          )}
          <Field label={text.name} hint={text.nameHint}>
            <input required pattern={namePattern} {...input('name')} />
          </Field>
          <Field label={text.view} hint={text.viewHint}>
            <input placeholder={typed.name} {...input('view')} />
          </Field>
        </div>
        <ErrorText error={change.error || found.error} />
        <div className="button-row">
          <button className="button-primary" disabled={!source || change.busy}>
            {change.busy ? text.connecting : text.action.add}
          </button>
          {props.onCancel && (
            <button type="button" className="button-secondary" onClick={props.onCancel}>
              {t.cancel}
            </button>
          )}
        </div>
      </form>
      {change.dialog}
    </>
  )
}
