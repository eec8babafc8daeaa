// The forms of a gauge in the caliper mode, which measures and does not look for burrs.
import { useApp } from '../../../../../app/context.ts'
import { valueName } from '../../../../../i18n/index.ts'
import { Field } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, NumberSetting } from '../../controls.tsx'
import { boundsOf, textAt, type Recipe } from '../../recipe.ts'
import type { ToolFormProps } from '../../toolKinds.ts'
import { setValue, valueAt, type Path } from '../../yamlEdit.ts'
import { features, firstFeatures, ShapeChoices, SideChoice, widths } from './Features.tsx'
import { GaugeLimits, LimitsChoice } from './GaugeLimits.tsx'
import { texts } from './i18n/index.ts'
import { Profile } from './Profile.tsx'
import { Scale, UnitChoice } from './Scale.tsx'

const ofCircle = ['diameter', 'centre_x', 'centre_y']
const ofPair = ['distance', 'angle']
const ofEdge = ['position', 'edge_angle']
const measures = [...ofEdge, ...ofCircle, ...widths, ...ofPair]

/** The settings from which a proposal starts. Without `min_contrast`, the node tries all directions and polarities. */
export function firstCalipers(measure: string, bounds: number[], ring = 0.6): Recipe {
  const start = () => ({ object: 'dark', grey_outside: [0, 255] })
  const common = { measure, unit: 'px', nominal: 0, tolerance: 0.1, caliper: { pick: 'first' } }
  if (ofCircle.includes(measure)) return { ...common, ...start(), caliper: { pick: 'first', ring } }
  if (!ofPair.includes(measure)) return { ...common, ...start(), direction_deg: 90 }
  const { from, to } = firstFeatures(bounds)
  const side = measure === 'angle' && { side: 'clockwise' }
  return { ...common, ...side, from: { ...from, ...start() }, to: { ...to, ...start() } }
}

/** The settings for another measure. The search stays as it is if both measures use the same edge or circle. */
function withMeasure(now: Recipe, measure: string, bounds: number[]): Recipe {
  const first = firstCalipers(measure, bounds)
  const related = [ofEdge, ofCircle].find((it) => it.includes(measure))
  if (!related?.includes(String(now.measure))) return first
  const { object, direction_deg, arc_deg, grey_outside } = now
  const caliper = { ...(now.caliper as Recipe), datum: undefined }
  return JSON.parse(
    JSON.stringify({ ...first, object, direction_deg, arc_deg, grey_outside, caliper }),
  )
}

const isRound = (feature: Recipe) =>
  ofCircle.includes(textAt(feature, ['measure'])) || textAt(feature, ['shape']) === 'circle'

/** See ToolKind.ringOf. */
export function ringOf(gauge: Recipe, box?: Path): Path | undefined {
  const feature = box?.slice(0, -1) ?? []
  const hasRing = valueAt(gauge, ['caliper']) && isRound(valueAt(gauge, feature) as Recipe)
  return hasRing ? [...feature, 'caliper', 'ring'] : undefined
}

export function CaliperSettings(props: ToolFormProps) {
  const { path, region, result, repurpose } = props
  const { t } = useApp()
  const text = useTexts(texts)
  const gauge = [...path, 'gauge']
  const settings = valueAt(useEditing().recipe, gauge) as Recipe
  const measure = textAt(settings, ['measure'])
  const isPair = ofPair.includes(measure)
  const threshold = [...gauge, 'caliper', 'min_contrast']
  return (
    <>
      <div className={measure === 'distance' ? 'triple' : 'beside'}>
        <Field label={text.measure}>
          <select
            value={measure}
            onChange={({ target: { value } }) =>
              repurpose((yaml) =>
                setValue(yaml, gauge, withMeasure(settings, value, boundsOf(region!))),
              )
            }
          >
            {measures.map((it) => (
              <option key={it} value={it}>
                {valueName(it, t)}
              </option>
            ))}
          </select>
        </Field>
        {measure === 'distance' && <ShapeChoices {...props} />}
      </div>
      {isPair ? (
        <p className="muted">{text.featuresHint}</p>
      ) : (
        <Search {...props} feature={gauge} />
      )}
      <Profile result={result} />
      <GaugeLimits gauge={gauge}>
        {!isPair && (
          <NumberSetting label={text.threshold} path={threshold} placeholder="20" required />
        )}
      </GaugeLimits>
    </>
  )
}

/** Where the calipers of one feature scan, and which edge they take. */
function Search({ feature, follow }: ToolFormProps & { feature: Path }) {
  const text = useTexts(texts)
  const { recipe } = useEditing()
  const choice = (keys: Path, titles: object, parse: (option: string) => unknown = String) => ({
    path: [...feature, ...keys],
    options: Object.entries(titles),
    onChosen: (it: string) => follow((yaml) => setValue(yaml, [...feature, ...keys], parse(it))),
  })
  return (
    <div className="triple caliper-search">
      {isRound(valueAt(recipe, feature) as Recipe) ? (
        <NumberSetting
          label={text.ring}
          path={[...feature, 'caliper', 'ring']}
          step={0.01}
          required
        />
      ) : (
        <ChoiceSetting
          label={text.scan}
          fallback="0"
          {...choice(['direction_deg'], text.scans, Number)}
        />
      )}
      <ChoiceSetting label={text.polarity} {...choice(['object'], text.polarities)} />
      <ChoiceSetting
        label={text.edge}
        fallback="first"
        {...choice(['caliper', 'pick'], text.picks)}
      />
    </div>
  )
}

export function AdvancedCalipers(props: ToolFormProps) {
  const text = useTexts(texts)
  const gauge = [...props.path, 'gauge']
  const measure = textAt(useEditing().recipe, [...gauge, 'measure'])
  return (
    <>
      {!measure.endsWith('angle') && (
        <>
          <Scale {...props} />
          <UnitChoice {...props} />
        </>
      )}
      <LimitsChoice gauge={gauge} />
      <SideChoice {...props} />
      {ofPair.includes(measure) ? (
        features.map((key, i) => (
          <fieldset key={key}>
            <legend>{text.box(i + 1)}</legend>
            <Search {...props} feature={[...gauge, key]} />
            <NumberSetting
              label={text.threshold}
              path={[...gauge, key, 'caliper', 'min_contrast']}
              required
            />
            <Tuning feature={[...gauge, key]} />
          </fieldset>
        ))
      ) : (
        <Tuning feature={gauge} />
      )}
    </>
  )
}

function Tuning({ feature }: { feature: Path }) {
  const text = useTexts(texts)
  const { recipe } = useEditing()
  const optional = (key: string) => ({
    path: [...feature, 'caliper', key],
    keep: feature.length + 1,
    placeholder: text.automatic,
  })
  return (
    <div className="pair">
      {text.startShade.map((label, end) => (
        <NumberSetting
          key={label}
          label={label}
          path={[...feature, 'grey_outside', end]}
          required
        />
      ))}
      <NumberSetting label={text.minAgreement} {...optional('min_agreement')} />
      <NumberSetting label={text.outlier} {...optional('outlier_px')} step={0.5} />
      <NumberSetting label={text.caliperCount} {...optional('count')} />
      <NumberSetting label={text.smoothing} {...optional('smoothing_px')} step={0.5} />
      {!isRound(valueAt(recipe, feature) as Recipe) && (
        <NumberSetting
          label={text.direction}
          hint={text.directionHint}
          path={[...feature, 'direction_deg']}
          placeholder="0"
        />
      )}
    </div>
  )
}
