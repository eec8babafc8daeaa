// The forms of a shape and of the locator.
import { Copy, Trash2 } from 'lucide-react'
import { useApp } from '../../../app/context.ts'
import type { Size } from '../../../viewer/geometry.ts'
import { Card, Field } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { useEditing } from './context.ts'
import { ChoiceSetting, Input, NumberSetting, TextSetting } from './controls.tsx'
import { moved, type ShownShape } from './Drawing.tsx'
import { texts } from './i18n/index.ts'
import { addTool, boundsOf, boxOutline, cropsOf, keysAt, listAt, modelOf } from './recipe.ts'
import { setAlign, setPurpose, textAt, toTools } from './recipe.ts'
import type { NewTool, Outline, Recipe } from './recipe.ts'
import { toolPresets } from './toolKinds.ts'
import { valueAt, type Path } from './yamlEdit.ts'

/** By which a copy is moved, as a share of the image's width. */
const copyOffset = 0.03

interface Props {
  shape: ShownShape
  /** Absent without a template. */
  image?: Size
  onChanged(outline: Outline, source?: string): void
  onCopy(outline: Outline, settings: Recipe): void
  onRemove(): void
}

export function ShapeSettings({ shape, image, onChanged, onCopy, onRemove }: Props) {
  const text = useTexts(texts)
  const { recipe, readOnly } = useEditing()
  const { id, kind, path, isBox } = shape
  const bounds = boundsOf(shape)
  const views = listAt(recipe, ['views']).map(String)
  const copy = (size: Size) => {
    const by = copyOffset * size.width
    onCopy(moved(shape, { x: by, y: by }, size), valueAt(recipe, path) as Recipe)
  }
  const actions = !readOnly && (
    <>
      {image && (
        <button
          className="tool-button"
          title={text.copy}
          aria-label={text.copy}
          onClick={() => copy(image)}
        >
          <Copy size={17} />
        </button>
      )}
      <button
        className="tool-button"
        title={text.remove}
        aria-label={text.remove}
        onClick={onRemove}
      >
        <Trash2 size={17} />
      </button>
    </>
  )
  return (
    <Card title={kind === 'region' ? text.mode.region : shape.label} actions={actions}>
      {kind === 'region' && (
        <div className="pair">
          <TextSetting label={text.regionName} path={[...path, 'name']} required />
          <Purpose region={path} image={image} />
          {views.length > 0 && (
            <ChoiceSetting
              label={text.view}
              path={[...path, 'view']}
              options={[
                ['', text.everyView],
                ...views.map((view): [string, string] => [view, view]),
              ]}
            />
          )}
        </div>
      )}
      {isBox && (
        <div className="sides">
          {text.sides.map((side, i) => (
            <Field key={i} label={side}>
              <Input
                inputMode="numeric"
                value={String(bounds[i])}
                onText={(typed) => {
                  const box = bounds.with(i, Number(typed))
                  if (typed && box[0] < box[2] && box[1] < box[3]) onChanged(boxOutline(box), id)
                }}
              />
            </Field>
          ))}
        </div>
      )}
      {shape.corners.length > 2 && (
        <label className="check">
          <input
            type="checkbox"
            checked={!isBox}
            onChange={() => onChanged(isBox ? { ...shape, isBox: false } : boxOutline(bounds))}
          />
          {text.polygon}
        </label>
      )}
      {!isBox && !readOnly && <p className="muted">{text.polygonHint}</p>}
    </Card>
  )
}

/** Chooses a region's tool or kind. */
function Purpose({ region, image }: { region: Path; image?: Size }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { recipe, models, change, changeText } = useEditing()
  const tools = keysAt(recipe, ['tools'])
  const key = textAt(recipe, [...region, 'tool']) ? 'tool' : 'kind'
  const value = textAt(recipe, [...region, key])

  const create = (preset: NewTool) =>
    change((edit) => {
      const names = models.map(({ ref }) => ref.name)
      const yaml = addTool(toTools(edit.yaml, image!), region, preset, names)
      // Without a mask, the model of the whole image sees as a tool what it saw before.
      const model = modelOf(recipe, '')
      const fits =
        model &&
        !valueAt(recipe, ['reference', 'mask']) &&
        edit.taught[model] === cropsOf(edit)[model]
      const carried = fits ? { [model]: cropsOf({ ...edit, yaml })[model] } : {}
      return { yaml, taught: { ...edit.taught, ...carried } }
    })
  const choose = (option: string) => {
    const [, group, name] = /^(\w+):(.*)$/s.exec(option)!
    if (group === 'new') create(toolPresets.find((preset) => preset.name === name)!)
    else changeText((yaml) => setPurpose(yaml, region, group as typeof key, name))
  }
  return (
    <Field label={text.tool}>
      <select value={value && `${key}:${value}`} onChange={({ target }) => choose(target.value)}>
        {!value && <option value="">{text.chooseTool}</option>}
        {tools.length > 0 && (
          <optgroup label={text.ownTools}>
            {tools.map((tool) => (
              <option key={tool} value={`tool:${tool}`}>
                {tool}
              </option>
            ))}
          </optgroup>
        )}
        <optgroup label={text.newTool} disabled={!image && recipe.model !== undefined}>
          {toolPresets.map(({ name, title }) => (
            <option key={name} value={`new:${name}`}>
              {title(text, t)}
            </option>
          ))}
        </optgroup>
        <optgroup label={text.withoutTool}>
          <option value="kind:exclude">{text.kinds.exclude}</option>
          <option value="kind:include">{text.kinds.include}</option>
        </optgroup>
      </select>
    </Field>
  )
}

const symmetries = Array.from({ length: 119 }, (_, i) => String(i + 2))

export function LocatorSettings() {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const at = (key: string) => ['reference', key]
  const align = textAt(recipe, at('align')) || 'none'
  return (
    <Card title={text.locator}>
      <ChoiceSetting
        label={text.align}
        path={at('align')}
        fallback="none"
        hint={text.alignHint[align]}
        options={Object.entries(text.aligns)}
        onChosen={(chosen) => changeText((yaml) => setAlign(yaml, chosen))}
      />
      {align !== 'none' && (
        <div className="pair">
          <NumberSetting
            label={text.maxShift}
            path={at('max_shift_px')}
            placeholder={text.noLimit}
          />
          {align === 'rigid' && (
            <>
              <NumberSetting label={text.maxAngle} path={at('max_angle_deg')} placeholder="180" />
              <NumberSetting
                label={text.minScore}
                path={at('min_score')}
                placeholder="0.6"
                step={0.05}
              />
              <ChoiceSetting
                label={text.symmetry}
                path={at('symmetry')}
                options={[
                  ['', text.notSymmetric],
                  ...symmetries.map((n): [string, string] => [n, text.poses(n)]),
                  ['round', text.round],
                ]}
              />
              {listAt(recipe, at('mask')).length > 0 && (
                <NumberSetting
                  label={text.maskMargin}
                  path={at('mask_margin_px')}
                  placeholder="8"
                />
              )}
            </>
          )}
        </div>
      )}
    </Card>
  )
}
