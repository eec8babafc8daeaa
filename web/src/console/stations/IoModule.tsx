// The I/O module of a station that has no PLC: its settings, its live signals and the wiring test.
import { useState, type ReactNode } from 'react'
import { apiURL, call, longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type { IoModule as Module, Station, StationIo } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, ErrorText, Loaded, Note, Status, type Tone } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { inSetup, nameOf, stationQuery } from './api.ts'
import { texts } from './i18n/index.ts'
import { IoModuleDialog, milliseconds } from './IoModuleDialog.tsx'

type Step = 'READY' | 'OK' | 'NG' | 'WATCHDOG'

const lamps = [
  { step: 'READY', signal: 'ready', tone: 'good' },
  { step: 'OK', signal: 'ok', tone: 'good' },
  { step: 'NG', signal: 'ng', tone: 'bad' },
] as const

export function IoModule(props: { station: Station; isAdmin: boolean; onChanged(): void }) {
  const { station, isAdmin } = props
  const { operator } = useApp()
  const text = useTexts(texts).io
  const url = apiURL('/v1/stations/io', { query: stationQuery(station) })
  const io = useResource(url)
  // The dialog keeps the revision that it was opened with, so that it cannot overwrite another person's change.
  const [change, setChange] = useState<{ seen: StationIo; removes?: boolean }>()
  // Only a station that has a module is polled quickly enough to show a pulse.
  const live = useResource(io.value?.module ? url : undefined, 400)
  const close = () => setChange(undefined)
  const save = async (reason: string, module?: Module) => {
    const body = { ...nameOf(station), module, base: change!.seen.revision, by: operator, reason }
    await call('POST /v1/stations/io', { body })
    io.reload()
    props.onChanged()
  }
  // The card of the PLC connection, just above, offers the login as an admin.
  const locked = !isAdmin || !inSetup(station)
  return (
    <Card title={text.title}>
      <Loaded from={live.value ? live : io}>
        {(seen) => (
          <>
            {seen.module ? (
              <Wiring station={station} io={seen} module={seen.module} />
            ) : (
              <p className="muted">{text.none}</p>
            )}
            <div className="button-row">
              <button
                className="button-secondary"
                disabled={locked}
                onClick={() => setChange({ seen })}
              >
                {seen.module ? text.change : text.add}
              </button>
              {seen.module && (
                <button
                  className="tool-button"
                  disabled={locked}
                  onClick={() => setChange({ seen, removes: true })}
                >
                  {text.remove}
                </button>
              )}
            </div>
            {!inSetup(station) && <p className="muted">{text.needsSetup}</p>}
          </>
        )}
      </Loaded>
      {change?.removes && (
        <FormDialog
          title={text.remove}
          submit={text.remove}
          withReason
          onSubmit={(reason) => save(reason)}
          onClose={close}
        >
          <p>{text.removeEffect}</p>
        </FormDialog>
      )}
      {change && !change.removes && (
        <IoModuleDialog old={change.seen.module} onSave={save} onClose={close} />
      )}
    </Card>
  )
}

function Wiring({ station, io, module }: { station: Station; io: StationIo; module: Module }) {
  const { operator } = useApp()
  const text = useTexts(texts).io
  const { busy, error, run } = useRequest()
  const [lastStep, setLastStep] = useState<Step>()
  const signals = io.signals!
  const test = (step: Step) => {
    setLastStep(step)
    run(async () => {
      const body = { ...nameOf(station), step: `WIRING_STEP_${step}` as const, by: operator }
      await longCall('POST /v1/stations/io/test', { body })
    })
  }
  const testButton = (step: Step, label: string) =>
    inSetup(station) && (
      <button
        className="button-secondary"
        disabled={busy || !signals.connected}
        onClick={() => test(step)}
      >
        {label}
      </button>
    )
  const level = (on: boolean, tone: Tone) =>
    signals.connected && <Status tone={on ? tone : 'neutral'}>{on ? text.on : text.off}</Status>
  const watchdog = (
    <Status tone={io.watchdog ? 'neutral' : 'warning'}>
      {io.watchdog ? `≤ ${milliseconds(io.watchdog)} ms` : text.notMeasured}
    </Status>
  )
  return (
    <>
      <p>
        <b>{`Modbus TCP · ${module.address}`}</b>{' '}
        <Status tone={signals.connected ? 'good' : 'bad'}>
          {signals.connected ? text.connected : text.disconnected}
        </Status>
      </p>
      {signals.problem && (
        <Note tone="bad">
          <NodeText>{signals.problem}</NodeText>
        </Note>
      )}
      {inSetup(station) && (
        <p>
          <b>{text.test}</b> {text.testHint}
        </p>
      )}
      <div className="io-signals">
        <Signal
          name={text.startInput}
          state={level(signals.start, 'good')}
          detail={text.input(module.startInput)}
        >
          <p>{text.starts(signals.starts)}</p>
        </Signal>
        {lamps.map(({ step, signal, tone }) => (
          <Signal
            key={step}
            name={text[`${signal}Output`]}
            state={level(signals[signal], tone)}
            detail={text.coil(module[`${signal}Output`])}
          >
            {testButton(step, text.switchOn)}
          </Signal>
        ))}
        <Signal name={text.watchdog} state={watchdog} detail={text.watchdogHint}>
          {testButton('WATCHDOG', text.measure)}
        </Signal>
      </div>
      <ErrorText error={error} />
      {busy && lastStep === 'WATCHDOG' ? (
        <Note tone="neutral">{text.measuring}</Note>
      ) : (
        <WatchdogNote module={module} watchdog={io.watchdog} />
      )}
      {typeof module.watchdogTestOutput !== 'number' && (
        <Note tone="warning">{text.noWatchdogTest}</Note>
      )}
      {signals.ngReason && (
        <p className="muted">
          {text.ngReason} <NodeText>{signals.ngReason}</NodeText>
        </p>
      )}
    </>
  )
}

function Signal(props: { name: string; state: ReactNode; detail: string; children: ReactNode }) {
  return (
    <div role="group" aria-label={props.name}>
      <p>
        <b>{props.name}</b> {props.state}
      </p>
      <p className="muted">{props.detail}</p>
      {props.children}
    </div>
  )
}

/** Says whether OK is certain to be off before the next part is in the fixture. */
function WatchdogNote({ module, watchdog }: { module: Module; watchdog: string | null }) {
  const text = useTexts(texts).io
  if (!watchdog) return <Note tone="warning">{text.needsWatchdog}</Note>
  const longestOk = milliseconds(module.pulse) + milliseconds(watchdog)
  const partChange = milliseconds(module.partChange)
  const tooSlow = longestOk >= partChange
  return (
    <Note tone={tooSlow ? 'bad' : 'good'}>
      {text.longestOk(longestOk, partChange)} {tooSlow && text.tooSlow}
    </Note>
  )
}
