// The form of a tool that measures a dimension.
import { Trash2 } from 'lucide-react'
import { useState } from 'react'
import { Field, Note } from '../../../ui/layout.tsx'
import { useTexts } from '../../../ui/useTexts.ts'
import { useEditing, useTried } from '../context.ts'
import { ChoiceSetting, NumberSetting } from '../controls.tsx'
import { texts } from '../i18n/index.ts'
import { listAt, textAt } from '../recipe.ts'
import type { ToolFormProps, ToolKind } from '../toolKinds.ts'
import { removeValue, setValue, valueAt, type Path } from '../yamlEdit.ts'

/** Limits that are left as they are must be tight, in either unit. */
const firstLimits = { tolerance: 0.1, max_deviation: 0.1 }

function GaugeSettings({ path, region }: ToolFormProps) {
  const { gauge: text, object, objects } = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const at = (key: string) => [...path, 'gauge', key]
  const limit = (key: string) => ({ path: at(key), step: 0.001, required: true })
  const measure = textAt(recipe, at('measure'))
  const hasFeatures = valueAt(recipe, at('from')) !== undefined
  // A tolerance of 2 px must not become one of 2 mm.
  const setUnit = (unit: string) =>
    changeText((yaml) =>
      Object.entries({ unit, ...firstLimits }).reduce(
        (edited, [key, value]) => setValue(edited, at(key), value),
        removeValue(yaml, at('masters')),
      ),
    )
  return (
    <>
      {hasFeatures && <Note tone="neutral">{text.featuresInYaml}</Note>}
      <div className="pair">
        <ChoiceSetting
          label={text.unit}
          path={at('unit')}
          options={['mm', 'px'].map((unit) => [unit, unit])}
          onChosen={setUnit}
        />
        <NumberSetting label={text.nominal} {...limit('nominal')} />
        <NumberSetting label={text.tolerance} {...limit('tolerance')} />
        <NumberSetting label={text.maxDeviation} {...limit('max_deviation')} />
        {!hasFeatures && (
          <ChoiceSetting label={object} path={at('object')} options={Object.entries(objects)} />
        )}
        {measure === 'width' && (
          <NumberSetting
            label={text.direction}
            hint={text.directionHint}
            path={at('direction_deg')}
            placeholder="0"
          />
        )}
      </div>
      {measure !== 'angle' && (
        <Masters path={at('masters')} region={region} unit={textAt(recipe, at('unit'))} />
      )}
    </>
  )
}

function Masters({ path, region, unit }: { path: Path; region: string; unit: string }) {
  const text = useTexts(texts).gauge
  const { recipe, changeText } = useEditing()
  const reading = useTried(region)('reading')
  const [size, setSize] = useState('')
  const masters = listAt(recipe, path)
  const of = (i: number, key: string) => textAt(recipe, [...path, i, key])
  const add = () => {
    changeText((yaml) => setValue(yaml, [...path, masters.length], { size: Number(size), reading }))
    setSize('')
  }
  return (
    <>
      {masters.length === 0 && <Note tone="neutral">{text.masterHint}</Note>}
      {masters.map((_, i) => (
        <div key={i} className="heading">
          <span className="grow">{text.master(`${of(i, 'size')} ${unit}`, of(i, 'reading'))}</span>
          <button
            className="tool-button"
            title={text.removeMaster}
            aria-label={text.removeMaster}
            onClick={() => changeText((yaml) => removeValue(yaml, [...path, i]))}
          >
            <Trash2 size={17} />
          </button>
        </div>
      ))}
      <Field label={`${text.trueSize}, ${unit}`}>
        <input type="number" step="any" value={size} onChange={(e) => setSize(e.target.value)} />
      </Field>
      <button className="button-secondary" disabled={!size || reading === undefined} onClick={add}>
        {text.addMaster}
      </button>
    </>
  )
}

export default {
  name: 'gauge',
  Form: GaugeSettings,
  presets: (['width', 'diameter'] as const).map((measure) => ({
    name: measure,
    title: (text) => text.newTools[measure],
    settings: () => ({
      gauge: { measure, object: 'dark', unit: 'px', nominal: 0, ...firstLimits },
    }),
  })),
} satisfies ToolKind
