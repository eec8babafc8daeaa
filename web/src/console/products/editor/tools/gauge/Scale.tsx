// How a gauge turns pixels into millimetres: the scale, and the parts of known size.
import { Trash2 } from 'lucide-react'
import { useState, type FormEvent } from 'react'
import { Field, Note } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { IconButton } from '../../../try/IconButton.tsx'
import { useEditing } from '../../context.ts'
import { ChoiceSetting } from '../../controls.tsx'
import { addToolOrigin, scaleOriginOf, setScaleOrigin } from '../../origin.ts'
import { convertSetting, isProposed } from '../../proposal.ts'
import { listAt, parseRecipe, textAt } from '../../recipe.ts'
import type { ToolFormProps } from '../../toolKinds.ts'
import { removeValue, setValue, type Path } from '../../yamlEdit.ts'
import { texts } from './i18n/index.ts'

/** Multiplies a gauge's lengths by a factor, so that the same parts pass in another unit or at another scale. */
function convert(yaml: string, gauge: Path, factor: number, onlyProposed = false): string {
  const recipe = parseRecipe(yaml)!
  const isAngle = textAt(recipe, [...gauge, 'measure']).endsWith('angle')
  const sizes = { nominal: 5, tolerance: 2, min: 6, max: 6 }
  const thread = { 'thread.pitch': 4, 'thread.pitch_tolerance': 2, 'thread.max_root': 4 }
  const digits = { ...(!isAngle && sizes), ...thread, max_deviation: 2 }
  return Object.entries(digits).reduce((text, [key, precision]) => {
    const path = [...gauge, ...key.split('.')]
    if (!textAt(recipe, path)) return text
    const length = Number((factor * Number(textAt(recipe, path))).toPrecision(precision))
    return onlyProposed && !isProposed(recipe, path) ? text : convertSetting(text, path, length)
  }, yaml)
}

/** Changes a gauge from px to mm or back, at a scale in px/mm. A tolerance of 2 px must not become one of 2 mm. */
export function setUnit(yaml: string, gauge: Path, unit: string, scale: number): string {
  const converted = convert(yaml, gauge, unit === 'mm' ? 1 / scale : scale)
  return setValue(removeValue(converted, [...gauge, 'masters']), [...gauge, 'unit'], unit)
}

export function UnitChoice({ path }: ToolFormProps) {
  const text = useTexts(texts)
  const { template, changeText } = useEditing()
  const at = (...keys: string[]) => [...path, 'gauge', ...keys]
  // Limits in pixels are computed from the scale, so they hold only where the scale holds.
  const changeUnit = (unit: string) =>
    changeText((yaml) => {
      const converted = setUnit(yaml, at(), unit, template.scale)
      const origin = template.optics?.camera ?? scaleOriginOf(yaml, template.scalePath)
      return unit === 'px' ? addToolOrigin(converted, path, origin) : converted
    })
  return (
    template.scale > 0 && (
      <ChoiceSetting
        label={text.unit}
        path={at('unit')}
        options={['mm', 'px'].map((unit) => [unit, unit])}
        onChosen={changeUnit}
      />
    )
  )
}

