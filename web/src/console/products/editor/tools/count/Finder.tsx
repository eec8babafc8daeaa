// The form of a count that only finds objects for another check.
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, NumberSetting } from '../../controls.tsx'
import { texts as editorTexts } from '../../i18n/index.ts'
import { listAt } from '../../recipe.ts'
import type { ToolFormProps } from '../../toolKinds.ts'
import type { Path } from '../../yamlEdit.ts'
import { texts } from './i18n/index.ts'

export function FinderSettings({ path }: ToolFormProps) {
  const text = useTexts(texts)
  const smallest = [...path, 'count', 'min_area_px']
  return <NumberSetting label={text.minArea} hint={text.fragments} path={smallest} required />
}

export function FinderSegmentation({ path }: ToolFormProps) {
  const text = useTexts(texts)
  const { object, objects } = useTexts(editorTexts)
  const { recipe } = useEditing()
  const at = (...keys: Path) => [...path, 'count', ...keys]
  const hasGrey = listAt(recipe, at('grey')).length > 0
  return (
    <div className="pair">
      <ChoiceSetting
        label={object}
        path={at('object')}
        options={[['any', text.anyShade], ...Object.entries(objects)]}
        fallback="any"
      />
      <NumberSetting
        label={text.minContrast}
        path={at('min_contrast')}
        placeholder={text.automatic}
      />
      <NumberSetting label={text.maxDust} path={at('max_dust_px')} placeholder={text.automatic} />
      {hasGrey && <NumberSetting label={text.darkest} path={at('grey', 0)} required />}
      {hasGrey && <NumberSetting label={text.brightest} path={at('grey', 1)} required />}
    </div>
  )
}
