// The form of a tool that measures a dimension.
import { Trash2 } from 'lucide-react'
import { useState } from 'react'
import { Field, Note } from '../../../ui/layout.tsx'
import { useTexts } from '../../../ui/useTexts.ts'
import { useEditing, useTried } from '../context.ts'
import { ChoiceSetting, NumberSetting } from '../controls.tsx'
import { texts } from '../i18n/index.ts'
import { listAt, textAt } from '../recipe.ts'
import type { ToolFormProps, ToolKind } from '../toolKinds.ts'
import { removeValue, setValue, valueAt, type Path } from '../yamlEdit.ts'

/** Limits that are left as they are must be tight, in either unit. */
const firstLimits = { tolerance: 0.1, max_deviation: 0.1 }

const features = ['from', 'to']

const widths = ['width', 'largest_width', 'smallest_width'] as const

function GaugeSettings({ path, region }: ToolFormProps) {
  const { gauge: text, object, objects } = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const at = (key: string) => [...path, 'gauge', key]
  const limit = (key: string) => ({ path: at(key), step: 0.001, required: true })
  const measure = textAt(recipe, at('measure'))
  const degrees = measure === 'angle' ? ' °' : ''
  const hasFeatures = valueAt(recipe, at('from')) !== undefined
  const hasStraightEdge = features.some((key) => textAt(recipe, [...at(key), 'shape']) === 'edge')
  // A tolerance of 2 px must not become one of 2 mm.
  const setUnit = (unit: string) =>
    changeText((yaml) =>
      Object.entries({ unit, ...firstLimits }).reduce(
        (edited, [key, value]) => setValue(edited, at(key), value),
        removeValue(yaml, at('masters')),
      ),
    )
  return (
    <>
      {hasFeatures && <Note tone="neutral">{text.featuresHint}</Note>}
      <div className="pair">
        <ChoiceSetting
          label={text.unit}
          path={at('unit')}
          options={['mm', 'px'].map((unit) => [unit, unit])}
          onChosen={setUnit}
        />
        <NumberSetting label={text.nominal + degrees} {...limit('nominal')} />
        <NumberSetting label={text.tolerance + degrees} {...limit('tolerance')} />
        <NumberSetting
          label={text.maxDeviation}
          hint={measure.endsWith('_width') ? text.profileHint : undefined}
          {...limit('max_deviation')}
        />
        {!hasFeatures && (
          <ChoiceSetting label={object} path={at('object')} options={Object.entries(objects)} />
        )}
        {widths.some((width) => width === measure) && (
          <NumberSetting
            label={text.direction}
            hint={text.directionHint}
            path={at('direction_deg')}
            placeholder="0"
          />
        )}
        <NumberSetting label={text.minContrast} path={at('min_contrast')} placeholder="20" />
      </div>
      <ChoiceSetting
        label={text.edge}
        hint={text.edgeHint}
        path={at('edge')}
        options={[['', text.onlyEdge], ...Object.entries(text.edges)]}
      />
      {hasStraightEdge && (
        <ChoiceSetting
          label={text.side}
          hint={text.sideHint}
          path={at('side')}
          options={[
            ['', text.sideFromBoxes],
            ...Object.entries(measure === 'angle' ? text.turns : text.sides),
          ]}
        />
      )}
      {hasFeatures &&
        features.map((key, i) => (
          <Feature key={key} path={at(key)} number={i + 1} canBeRound={measure !== 'angle'} />
        ))}
      {measure !== 'angle' && (
        <Masters path={at('masters')} region={region} unit={textAt(recipe, at('unit'))} />
      )}
    </>
  )
}