export function Scale({ path, result }: ToolFormProps) {
  const text = useTexts(texts)
  const { recipe, readOnly, template, optics, origin, isStale, changeText } = useEditing()
  const [typedScale, setTypedScale] = useState<string>()
  const [size, setSize] = useState('')
  const { scalePath } = template
  const gauge = [...path, 'gauge']
  const at = (...keys: Path) => [...gauge, ...keys]
  const measure = textAt(recipe, at('measure'))
  const unit = textAt(recipe, at('unit'))
  const masters = listAt(recipe, at('masters'))
  const of = (i: number, key: string) => textAt(recipe, at('masters', i, key))
  const valueOf = (name: string) => result?.values.find((value) => value.name === name)?.number
  const reading = valueOf('reading')

  const withScale = (yaml: string, scale: number, from = template.origin) => {
    const scaled = setScaleOrigin(setValue(yaml, scalePath, scale), scalePath, from)
    if (masters.length > 0) return scaled
    if (unit === 'px') return setUnit(scaled, gauge, 'mm', scale)
    return convert(scaled, gauge, (template.scale || scale) / scale, true)
  }
  // Not with each digit, because every conversion rounds.
  const commitScale = () => {
    if (Number(typedScale) > 0) changeText((yaml) => withScale(yaml, Number(typedScale)))
    else if (typedScale === '') {
      changeText((yaml) => removeValue(setScaleOrigin(yaml, scalePath, ''), scalePath))
    }
    setTypedScale(undefined)
  }

  const lacksScale = unit === 'px' && !template.scale && !optics?.calibration
  const givesScale = lacksScale && masters.length === 0 && !/^(centre|position)/.test(measure)
  // A file must not pose as the image of a camera, because a master confirms its camera.
  const needsCamera = !optics && (!!template.optics || masters.some((_, i) => of(i, 'camera')))
  const addMaster = (event: FormEvent) => {
    event.preventDefault()
    const stated = Object.entries(optics ?? {}).filter(([, value]) => value)
    const master = { size: Number(size), reading, ...Object.fromEntries(stated) }
    const numberAt = (key: string) => Number(textAt(recipe, at(key)))
    // A proposed nominal is the template's size, which the first master corrects.
    const corrects = masters.length === 0 && isProposed(recipe, at('nominal'))
    const difference = numberAt('nominal') - (valueOf(measure) ?? master.size)
    const isLikeTemplate = Math.abs(difference) < numberAt('tolerance') / 10
    changeText((yaml) => {
      let next = givesScale
        ? withScale(yaml, Number((reading! / master.size).toPrecision(6)), origin)
        : yaml
      if (corrects && isLikeTemplate) next = convertSetting(next, at('nominal'), master.size)
      else if (corrects && !givesScale) {
        next = convertSetting(
          next,
          at('nominal'),
          Number((master.size + difference).toPrecision(5)),
        )
      }
      const root = at('thread', 'max_root')
      if (masters.length === 0 && !givesScale && isProposed(recipe, root)) {
        const offset = master.size - (valueOf(measure) ?? master.size)
        next = convertSetting(
          next,
          root,
          Number((Number(textAt(recipe, root)) + offset).toFixed(4)),
        )
      }
      if (!optics) next = addToolOrigin(next, path, origin) // otherwise the master names its camera
      // A master without a reading must be measured again, as in a draft that version 0.5.0 has saved.
      const awaited = masters.findIndex(
        (_, i) =>
          !of(i, 'reading') &&
          Number(of(i, 'size')) === master.size &&
          ['', optics?.camera].includes(of(i, 'camera')),
      )
      return setValue(next, at('masters', awaited < 0 ? masters.length : awaited), master)
    })
    setSize('')
  }
  const isVoid = (i: number) => {
    if (!optics) return false
    if (!of(i, 'camera')) return optics.calibration > 0
    return Object.entries(optics).some(([key, value]) => of(i, key) !== String(value || ''))
  }
  const takesMasters = measure !== 'angle' && !readOnly
  const canAdd = !!Number(size) && reading !== undefined && !isStale && !needsCamera
  return (
    <>
      <form className="triple" onSubmit={addMaster}>
        <Field label={text.scale}>
          <input
            type="number"
            step="any"
            placeholder={template.optics && template.scale.toPrecision(5)}
            value={typedScale ?? textAt(recipe, scalePath)}
            onChange={({ target }) => setTypedScale(target.value)}
            onBlur={commitScale}
            onKeyDown={(event) => {
              if (event.key !== 'Enter') return
              event.preventDefault()
              commitScale()
            }}
          />
        </Field>
        {takesMasters && (
          <>
            <Field label={text.trueSize(givesScale ? 'mm' : unit)}>
              <input
                type="number"
                step="any"
                value={size}
                onChange={(e) => setSize(e.target.value)}
              />
            </Field>
            <button className="button-secondary" disabled={!canAdd}>
              {text.addMaster}
            </button>
          </>
        )}
      </form>
      {template.overruledCamera && !optics?.calibration && (
        <Note tone="warning">
          <p>{text.ignoresCalibration(template.overruledCamera)}</p>
          <button
            className="button-secondary"
            onClick={() => changeText((yaml) => setValue(yaml, ['calibration'], 'default'))}
          >
            {text.useCalibration}
          </button>
        </Note>
      )}
      <p className="muted">
        {template.optics && `${text.calibrated(template.optics.camera)} `}
        {takesMasters && needsCamera && text.notFromFile}
        {takesMasters &&
          !needsCamera &&
          masters.length === 0 &&
          (givesScale ? text.scaleHint : text.masterHint)}
      </p>
      {masters.map((_, i) => (
        <div key={i} className="master">
          <div className="grow">
            {of(i, 'reading') ? (
              <>
                {text.master(`${of(i, 'size')} ${unit}`, of(i, 'reading'))}
                {isVoid(i) && <p className="muted">{text.otherOptics}</p>}
              </>
            ) : (
              <b>{text.measureAgain(`${of(i, 'size')} ${unit}`, of(i, 'camera'))}</b>
            )}
          </div>
          <IconButton
            title={text.removeMaster}
            Icon={Trash2}
            onClick={() => changeText((yaml) => removeValue(yaml, at('masters', i)))}
          />
        </div>
      ))}
    </>
  )
}
