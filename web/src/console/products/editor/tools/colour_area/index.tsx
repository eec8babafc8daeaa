// The form of a tool that measures how much of its region has a colour.
import { Pipette } from 'lucide-react'
import { Checkbox } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { asCircle } from '../../circle.ts'
import { useEditing } from '../../context.ts'
import { NumberSetting } from '../../controls.tsx'
import { texts as editorTexts } from '../../i18n/index.ts'
import { listAt, setOutline } from '../../recipe.ts'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { removeValue, setValue, valueAt } from '../../yamlEdit.ts'
import { texts } from './i18n/index.ts'

const name = 'colour_area'
const median = 'median_brightness'
const firstRing = 0.6

function AreaSettings({ path, region, follow, picker }: ToolFormProps) {
  const text = useTexts(texts)
  const { noLimit } = useTexts(editorTexts)
  const { recipe, template } = useEditing()
  const limit = (key: string) => ({ path: [...path, name, key], keep: path.length + 1, step: 0.01 })
  const ring = [...path, name, 'ring']
  const hasRing = valueAt(recipe, ring) !== undefined
  const toggleRing = (yaml: string) => {
    if (hasRing) return removeValue(yaml, ring)
    const withRing = setValue(yaml, ring, firstRing)
    return region!.repeat ? withRing : setOutline(withRing, region!.path, asCircle(region!))
  }
  return (
    <>
      <p className="muted">{picker.isOn ? text.picking : text.chosen}</p>
      <div className="pair">
        <button
          className="button-secondary"
          aria-pressed={picker.isOn}
          disabled={!template.image}
          onClick={() => picker.set(!picker.isOn)}
        >
          <Pipette size={16} />
          {text.pick}
        </button>
        <Checkbox label={text.onlyRing} checked={hasRing} onChange={() => follow(toggleRing)} />
        <NumberSetting label={text.min} {...limit('min')} placeholder={noLimit} />
        <NumberSetting label={text.max} {...limit('max')} placeholder={noLimit} />
      </div>
    </>
  )
}

function Ranges({ path }: ToolFormProps) {
  const text = useTexts(texts)
  const { recipe } = useEditing()
  const at = (key: string) => [...path, name, key]
  const stated = Object.entries(text.ranges).filter(([key]) => listAt(recipe, at(key)).length > 0)
  return (
    <>
      <div className="pair">
        {stated.flatMap(([key, labels]) =>
          labels.map((label, end) => (
            <NumberSetting key={label} label={label} path={[...at(key), end]} required />
          )),
        )}
      </div>
      {valueAt(recipe, at('ring')) !== undefined && (
        <NumberSetting label={text.ring} path={at('ring')} step={0.01} required />
      )}
    </>
  )
}

export default {
  name,
  Form: AreaSettings,
  Advanced: Ranges,
  hasConstants: true,
  picks: 'colour',
  proposed: ['min', 'max', 'hue', 'saturation', 'brightness', median],
  ringOf: (settings) => (valueAt(settings, ['ring']) ? ['ring'] : undefined),
  setLimit: (yaml, path, value, side, to) =>
    value.name === median
      ? setValue(yaml, [...path, name, median, side === 'min' ? 0 : 1], Math.min(to, 255))
      : setValue(yaml, [...path, name, side], Math.max(0, Math.min(to, 100))),
  texts,
  checks: [
    {
      name: 'area',
      card: 'colour',
      order: 60,
      picture: {
        part: 'M40,22h16v8l12,22h-40l12,-22z',
        red: 'M37,9h22v13h-22z',
        found: 'M30,4h36v23h-36z',
      },
    },
  ],
} satisfies ToolKind
