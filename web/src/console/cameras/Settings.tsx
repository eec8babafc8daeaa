// Exposure, gain, trigger and region of a GenICam camera, within the ranges that it states.
import { useState, type FormEvent } from 'react'
import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { formatCameraSettings } from '../../problems/pageWords.ts'
import type { CameraChange, CameraNumber, CameraSettings, PixelRect } from '../../wire.gen.ts'
import { usePolled } from '../../ui/hooks.ts'
import { ErrorText, Field, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import type { Camera } from './api.ts'
import { snap } from './geometry.ts'
import { texts } from './i18n/index.ts'
import { useChange } from './useChange.tsx'

interface Props {
  camera: Camera
  setup: boolean
  /** The box that was drawn on the live image. */
  box?: PixelRect
  onChanged(): void
}

const regionKeys = ['x', 'y', 'width', 'height'] as const
type NumberKey = 'exposure' | 'gain' | 'rate' | (typeof regionKeys)[number]
/** What was typed and is not applied yet. */
type Edits = Partial<Record<NumberKey | 'trigger', string>>

/** Settings change at a changeover, and at a start, which the request's key follows. Milliseconds. */
const refreshInterval = 10_000
const sliderSteps = 200

/** Cameras report single-precision numbers. */
const round = (value: number, digits = 6) => Number(value.toPrecision(digits))
export const hasRange = (n: CameraNumber) => n.max > n.min
const unitOf = (n: CameraNumber) => (n.unit === 'us' ? 'µs' : n.unit)

function toChange(edits: Edits, settings: CameraSettings): CameraChange {
  const number = (key: NumberKey) => (edits[key] === undefined ? undefined : Number(edits[key]))
  const [x, y, width, height] = regionKeys.map((key) => number(key) ?? settings[key]?.value ?? 0)
  return {
    exposure: number('exposure'),
    gain: number('gain'),
    trigger: edits.trigger,
    rate: (edits.trigger ?? settings.trigger) === 'free' ? number('rate') : undefined,
    region: regionKeys.some((key) => key in edits) ? { x, y, width, height } : undefined,
  }
}

/** The region of the sensor that a box of the present image covers. */
function regionOf(box: PixelRect, { x, y, width, height }: CameraSettings): Edits {
  const axis = (start: number, length: number, offset: CameraNumber | null, size: CameraNumber) => {
    const side = snap(length, size)
    return [offset ? snap(Math.min(offset.value + start, size.max - side), offset) : 0, side]
  }
  const [left, across] = axis(box.x, box.width, x, width!)
  const [top, down] = axis(box.y, box.height, y, height!)
  return { x: `${left}`, y: `${top}`, width: `${across}`, height: `${down}` }
}

export function Settings({ camera, setup, box, onChanged }: Props) {
  const { isEngineer, language } = useApp()
  const text = useTexts(texts)
  const change = useChange(setup)
  const [edits, setEdits] = useState<Edits>({})
  // The form keeps the last values while the camera restarts.
  const { value: settings } = usePolled(
    () => call('GET /v1/agents/{id}/cameras/{name}/settings', { path: camera.path }),
    refreshInterval,
    `${camera.agent.id} ${camera.name} ${camera.session} ${camera.state}`,
  )
  if (!settings) return <p className="muted">{text.noSettingsYet}</p>

  const edit = (more: Edits) => setEdits({ ...edits, ...more })
  const field = (key: NumberKey, slider = false) => {
    const number = settings[key]
    const value = edits[key] ?? `${round(number?.value ?? 0)}`
    const onChange = (typed: string) => edit({ [key]: typed })
    const isEdited = key in edits
    return (
      number && (
        <NumberField
          key={key}
          label={text[key]}
          {...{ number, value, isEdited, slider, onChange }}
        />
      )
    )
  }
  const trigger = edits.trigger ?? settings.trigger
  const triggers = [...new Set([...settings.triggers, settings.trigger])]
  const { width, height } = settings
  const isEdited = Object.keys(edits).length > 0
  const submit = (event: FormEvent) => {
    event.preventDefault()
    change.start({
      kind: 'change',
      send: (common, timeout) =>
        call('POST /v1/agents/{id}/cameras/{name}/settings', {
          path: camera.path,
          body: { settings: toChange(edits, settings), ...common },
          timeout,
        }),
      onDone() {
        setEdits({})
        onChanged()
      },
    })
  }
  return (
    <>
      <form className="camera-settings" aria-label={text.settings} onSubmit={submit}>
        <fieldset disabled={!isEngineer || change.busy}>
          <div className="fields">
            {field('exposure', isEngineer)}
            {field('gain', isEngineer)}
            {settings.triggers.length > 0 && (
              <Field label={text.trigger}>
                <select value={trigger} onChange={(event) => edit({ trigger: event.target.value })}>
                  {triggers.map((name) => (
                    <option key={name} value={name}>
                      {text.triggers[name] ?? text.input(name)}
                    </option>
                  ))}
                </select>
              </Field>
            )}
            {trigger === 'free' && settings.trigger === 'free' && field('rate')}
          </div>
          {width && height && <div className="fields">{regionKeys.map((key) => field(key))}</div>}
        </fieldset>
        {regionKeys.some((key) => key in edits) && <Note tone="warning">{text.cropHint}</Note>}
        {settings.recipeSettings.includes('=') && (
          <Note tone="warning">
            {text.overridden(formatCameraSettings(settings.recipeSettings, language))}
          </Note>
        )}
        {settings.notes.map((note) => (
          <p key={note} className="muted">
            <NodeText>{note}</NodeText>
          </p>
        ))}
        <ErrorText error={change.error} />
        {isEngineer && (
          <div className="button-row">
            <button className="button-primary" disabled={!isEdited || change.busy}>
              {change.busy ? text.restarting : text.action.change}
            </button>
            {isEdited && (
              <button type="button" className="button-secondary" onClick={() => setEdits({})}>
                {text.discard}
              </button>
            )}
            <p className="muted grow">{setup ? text.restarts : text.risk.change}</p>
            {width && height && (
              <>
                <button
                  type="button"
                  className="tool-button"
                  disabled={!box}
                  onClick={() => edit(regionOf(box!, settings))}
                >
                  {text.cropToBox}
                </button>
                <button
                  type="button"
                  className="tool-button"
                  onClick={() =>
                    edit({ x: '0', y: '0', width: `${width.max}`, height: `${height.max}` })
                  }
                >
                  {text.wholeSensor}
                </button>
              </>
            )}
          </div>
        )}
      </form>
      {change.dialog}
    </>
  )
}

interface NumberProps {
  label: string
  number: CameraNumber
  value: string
  /** The browser checks only what was typed: a camera may report a value beside its own steps. */
  isEdited: boolean
  slider: boolean
  onChange(value: string): void
}

function NumberField({ label, number, value, isEdited, slider, onChange }: NumberProps) {
  const text = useTexts(texts)
  const { min, max, step } = number
  const unit = unitOf(number)
  const hints = [
    hasRange(number) && text.range(round(min), round(max)),
    step > 1 && text.step(step),
    number.automatic && text.automatic,
  ]
  const limits = isEdited && hasRange(number) ? { min, max } : {}
  return (
    <div>
      <Field
        label={unit ? text.withUnit(label, unit) : label}
        hint={hints.filter(Boolean).join(', ')}
      >
        <input
          type="number"
          required
          {...limits}
          step={isEdited && step >= 1 ? step : 'any'}
          value={value}
          onChange={(event) => onChange(event.target.value)}
        />
      </Field>
      {slider && hasRange(number) && <Slider {...{ label, number, value, onChange }} />}
    </div>
  )
}

/** It is logarithmic where the range spans decades, as that of an exposure time does. */
export function Slider({
  label,
  number,
  value,
  onChange,
}: Omit<NumberProps, 'isEdited' | 'slider'>) {
  const text = useTexts(texts)
  const { min, max, step } = number
  const isWide = min > 0 && max / min > 100
  const [to, from] = isWide ? [Math.log, Math.exp] : [Number, Number]
  const span = to(max) - to(min)
  const valueAt = (position: number) => {
    const exact = round(from(to(min) + (span * position) / sliderSteps), 3)
    return step >= 1 ? snap(exact, number) : Math.max(min, Math.min(exact, max))
  }
  return (
    <input
      type="range"
      aria-label={text.slider(label)}
      aria-valuetext={value}
      max={sliderSteps}
      value={(sliderSteps * (to(Math.max(Number(value), min)) - to(min))) / span}
      onChange={(event) => onChange(`${valueAt(event.target.valueAsNumber)}`)}
    />
  )
}
