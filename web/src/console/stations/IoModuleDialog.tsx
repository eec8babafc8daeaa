// The form for the settings of a station's I/O module.
import { useState } from 'react'
import type { IoModule } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Field, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

export const milliseconds = (duration: string | null) =>
  Math.round(1000 * parseFloat(duration ?? '0'))

// The time for a part change has no default, because only the user can know it.
const defaults: IoModule = {
  address: '',
  unit: 1,
  startInput: 0,
  readyOutput: 0,
  okOutput: 1,
  ngOutput: 2,
  debounce: '0.03s',
  pulse: '0.5s',
  partChange: null,
  timeout: '5s',
  watchdogReset: '',
}

type NumberKey =
  'unit' | 'startInput' | `${'ready' | 'ok' | 'ng' | 'trigger' | 'watchdogTest'}Output`

interface Props {
  old: IoModule | null
  onSave(reason: string, module: IoModule): Promise<void>
  onClose(): void
}

export function IoModuleDialog({ old, onSave, onClose }: Props) {
  const text = useTexts(texts).io
  const initial = old ?? defaults
  const [module, setModule] = useState(initial)
  const set = (changed: Partial<IoModule>) => setModule({ ...module, ...changed })
  const numberField = (key: NumberKey, hint?: string) => (
    <Field label={text[key]} hint={hint}>
      <input
        required={key !== 'triggerOutput' && key !== 'watchdogTestOutput'}
        type="number"
        min={0}
        max={key === 'unit' ? 255 : 65535}
        defaultValue={initial[key] ?? ''}
        onChange={({ target: { value } }) => set({ [key]: value ? Number(value) : undefined })}
      />
    </Field>
  )
  const timeField = (key: 'partChange' | 'pulse' | 'debounce' | 'timeout') => (
    <Field label={text[key]}>
      <input
        required
        type="number"
        min={10}
        defaultValue={milliseconds(initial[key]) || ''}
        onChange={(e) => set({ [key]: `${Number(e.target.value) / 1000}s` })}
      />
    </Field>
  )
  return (
    <FormDialog
      title={old ? text.change : text.add}
      submit={text.save}
      withReason
      onSubmit={(reason) => onSave(reason, module)}
      onClose={onClose}
    >
      <p className="muted">{text.numbering}</p>
      <div className="fields">
        <Field label={text.address} hint={text.addressHint}>
          <input
            required
            value={module.address}
            onChange={(e) => set({ address: e.target.value.trim() })}
          />
        </Field>
        {numberField('unit')}
        {numberField('startInput')}
        {numberField('readyOutput')}
        {numberField('okOutput')}
        {numberField('ngOutput')}
        {timeField('partChange')}
        {timeField('pulse')}
        {timeField('debounce')}
        {timeField('timeout')}
        {numberField('triggerOutput', text.triggerHint)}
        {numberField('watchdogTestOutput', text.watchdogTestHint)}
        <Field label={text.watchdogReset} hint={text.watchdogResetHint}>
          <input
            value={module.watchdogReset}
            onChange={(e) => set({ watchdogReset: e.target.value })}
          />
        </Field>
      </div>
      {!old && <Note tone="warning">{text.effect}</Note>}
    </FormDialog>
  )
}