function Feature(props: { path: Path; number: number; canBeRound: boolean }) {
  const { gauge: text, object, objects, box } = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const at = (key: string) => [...props.path, key]
  const named = (label: string) => `${box(props.number)}: ${label}`
  const gauge = props.path.slice(0, -1)
  // The side is relative to the first straight edge, and two circles have none.
  const setShape = (shape: string) =>
    changeText((yaml) =>
      removeValue(
        setValue(removeValue(yaml, [...gauge, 'side']), at('shape'), shape),
        at(shape === 'edge' ? 'arc_deg' : 'direction_deg'),
      ),
    )
  return (
    <div className="pair">
      {props.canBeRound && (
        <ChoiceSetting
          label={named(text.shape)}
          path={at('shape')}
          options={Object.entries(text.shapes)}
          onChosen={setShape}
        />
      )}
      <ChoiceSetting label={named(object)} path={at('object')} options={Object.entries(objects)} />
      <ChoiceSetting
        label={named(text.edge)}
        path={at('edge')}
        options={[['', text.edgeAsAbove], ...Object.entries(text.edges)]}
      />
      {textAt(recipe, at('shape')) === 'edge' && (
        <NumberSetting
          label={named(text.direction)}
          hint={text.directionHint}
          path={at('direction_deg')}
          placeholder="0"
        />
      )}
    </div>
  )
}

function Masters({ path, region, unit }: { path: Path; region: string; unit: string }) {
  const text = useTexts(texts).gauge
  const { recipe, optics, changeText } = useEditing()
  const reading = useTried(region)('reading')
  const [size, setSize] = useState('')
  const masters = listAt(recipe, path)
  const of = (i: number, key: string) => textAt(recipe, [...path, i, key])
  const isFile = !!optics && !optics.camera
  const mixesOptics = isFile && masters.some((_, i) => of(i, 'camera'))
  const isVoid = (i: number) => {
    if (!optics?.camera) return false
    if (!of(i, 'camera')) return optics.calibration > 0
    return Object.entries(optics).some(([key, value]) => of(i, key) !== String(value || ''))
  }
  const add = () => {
    const stated = Object.entries(optics ?? {}).filter(([, value]) => value)
    const master = { size: Number(size), reading, ...Object.fromEntries(stated) }
    changeText((yaml) => setValue(yaml, [...path, masters.length], master))
    setSize('')
  }
  return (
    <>
      {masters.length === 0 && <Note tone="neutral">{text.masterHint}</Note>}
      {masters.map((_, i) => (
        <div key={i} className="heading">
          <div className="grow">
            {text.master(`${of(i, 'size')} ${unit}`, of(i, 'reading'))}
            {isVoid(i) && <p className="muted">{text.otherOptics}</p>}
          </div>
          <button
            className="tool-button"
            title={text.removeMaster}
            aria-label={text.removeMaster}
            onClick={() => changeText((yaml) => removeValue(yaml, [...path, i]))}
          >
            <Trash2 size={17} />
          </button>
        </div>
      ))}
      {isFile && <p className="muted">{text.notFromFile}</p>}
      <Field label={`${text.trueSize}, ${unit}`}>
        <input type="number" step="any" value={size} onChange={(e) => setSize(e.target.value)} />
      </Field>
      <button
        className="button-secondary"
        disabled={!size || reading === undefined || mixesOptics}
        onClick={add}
      >
        {text.addMaster}
      </button>
    </>
  )
}

/** The two sides of a dark object, one in each half of the region. */
function firstFeatures([left, top, right, bottom]: number[]) {
  const x = (share: number) => Math.round(left + share * (right - left))
  const y = (share: number) => Math.round(top + share * (bottom - top))
  const edge = { shape: 'edge', object: 'dark' }
  return {
    from: { ...edge, box: [x(0.05), y(0.25), x(0.45), y(0.75)] },
    to: { ...edge, box: [x(0.55), y(0.25), x(0.95), y(0.75)], direction_deg: 180 },
  }
}

export default {
  name: 'gauge',
  Form: GaugeSettings,
  boxes: (text) => features.map((key, i) => ({ path: [key, 'box'], label: text.box(i + 1) })),
  presets: ([...widths, 'diameter', 'centre_x', 'centre_y', 'distance', 'angle'] as const).map(
    (measure) => ({
      name: measure,
      title: (text) => text.newTools[measure],
      settings: (_, bounds) => ({
        gauge: {
          measure,
          ...(['distance', 'angle'].includes(measure) ? firstFeatures(bounds) : { object: 'dark' }),
          ...(measure === 'angle' && { side: 'clockwise' }),
          unit: 'px',
          nominal: 0,
          ...firstLimits,
        },
      }),
    }),
  ),
} satisfies ToolKind
