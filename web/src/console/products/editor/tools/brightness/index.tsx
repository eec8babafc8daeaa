// The form of a tool that checks the mean grey value, which is how presence is checked from one image.
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { NumberSetting } from '../../controls.tsx'
import { texts as editorTexts } from '../../i18n/index.ts'
import { addTool, parseRecipe, renameCheck, textAt } from '../../recipe.ts'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { setValue } from '../../yamlEdit.ts'
import { taughtPresence } from '../model/index.tsx'
import { disc, plate } from '../pictures.ts'
import { texts } from './i18n/index.ts'

function BrightnessSettings({ path, region }: ToolFormProps) {
  const text = useTexts(texts)
  const editorText = useTexts(editorTexts)
  const { models, readOnly, changeText } = useEditing()
  const at = (key: string) => ({ path: [...path, 'brightness', key], keep: path.length + 1 })
  const names = models.map(({ ref }) => ref.name)
  const withTaughtTool = (yaml: string) => {
    const name = textAt(parseRecipe(yaml)!, [...region!.path, 'name'])
    return renameCheck(addTool(yaml, region!.path, taughtPresence, names), region!.path, name)
  }
  return (
    <>
      <div className="pair">
        <NumberSetting label={text.darkest} {...at('min')} placeholder={editorText.noLimit} />
        <NumberSetting label={text.brightest} {...at('max')} placeholder={editorText.noLimit} />
      </div>
      <p className="muted">{text.presenceHint}</p>
      {!readOnly && (
        <button className="button-secondary" onClick={() => changeText(withTaughtTool)}>
          {text.teachPresence}
        </button>
      )}
    </>
  )
}

export default {
  name: 'brightness',
  Form: BrightnessSettings,
  hasConstants: true,
  proposed: ['min', 'max'],
  setLimit: (yaml, path, _, side, to) => setValue(yaml, [...path, 'brightness', side], to),
  texts,
  checks: [
    {
      name: 'presence',
      card: 'count',
      order: 42,
      picture: {
        part: plate + disc(64, 28, 4),
        ink: `${disc(32, 28, 7)}M29,28h6M32,25v6`,
        found: 'M20,16h24v24h-24z',
        fault: 'M52,16h24v24h-24z',
      },
    },
  ],
} satisfies ToolKind
