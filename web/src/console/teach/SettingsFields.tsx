import { Fold } from '../../ui/Fold.tsx'
import { InstallAddon, useAddon } from '../addons/Addon.tsx'
import { Field } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { IgnoreColour } from './IgnoreColour.tsx'
import type { Teaching } from './useTeaching.ts'

interface Props {
  teaching: Teaching
  /** The percentage that applies if none is typed. */
  share?: number
  /** Whether the model's active version was taught to ignore colour. */
  ignoresColour?: boolean
}

/** What teaching asks besides images. */
export function SettingsFields({ teaching, share = 10, ignoresColour = false }: Props) {
  const text = useTexts(texts)
  const { settings, setSettings } = teaching
  const hasBackbone = useAddon('backbone').installed
  const bind = (key: 'grade' | 'cycleTime' | 'reviewShare') => ({
    value: settings[key],
    onChange: ({ target }: { target: { value: string } }) =>
      setSettings({ ...settings, [key]: target.value }),
  })
  return (
    <>
      <Field label={text.cycleTime} hint={text.cycleTimeHint}>
        <input type="number" min={0} step="any" placeholder="1" {...bind('cycleTime')} />
      </Field>
      <Fold title={text.advanced}>
        <Field label={text.reviewShare} hint={text.reviewShareHint}>
          <input
            type="number"
            min={0}
            max={50}
            step="any"
            placeholder={`${share}`}
            {...bind('reviewShare')}
          />
        </Field>
        <IgnoreColour
          checked={settings.ignoreColour ?? ignoresColour}
          onChange={(ignoreColour) => setSettings({ ...settings, ignoreColour })}
        />
        <Field label={text.grade}>
          <select {...bind('grade')}>
            <option value="">{text.automatic}</option>
            <option value="standard">{text.grades.standard}</option>
            <option value="fast">{text.fast}</option>
            {hasBackbone && <option value="fine">{text.fine}</option>}
            {hasBackbone && <option value="multiscale">{text.multiscale.option}</option>}
          </select>
        </Field>
        <InstallAddon kind="backbone" />
      </Fold>
    </>
  )
}
