// The form of a tool that counts objects.
import { Note } from '../../../ui/layout.tsx'
import { useTexts } from '../../../ui/useTexts.ts'
import { useEditing } from '../context.ts'
import { ChoiceSetting, FlagSetting, NumberSetting } from '../controls.tsx'
import { texts } from '../i18n/index.ts'
import { listAt, parseRecipe, textAt, type Recipe } from '../recipe.ts'
import type { ToolFormProps, ToolKind } from '../toolKinds.ts'
import { setValue, type Path } from '../yamlEdit.ts'

/** The limits of the area that are in force, whether the recipe states them or not. Mirrors count.parse. */
function areasOf(recipe: Recipe, tool: Path) {
  const stated = (key: string) => Number(textAt(recipe, [...tool, 'count', key]))
  const min = stated('min_area_px') || Math.round(0.8 * Math.PI * (stated('diameter_px') / 2) ** 2)
  return { min_area_px: min, max_area_px: stated('max_area_px') || Math.floor(1.6 * min) }
}

/** States both limits of the area, because their defaults would follow an edit of another key. */
const pinAreas = (tool: Path) => (yaml: string) =>
  Object.entries(areasOf(parseRecipe(yaml)!, tool)).reduce(
    (text, [key, area]) => (area ? setValue(text, [...tool, 'count', key], area) : text),
    yaml,
  )

function CountSettings({ path }: ToolFormProps) {
  const { count: text, noLimit } = useTexts(texts)
  const { recipe } = useEditing()
  const at = (...keys: Path) => [...path, 'count', ...keys]
  const areas = areasOf(recipe, path)
  const area = (key: keyof typeof areas) => ({
    path: at(key),
    fallback: areas[key],
    before: pinAreas(path),
    required: true,
  })
  const hasGrey = listAt(recipe, at('grey')).length > 0
  return (
    <>
      <div className="pair">
        <NumberSetting label={text.min} path={at('min')} placeholder={noLimit} />
        <NumberSetting label={text.max} path={at('max')} placeholder={noLimit} />
        <NumberSetting label={text.minArea} {...area('min_area_px')} />
        <NumberSetting label={text.maxArea} {...area('max_area_px')} />
        {hasGrey && <NumberSetting label={text.darkest} path={at('grey', 0)} required />}
        {hasGrey && <NumberSetting label={text.brightest} path={at('grey', 1)} required />}
      </div>
      {!hasGrey && !textAt(recipe, at('threshold')) && <Note tone="warning">{text.noGrey}</Note>}
    </>
  )
}

function Segmentation({ path }: ToolFormProps) {
  const { count: text, object, objects, automatic } = useTexts(texts)
  const { recipe } = useEditing()
  const at = (key: string) => [...path, 'count', key]
  return (
    <>
      <p className="muted">{text.greyHint(Math.ceil(areasOf(recipe, path).min_area_px / 5))}</p>
      <div className="pair">
        <ChoiceSetting label={object} path={at('object')} options={Object.entries(objects)} />
        <NumberSetting label={text.diameter} path={at('diameter_px')} before={pinAreas(path)} />
        <NumberSetting label={text.threshold} path={at('threshold')} placeholder={automatic} />
      </div>
      <FlagSetting label={text.fillHoles} path={at('fill_holes')} />
    </>
  )
}

export default {
  name: 'count',
  Form: CountSettings,
  Advanced: Segmentation,
  proposed: ['min', 'max', 'min_area_px', 'max_area_px', 'grey'],
  setLimit: (yaml, path, { name }, side, to) =>
    setValue(
      pinAreas(path)(yaml),
      [...path, 'count', name === 'count' ? side : `${side}_area_px`],
      to,
    ),
  presets: [
    {
      name: 'count',
      settings: () => ({ count: { object: 'dark', min: 1, max: 1, diameter_px: 40 } }),
    },
  ],
} satisfies ToolKind
