// The form of a tool that verifies a printed line.
import { TextModelChoice } from '../../../addons/Addon.tsx'
import { useTexts } from '../../../ui/useTexts.ts'
import { useEditing } from '../context.ts'
import { ChoiceSetting, NumberSetting, TextSetting } from '../controls.tsx'
import { texts } from '../i18n/index.ts'
import { keysAt, textAt } from '../recipe.ts'
import type { ToolFormProps, ToolKind } from '../toolKinds.ts'
import { removeValue, setValue } from '../yamlEdit.ts'

/** The default of pass_at. */
const passAt = 0.9
const dateKeys = ['date_format', 'offset_months', 'offset_days', 'midnight_minutes']

function PrintSettings({ path }: ToolFormProps) {
  const text = useTexts(texts).print
  const { recipe } = useEditing()
  const at = (key: string) => [...path, 'text', key]
  // The keys stay in view after {date} has gone, so that they can be emptied.
  const hasDate =
    textAt(recipe, at('expect')).includes('{date}') ||
    keysAt(recipe, [...path, 'text']).some((key) => dateKeys.includes(key))
  return (
    <>
      <TextSetting label={text.expect} hint={text.expectHint} path={at('expect')} required />
      {hasDate && (
        <>
          <div className="triple">
            <TextSetting label={text.dateFormat} path={at('date_format')} />
            <NumberSetting label={text.offsetMonths} path={at('offset_months')} placeholder="0" />
            <NumberSetting label={text.offset} path={at('offset_days')} placeholder="0" />
          </div>
          <p className="muted">{text.dateHint}</p>
        </>
      )}
      <div className="pair">
        <NumberSetting label={text.passAt} path={at('pass_at')} step={0.01} fallback={passAt} />
        {hasDate && (
          <NumberSetting label={text.midnight} path={at('midnight_minutes')} placeholder="10" />
        )}
      </div>
    </>
  )
}

function ReaderSettings({ path }: ToolFormProps) {
  const text = useTexts(texts).print
  const { recipe, changeText } = useEditing()
  const at = (key: string) => [...path, 'text', key]
  const chooseModel = (id: string) =>
    changeText((yaml) => removeValue(setValue(yaml, at('model'), id), at('model_dir')))
  return (
    <>
      <ChoiceSetting
        label={text.direction}
        path={at('direction_deg')}
        fallback="0"
        options={text.directions.map((title, i) => [String(90 * i), title])}
      />
      {keysAt(recipe, [...path, 'text']).includes('model_dir') && (
        <TextSetting label={text.modelDir} path={at('model_dir')} required />
      )}
      <TextModelChoice value={textAt(recipe, at('model'))} onChange={chooseModel} />
      <p className="muted">{text.notVerified}</p>
    </>
  )
}

export default {
  name: 'text',
  Form: PrintSettings,
  Advanced: ReaderSettings,
  proposed: ['expect', 'date_format', 'offset_months', 'offset_days'],
  values: ({ values }, tool) =>
    values.map((value) =>
      value.name === 'probability'
        ? { ...value, min: Number(textAt(tool, ['text', 'pass_at'])) || passAt }
        : value,
    ),
  presets: [
    {
      name: 'print',
      settings: (model) => ({ text: { expect: '{lot}', model } }),
    },
  ],
} satisfies ToolKind
