// The form of a tool that verifies a printed line.
import { useTexts } from '../../../ui/useTexts.ts'
import { useEditing } from '../context.ts'
import { ChoiceSetting, NumberSetting, TextSetting } from '../controls.tsx'
import { texts } from '../i18n/index.ts'
import { keysAt, textAt } from '../recipe.ts'
import type { ToolFormProps, ToolKind } from '../toolKinds.ts'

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
        <TextSetting label={text.dateFormat} hint={text.dateHint} path={at('date_format')} />
      )}
      <div className="pair">
        {hasDate && (
          <NumberSetting label={text.offsetMonths} path={at('offset_months')} placeholder="0" />
        )}
        {hasDate && <NumberSetting label={text.offset} path={at('offset_days')} placeholder="0" />}
        {hasDate && (
          <NumberSetting label={text.midnight} path={at('midnight_minutes')} placeholder="10" />
        )}
        <ChoiceSetting
          label={text.direction}
          path={at('direction_deg')}
          fallback="0"
          options={text.directions.map((title, i) => [String(90 * i), title])}
        />
        <NumberSetting label={text.passAt} path={at('pass_at')} step={0.01} placeholder="0.9" />
      </div>
      <TextSetting label={text.modelDir} path={at('model_dir')} required />
      <p className="muted">{text.notVerified}</p>
    </>
  )
}

export default {
  name: 'text',
  Form: PrintSettings,
  presets: [
    {
      name: 'text',
      title: (text) => text.newTools.text,
      settings: () => ({ text: { expect: '{lot}', model_dir: '/opt/pp-ocr' } }),
    },
  ],
} satisfies ToolKind
