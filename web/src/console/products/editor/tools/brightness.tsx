// The form of a tool that checks the mean grey value, which is how presence is checked from one image.
import { useTexts } from '../../../ui/useTexts.ts'
import { useEditing } from '../context.ts'
import { NumberSetting } from '../controls.tsx'
import { texts } from '../i18n/index.ts'
import { addTool, parseRecipe, renameCheck, textAt } from '../recipe.ts'
import type { ToolFormProps, ToolKind } from '../toolKinds.ts'
import { setValue } from '../yamlEdit.ts'
import { taughtPresence } from './model.tsx'

function BrightnessSettings({ path, region }: ToolFormProps) {
  const text = useTexts(texts)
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
        <NumberSetting label={text.count.darkest} {...at('min')} placeholder={text.noLimit} />
        <NumberSetting label={text.count.brightest} {...at('max')} placeholder={text.noLimit} />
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
  presets: [{ name: 'presence', settings: () => ({ brightness: { min: 100, max: 150 } }) }],
} satisfies ToolKind
