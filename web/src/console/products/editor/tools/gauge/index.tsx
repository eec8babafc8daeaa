// The form of a tool that measures a dimension.
import { useApp } from '../../../../../app/context.ts'
import { formatReading, isOutside } from '../../../../../details/values.ts'
import { valueName } from '../../../../../i18n/index.ts'
import { Field } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, NumberSetting } from '../../controls.tsx'
import { AdvancedCalipers, CaliperSettings, firstCalipers, ringOf } from './Calipers.tsx'
import { features, firstFeatures, ShapeChoices, SideChoice, widths } from './Features.tsx'
import { GreyLevels, greyPaths, TakeAppearance } from './GaugeAppearance.tsx'
import { GaugeLimits, LimitsChoice, setLimit } from './GaugeLimits.tsx'
import { texts as editorTexts } from '../../i18n/index.ts'
import { boundsOf, isMapping, textAt, type NewTool } from '../../recipe.ts'
import { Scale, UnitChoice } from './Scale.tsx'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { setValue, valueAt, type Path } from '../../yamlEdit.ts'
import { disc } from '../pictures.ts'
import { texts } from './i18n/index.ts'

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
  const { path, region, result, repurpose } = props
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
        {measure === 'distance' && <ShapeChoices {...props} />}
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
  const { recipe } = useEditing()
  const at = (...keys: string[]) => [...path, 'gauge', ...keys]
  const measure = textAt(recipe, at('measure'))
  const hasFeatures = valueAt(recipe, at('from')) !== undefined
  return (
    <>
      <LimitsChoice gauge={at()} />
      {['diameter', 'width'].includes(measure) && <TwoPoint path={at('two_point_px')} />}
      <div className="pair">
        <UnitChoice {...props} />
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
      <SideChoice {...props} />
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

/** Shows one of two forms, according to the gauge's mode. */
const byMode = (Inspecting: ToolKind['Form'], Measuring: ToolKind['Form']) =>
  function Form(props: ToolFormProps) {
    const hasCalipers = valueAt(useEditing().recipe, [...props.path, 'gauge', 'caliper'])
    return hasCalipers ? <Measuring {...props} /> : <Inspecting {...props} />
  }

const caliperPreset = (name: string, measure: string, ring?: number): NewTool => ({
  name,
  settings: (_, bounds) => ({ gauge: firstCalipers(measure, bounds, ring) }),
})

export default {
  name: 'gauge',
  margin: 0.1,
  Form: byMode(GaugeSettings, CaliperSettings),
  ringOf,
  notVerified: (gauge, language) =>
    valueAt(gauge, ['caliper']) ? texts[language].noBurrs : undefined,
  boxes: (language) =>
    features.map((key, i) => ({ path: [key, 'box'], label: texts[language].box(i + 1) })),
  Advanced: byMode(EdgeSettings, AdvancedCalipers),
  hasConstants: true,
  proposed: [
    'nominal',
    'tolerance',
    'max_deviation',
    'thread',
    ...greyPaths.map((it) => it.join('.')),
  ],
  faults: (tool) =>
    valueAt(tool, ['gauge', 'caliper'])
      ? ['too_low', 'too_high', 'not_found']
      : ['too_low', 'too_high'],
  values: ({ values }) => values.filter((it) => !localSizes.includes(it.name) || isOutside(it)),
  setLimit,
  texts,
  cards: [
    {
      name: 'edge',
      order: 16,
      picture: {
        part: 'M32,30h32v22h-32z',
        ink: 'M42,4v8l-10,10v30h32v-30l-10,-10v-8',
        found: 'M24,30h48M48,14v12M44,22l4,4l4,-4',
      },
    },
    {
      name: 'circle',
      order: 18,
      isRound: true,
      picture: {
        part: disc(48, 28, 25),
        found: `${disc(48, 28, 15)}M18,28h11M25,24l4,4l-4,4M78,28h-11M71,24l-4,4l4,4`,
      },
    },
    {
      name: 'dimension',
      order: 20,
      picture: {
        part: disc(48, 28, 23) + disc(48, 28, 12),
        found: 'M25,16v24M71,16v24M26,28h44M31,24l-5,4l5,4M65,24l5,4l-5,4',
      },
    },
  ],
  presets: [
    caliperPreset('edge', 'position'),
    caliperPreset('circle', 'diameter'),
    caliperPreset('circle', 'diameter', 0.2), // for a box that was drawn far too large
    ...['diameter', thread, 'width'].map((measure): NewTool => ({
      name: 'dimension',
      settings: (_, bounds) => ({ gauge: firstSettings(measure, bounds) }),
    })),
  ],
} satisfies ToolKind
