// The form of a tool that measures a dimension.
import { useApp } from '../../../../../app/context.ts'
import { formatReading, isOutside } from '../../../../../details/values.ts'
import { valueName } from '../../../../../i18n/index.ts'
import { Field } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, NumberSetting } from '../../controls.tsx'
import { GreyLevels, TakeAppearance } from './GaugeAppearance.tsx'
import { GaugeLimits, LimitsChoice, setLimit } from './GaugeLimits.tsx'
import { texts as editorTexts } from '../../i18n/index.ts'
import { addToolOrigin, scaleOriginOf } from '../../origin.ts'
import { boundsOf, isMapping, textAt } from '../../recipe.ts'
import { Scale, setUnit } from './Scale.tsx'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { removeValue, setValue, valueAt, type Path } from '../../yamlEdit.ts'
import { disc } from '../pictures.ts'
import { texts } from './i18n/index.ts'

const features = ['from', 'to']
const widths = ['width', 'largest_width', 'smallest_width']
/** The diameter of the inner edge. */
const bore = 'bore'
/** The largest width, with the key `thread`. */
const thread = 'thread'
/** The keys of the choices that are no value of `measure`. */
const variants: Record<string, object> = {
  [bore]: { measure: 'diameter', edge: 'inner' },
  [thread]: {
    measure: 'largest_width',
    thread: { pitch: 10, pitch_tolerance: 1, max_root: 1, crests: 3 },
  },
}
const twoPointSizes = ['smallest_two_point', 'largest_two_point']
/** The panel has no room for a bar of every value, so these values get one only when they fail. */
const localSizes = [...twoPointSizes, 'lowest_crest', 'highest_crest', 'pitch', 'crests']
const measures = ['diameter', bore, ...widths, thread, 'distance', 'angle', 'centre_x', 'centre_y']

/** The settings from which a proposal starts. If nothing can be proposed, no part passes with them. */
const firstSettings = (measure: string, bounds: number[]) => ({
  ...(variants[measure] ?? { measure }),
  ...(['distance', 'angle'].includes(measure) ? firstFeatures(bounds) : { object: 'dark' }),
  ...(measure === 'angle' && { side: 'clockwise' }),
  unit: 'px',
  nominal: 0,
  tolerance: 0.1,
  max_deviation: 0.1,
})

function GaugeSettings(props: ToolFormProps) {
  const { path, region, result, repurpose, follow } = props
  const { t } = useApp()
  const text = useTexts(texts)
  const { recipe } = useEditing()
  const at = (...keys: string[]) => [...path, 'gauge', ...keys]
  const measure = textAt(recipe, at('measure'))
  const hasThread = isMapping(valueAt(recipe, at('thread')))
  const [smallest, largest] = twoPointSizes.map((name) =>
    result?.values.find((value) => value.name === name),
  )
  const isBore = measure === 'diameter' && textAt(recipe, at('edge')) === 'inner'
  // The side is relative to the first straight edge, and two circles have none.
  const setShape = (key: string) => (shape: string) =>
    follow((yaml) =>
      removeValue(
        setValue(removeValue(yaml, at('side')), at(key, 'shape'), shape),
        at(key, shape === 'edge' ? 'arc_deg' : 'direction_deg'),
      ),
    )
  return (
    <>
      <div className={measure === 'distance' ? 'triple' : 'beside'}>
        <Field label={text.measure}>
          <select
            value={(isBore && bore) || (hasThread && thread) || measure}
            onChange={({ target: { value } }) =>
              repurpose((yaml) => setValue(yaml, at(), firstSettings(value, boundsOf(region!))))
            }
          >
            {measures.map((it) => (
              <option key={it} value={it}>
                {it === bore || it === thread ? text[it] : valueName(it, t)}
              </option>
            ))}
          </select>
        </Field>
        {measure === 'distance' &&
          features.map((key, i) => (
            <ChoiceSetting
              key={key}
              label={`${text.box(i + 1)}: ${text.shape}`}
              path={at(key, 'shape')}
              options={Object.entries(text.shapes)}
              onChosen={setShape(key)}
            />
          ))}
      </div>
      {valueAt(recipe, at('from')) !== undefined && <p className="muted">{text.featuresHint}</p>}
      <GaugeLimits gauge={at()} />
      {measure.endsWith('_width') && !hasThread && <p className="muted">{text.profileHint}</p>}
      {smallest && largest && (
        <p className="muted">{text.twoPointRange(smallest.number!, formatReading(largest))}</p>
      )}
      <Scale {...props} />
    </>
  )
}

