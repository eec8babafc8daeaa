// The form of a tool that verifies a printed line.
import { TextModelChoice } from '../../../../addons/Addon.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, NumberSetting, TextSetting } from '../../controls.tsx'
import { CoderSettings, DateSettings } from './DateSettings.tsx'
import { AlikeOffer, ReadingSettings } from './ReadingSettings.tsx'
import { keysAt, textAt } from '../../recipe.ts'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { removeValue, setValue } from '../../yamlEdit.ts'
import { plate } from '../pictures.ts'
import { texts } from './i18n/index.ts'

/** The default of pass_at. */
const passAt = 0.9

function PrintSettings({ path, result }: ToolFormProps) {
  const text = useTexts(texts)
  const at = (key: string) => [...path, 'text', key]
  return (
    <>
      <TextSetting label={text.expect} hint={text.expectHint} path={at('expect')} required />
      <AlikeOffer path={[...path, 'text']} result={result} />
      <DateSettings path={[...path, 'text']} />
      <NumberSetting label={text.passAt} path={at('pass_at')} step={0.01} fallback={passAt} />
    </>
  )
}

function ReaderSettings({ path }: ToolFormProps) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const at = (key: string) => [...path, 'text', key]
  const chooseModel = (id: string) =>
    changeText((yaml) => removeValue(setValue(yaml, at('model'), id), at('model_dir')))
  return (
    <>
      <ReadingSettings path={[...path, 'text']} />
      <CoderSettings path={[...path, 'text']} />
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
      <p className="muted">{text.limitations}</p>
    </>
  )
}

export default {
  name: 'text',
  margin: 0.02,
  Form: PrintSettings,
  Advanced: ReaderSettings,
  proposed: ['expect', 'date_format', 'offset_months', 'offset_days'],
  values: ({ values }, tool) =>
    values.map((value) =>
      value.name === 'probability'
        ? { ...value, min: Number(textAt(tool, ['text', 'pass_at'])) || passAt }
        : value,
    ),
  notVerified: (settings, language) =>
    settings.verify_signs ? texts[language].notVerifiedWithSigns : undefined,
  outlines: () => [],
  texts,
  checks: [
    {
      name: 'print',
      card: 'marking',
      order: 71,
      picture: {
        part: plate,
        ink: 'M26,22v12h7M38,22h7v12h-7zM49,22h8M53,22v12M64,22h7l-5,12',
        found: 'M20,16h56v24h-56z',
      },
    },
  ],
} satisfies ToolKind
