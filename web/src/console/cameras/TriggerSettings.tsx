// The trigger of a USB or IP camera, which keeps running and sends one of its images for each request.
import { useState, type FormEvent } from 'react'
import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { ErrorText, Field } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import type { Camera } from './api.ts'
import { texts } from './i18n/index.ts'
import { useChange } from './useChange.tsx'

export interface TriggerChoice {
  trigger: 'free' | 'software'
  /** The delay of an IP camera as it was typed, in milliseconds. */
  delay: string
}

export const freeRun: TriggerChoice = { trigger: 'free', delay: '' }

export const hasTriggerChoice = (kind: string) => kind === 'uvc' || kind === 'rtsp'

/** The fields of a request to add or change a camera. */
export const triggerFields = (kind: string, { trigger, delay }: TriggerChoice) => ({
  trigger,
  delay: kind === 'rtsp' && trigger === 'software' ? `${Number(delay) / 1000}s` : undefined,
})

export function TriggerFields(props: {
  kind: string
  value: TriggerChoice
  onChange(value: TriggerChoice): void
}) {
  const { kind, value, onChange } = props
  const text = useTexts(texts)
  return (
    <>
      <Field label={text.trigger} hint={text.triggerHints[value.trigger]}>
        <select
          value={value.trigger}
          onChange={({ target }) =>
            onChange({ ...value, trigger: target.value as TriggerChoice['trigger'] })
          }
        >
          <option value="free">{text.triggers.free}</option>
          <option value="software">{text.triggers.software}</option>
        </select>
      </Field>
      {kind === 'rtsp' && value.trigger === 'software' && (
        <Field label={text.withUnit(text.delay, 'ms')} hint={text.delayHint}>
          <input
            type="number"
            required
            min={1}
            max={10_000}
            value={value.delay}
            onChange={({ target }) => onChange({ ...value, delay: target.value })}
          />
        </Field>
      )}
    </>
  )
}

export function TriggerSettings(props: { camera: Camera; setup: boolean; onChanged(): void }) {
  const { camera, setup, onChanged } = props
  const { isEngineer } = useApp()
  const text = useTexts(texts)
  const change = useChange(setup)
  const [edited, setEdited] = useState<TriggerChoice>()
  const value = edited ?? {
    trigger: camera.triggers ? 'software' : 'free',
    delay: camera.delay ? `${Math.round(1000 * parseFloat(camera.delay))}` : '',
  }
  const submit = (event: FormEvent) => {
    event.preventDefault()
    change.start({
      kind: 'change',
      send: (common, timeout) =>
        call('POST /v1/agents/{id}/cameras/{name}/settings', {
          path: camera.path,
          body: { settings: triggerFields(camera.kind, value), ...common },
          timeout,
        }),
      onDone() {
        setEdited(undefined)
        onChanged()
      },
    })
  }
  return (
    <>
      <form className="camera-settings" aria-label={text.settings} onSubmit={submit}>
        <fieldset disabled={!isEngineer || change.busy}>
          <div className="fields">
            <TriggerFields kind={camera.kind} value={value} onChange={setEdited} />
          </div>
        </fieldset>
        <ErrorText error={change.error} />
        <div className="button-row">
          {isEngineer && (
            <button className="button-primary" disabled={!edited || change.busy}>
              {change.busy ? text.restarting : text.action.change}
            </button>
          )}
          <p className="muted grow">{text.otherSettingsInFile}</p>
        </div>
      </form>
      {change.dialog}
    </>
  )
}
