// The forms of a shape and of the locator.
import { Copy } from 'lucide-react'
import { useState } from 'react'
import { Fold } from '../../../ui/Fold.tsx'
import type { Size } from '../../../viewer/geometry.ts'
import { Checkbox, Field } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { asCircle, isCircle } from './circle.ts'
import { useEditing } from './context.ts'
import { ChoiceSetting, FlagSetting, Input, NameSetting, NumberSetting } from './controls.tsx'
import { moved, type ShownShape } from './Drawing.tsx'
import { texts } from './i18n/index.ts'
import { LocatorChoice } from './LocatorChoice.tsx'
import { MarginSetting } from './UnseenMargin.tsx'
import { boundsOf, boxOutline, isLocator, keysAt, listAt } from './recipe.ts'
import { regionTexts, renameCheck, setAlign, setPurpose, textAt, type Recipe } from './recipe.ts'
import { outlinesOf } from './toolKinds.ts'
import type { Bench } from './useBench.ts'
import { setValue, valueAt, type Path } from './yamlEdit.ts'

/** By which a copy is moved, as a share of the image's width. */
const copyOffset = 0.03

export function ShapeSettings({ bench, shape }: { bench: Bench; shape: ShownShape }) {
  const text = useTexts(texts)
  const { recipe, readOnly, template, changeText } = useEditing()
  const onChanged = bench.reshapeRegion
  const { id, kind, path, isBox } = shape
  const hasPlace = !shape.finder
  const bounds = boundsOf(shape)
  const isRound = isCircle(shape)
  const views = listAt(recipe, ['views']).map(String)
  const tool = textAt(recipe, [...path, 'tool'])
  const outlines = isBox ? outlinesOf(valueAt(recipe, ['tools', tool]) as Recipe) : undefined
  const mayBe = (outline: 'circle' | 'polygon') => outlines?.includes(outline) ?? true
  const hasOtherPurpose = !tool || keysAt(recipe, ['tools']).length > 1
  const copy = (size: Size) => {
    const by = copyOffset * size.width
    bench.add(kind, moved(shape, { x: by, y: by }, size), valueAt(recipe, path) as Recipe)
  }
  return (
    <>
      {kind === 'region' && (
        <div className="pair">
          <NameSetting
            label={text.regionName}
            name={textAt(recipe, [...path, 'name'])}
            taken={regionTexts(recipe, 'name')}
            onRenamed={(name) => changeText((yaml) => renameCheck(yaml, path, name), `${id}.name`)}
          />
          {hasPlace && hasOtherPurpose && <Purpose region={path} />}
          {hasPlace && views.length > 0 && (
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
      {hasPlace && (
        <Fold title={text.box} open={!tool}>
          {isBox && (
            <div className="sides">
              {text.sides.map((side, i) => (
                <Field key={i} label={side}>
                  <Input
                    inputMode="numeric"
                    value={String(bounds[i])}
                    onText={(typed) => {
                      const box = bounds.with(i, Number(typed))
                      if (typed && box[0] < box[2] && box[1] < box[3]) {
                        onChanged(boxOutline(box), id)
                      }
                    }}
                  />
                </Field>
              ))}
            </div>
          )}
          {mayBe('circle') && shape.corners.length > 2 && (
            <Checkbox
              label={text.circle}
              checked={isRound}
              onChange={() => onChanged(isRound ? boxOutline(bounds) : asCircle(shape))}
            />
          )}
          {mayBe('polygon') && shape.corners.length > 2 && !isRound && (
            <Checkbox
              label={text.polygon}
              checked={!isBox}
              onChange={() => onChanged(isBox ? { ...shape, isBox: false } : boxOutline(bounds))}
            />
          )}
          {!isBox && !isRound && !readOnly && <p className="muted">{text.polygonHint}</p>}
          {!readOnly && <p className="muted">{text.moveHint}</p>}
        </Fold>
      )}
      {hasPlace && !readOnly && template.bitmap && (
        <div className="button-row">
          <button className="button-secondary" onClick={() => copy(template.bitmap!)}>
            <Copy size={16} />
            {text.copy}
          </button>
          {bench.boxes.map((box) => (
            <button
              key={box.id}
              className="button-secondary"
              aria-pressed={box === bench.box}
              onClick={() => bench.select(box.id)}
            >
              {box.label}
            </button>
          ))}
        </div>
      )}
    </>
  )
}

/** Chooses a region's tool or kind. */
function Purpose({ region }: { region: Path }) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const tools = keysAt(recipe, ['tools'])
  const key = textAt(recipe, [...region, 'tool']) ? 'tool' : 'kind'
  const value = textAt(recipe, [...region, key])

  const choose = (option: string) => {
    const [, group, name] = /^(\w+):(.*)$/s.exec(option)!
    changeText((yaml) => setPurpose(yaml, region, group as typeof key, name))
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
        <optgroup label={text.withoutTool}>
          <option value="kind:exclude">{text.kinds.exclude}</option>
          <option value="kind:include">{text.kinds.include}</option>
        </optgroup>
      </select>
    </Field>
  )
}

/** Only the locator by edges can handle more than two poses that look alike. */
function Symmetry({ byEdges }: { byEdges: boolean }) {
  const text = useTexts(texts)
  const path = ['reference', 'symmetry']
  const value = valueAt(useEditing().recipe, path)
  const hasNumber = byEdges && typeof value === 'number'
  return (
    <>
      <ChoiceSetting
        label={text.symmetry}
        path={path}
        options={[
          ['', text.notSymmetric],
          [hasNumber ? String(value) : '2', byEdges ? text.severalPoses : text.twoPoses],
          ['round', text.round],
        ]}
      />
      {hasNumber && <NumberSetting label={text.poses} path={path} required />}
    </>
  )
}

const searchLimit = /^reference\.\w+_(px|deg|score|threshold)/

export function LocatorSettings() {
  const text = useTexts(texts)
  const { recipe, problems, changeText } = useEditing()
  // A refused limit must be in sight, and must stay there while somebody corrects it.
  const [wasRefused, setWasRefused] = useState(false)
  const isRefused = problems.some(({ field }) => searchLimit.test(field))
  if (isRefused && !wasRefused) setWasRefused(true)
  const at = (key: string) => ['reference', key]
  const align = textAt(recipe, at('align')) || 'none'
  const choose = (chosen: string) => changeText((yaml) => setAlign(yaml, chosen), 'align')
  return (
    <>
      <LocatorChoice align={isLocator(align) ? align : 'none'} onChosen={choose} />
      {align === 'silhouette' && <p className="muted">{text.alignHint.silhouette}</p>}
      {isLocator(align) ? (
        <Symmetry byEdges={align === 'rigid'} />
      ) : (
        <Checkbox
          label={text.correctShift}
          checked={align === 'translation'}
          onChange={(isOn) => choose(isOn ? 'translation' : 'none')}
        />
      )}
      {align === 'translation' && <p className="muted">{text.correctShiftHint}</p>}
      <MarginSetting />
      {align === 'silhouette' && (
        <FlagSetting
          label={text.hideBackground}
          path={at('paint_background')}
          // Without the key, teaching again would offer to hide the background once more.
          onChanged={(on) =>
            changeText((yaml) => setValue(yaml, at('paint_background'), on), 'paint')
          }
        />
      )}
      {align !== 'none' && (
        <Fold title={text.searchLimits} open={wasRefused}>
          {align === 'rigid' && <p className="muted">{text.alignHint.rigid}</p>}
          <div className="pair">
            <NumberSetting
              label={text.maxShift}
              path={at('max_shift_px')}
              placeholder={text.noLimit}
            />
            {isLocator(align) && (
              <>
                <NumberSetting label={text.maxAngle} path={at('max_angle_deg')} placeholder="180" />
                {align === 'rigid' ? (
                  <NumberSetting
                    label={text.minScore}
                    path={at('min_score')}
                    placeholder="0.6"
                    step={0.05}
                  />
                ) : (
                  <NumberSetting
                    label={text.silhouetteThreshold}
                    path={at('silhouette_threshold')}
                    placeholder="0.35"
                    step={0.05}
                  />
                )}
                {(['area_px', 'length_px'] as const).flatMap((key) =>
                  listAt(recipe, at(key))
                    .slice(0, 2)
                    .map((_, i) => (
                      <NumberSetting
                        key={key + i}
                        label={text.silhouetteLimits[key][i]}
                        path={[...at(key), i]}
                        required
                      />
                    )),
                )}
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
        </Fold>
      )}
    </>
  )
}