function EdgeSettings(props: ToolFormProps) {
  const { path } = props
  const text = useTexts(texts)
  const { object, objects } = useTexts(editorTexts)
  const { recipe, template, changeText } = useEditing()
  const at = (...keys: string[]) => [...path, 'gauge', ...keys]
  const measure = textAt(recipe, at('measure'))
  const hasFeatures = valueAt(recipe, at('from')) !== undefined
  const hasStraightEdge = features.some((key) => textAt(recipe, at(key, 'shape')) === 'edge')
  // Limits in pixels are computed from the scale, so they hold only where the scale holds.
  const changeUnit = (unit: string) =>
    changeText((yaml) => {
      const converted = setUnit(yaml, at(), unit, template.scale)
      const origin = template.optics?.camera ?? scaleOriginOf(yaml, template.scalePath)
      return unit === 'px' ? addToolOrigin(converted, path, origin) : converted
    })
  return (
    <>
      <LimitsChoice gauge={at()} />
      {['diameter', 'width'].includes(measure) && <TwoPoint path={at('two_point_px')} />}
      <div className="pair">
        {template.scale > 0 && (
          <ChoiceSetting
            label={text.unit}
            path={at('unit')}
            options={['mm', 'px'].map((unit) => [unit, unit])}
            onChosen={changeUnit}
          />
        )}
        {!hasFeatures && (
          <ChoiceSetting label={object} path={at('object')} options={Object.entries(objects)} />
        )}
        {widths.includes(measure) && (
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
      {hasFeatures && features.map((key, i) => <Feature key={key} path={at(key)} number={i + 1} />)}
      <NumberSetting label={text.edgeCount} hint={text.appearanceHint} path={at('edges')} />
      <GreyLevels path={at()} />
      {features.map((key, i) => (
        <GreyLevels key={key} path={at(key)} prefix={`${text.box(i + 1)}: `} />
      ))}
      <TakeAppearance {...props} />
    </>
  )
}

function TwoPoint({ path }: { path: Path }) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const isOn = typeof valueAt(recipe, path) === 'number'
  return (
    <div className="pair">
      <Field label={text.judgedSize}>
        <select
          value={isOn ? 'two_point' : 'fitted'}
          onChange={() => changeText((yaml) => setValue(yaml, path, isOn ? 'none' : 20))}
        >
          <option value="two_point">{text.twoPoint}</option>
          <option value="fitted">{text.fitted}</option>
        </select>
      </Field>
      {isOn && <NumberSetting label={text.medianLength} path={path} required />}
    </div>
  )
}

function Feature(props: { path: Path; number: number }) {
  const text = useTexts(texts)
  const { object, objects } = useTexts(editorTexts)
  const { recipe } = useEditing()
  const at = (key: string) => [...props.path, key]
  const named = (label: string) => `${text.box(props.number)}: ${label}`
  return (
    <div className="pair">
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
  margin: 0.1,
  Form: GaugeSettings,
  boxes: (language) =>
    features.map((key, i) => ({ path: [key, 'box'], label: texts[language].box(i + 1) })),
  Advanced: EdgeSettings,
  hasConstants: true,
  proposed: ['nominal', 'tolerance', 'max_deviation', 'thread'],
  values: ({ values }) => values.filter((it) => !localSizes.includes(it.name) || isOutside(it)),
  setLimit,
  texts,
  cards: [
    {
      name: 'dimension',
      order: 20,
      picture: {
        part: disc(48, 28, 23) + disc(48, 28, 12),
        found: 'M25,16v24M71,16v24M26,28h44M31,24l-5,4l5,4M65,24l5,4l-5,4',
      },
    },
  ],
  presets: ['diameter', thread, 'width'].map((measure) => ({
    name: 'dimension',
    settings: (_, bounds) => ({ gauge: firstSettings(measure, bounds) }),
  })),
} satisfies ToolKind
