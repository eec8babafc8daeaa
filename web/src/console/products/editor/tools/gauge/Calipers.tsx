// The forms of a gauge. Its search is folded away, and so is its scale unless the gauge looks for burrs.
import { useApp } from '../../../../../app/context.ts'
import { formatReading } from '../../../../../details/values.ts'
import { valueName } from '../../../../../i18n/index.ts'
import { Fold } from '../../../../../ui/Fold.tsx'
import { Checkbox, Field } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, NumberSetting } from '../../controls.tsx'
import { unmark } from '../../proposal.ts'
import { boundsOf, textAt, type Recipe } from '../../recipe.ts'
import type { ToolFormProps } from '../../toolKinds.ts'
import { removeValue, setValue, valueAt, type Path } from '../../yamlEdit.ts'
import { features, ShapeChoices, SideChoice } from './Features.tsx'
import { InsideShade, TakeAppearance } from './GaugeAppearance.tsx'
import { GaugeLimits, LimitsChoice } from './GaugeLimits.tsx'
import { texts } from './i18n/index.ts'
import { bore, chosenMeasure, inspects, measuresOf, ofCircle, ofPair } from './measures.ts'
import { thread, withMeasure } from './measures.ts'
import { Profile } from './Profile.tsx'
import { Scale, UnitChoice } from './Scale.tsx'

export const isRound = (feature: Recipe) =>
  ofCircle.includes(textAt(feature, ['measure'])) || textAt(feature, ['shape']) === 'circle'

/** See ToolKind.ringOf. */
export function ringOf(gauge: Recipe, box?: Path): Path | undefined {
  const feature = box?.slice(0, -1) ?? []
  const ring = [...feature, 'caliper', 'ring']
  const usesBox = inspects(gauge) && !valueAt(gauge, ring)
  return !usesBox && isRound(valueAt(gauge, feature) as Recipe) ? ring : undefined
}

export function CaliperSettings(props: ToolFormProps) {
  const { path, region, repurpose } = props
  const { t } = useApp()
  const text = useTexts(texts)
  const gauge = [...path, 'gauge']
  const settings = valueAt(useEditing().recipe, gauge) as Recipe
  const measure = textAt(settings, ['measure'])
  const isPair = ofPair.includes(measure)
  return (
    <>
      <div className={measure === 'distance' ? 'triple' : 'beside'}>
        <Field label={text.measure}>
          <select
            value={chosenMeasure(settings)}
            onChange={({ target: { value } }) =>
              repurpose((yaml) =>
                setValue(yaml, gauge, withMeasure(settings, value, boundsOf(region!))),
              )
            }
          >
            {measuresOf(settings).map((it) => (
              <option key={it} value={it}>
                {it === bore || it === thread ? text[it] : valueName(it, t)}
              </option>
            ))}
          </select>
        </Field>
        {measure === 'distance' && <ShapeChoices {...props} />}
      </div>
      {isPair && <p className="muted">{text.featuresHint}</p>}
      <GaugeLimits gauge={gauge} />
      {inspects(settings) && <Inspection {...props} />}
    </>
  )
}

function Inspection(props: ToolFormProps) {
  const text = useTexts(texts)
  const gauge = [...props.path, 'gauge']
  const measure = chosenMeasure(valueAt(useEditing().recipe, gauge) as Recipe)
  const [smallest, largest] = ['smallest_two_point', 'largest_two_point'].map((name) =>
    props.result?.values.find((value) => value.name === name),
  )
  return (
    <>
      {measure.endsWith('_width') && <p className="muted">{text.profileHint}</p>}
      {smallest && largest && (
        <p className="muted">{text.twoPointRange(smallest.number!, formatReading(largest))}</p>
      )}
      <Scale {...props} />
    </>
  )
}

/** The edit for a person's choice, which the labelled images must not change. */
const chosen = (path: Path, value: unknown) => (yaml: string) =>
  unmark(setValue(yaml, path, value), path)

/** Where the calipers of one feature scan, and which edge they take. */
function Search({ feature, follow }: ToolFormProps & { feature: Path }) {
  const text = useTexts(texts)
  const { recipe } = useEditing()
  const channel = textAt(recipe, [...feature, 'caliper', 'channel'])
  const polarities = { ...text.polarities, ...text.colourPolarities[channel] }
  const choice = (keys: Path, titles: object, parse: (option: string) => unknown = String) => ({
    path: [...feature, ...keys],
    options: Object.entries(titles),
    onChosen: (it: string) => follow(chosen([...feature, ...keys], parse(it))),
  })
  return (
    <>
      <div className="triple caliper-search">
        {isRound(valueAt(recipe, feature) as Recipe) ? (
          <NumberSetting
            label={text.ring}
            path={[...feature, 'caliper', 'ring']}
            step={0.01}
            placeholder="0"
            required
          />
        ) : (
          <ChoiceSetting
            label={text.scan}
            fallback="0"
            {...choice(['direction_deg'], text.scans, Number)}
          />
        )}
        <ChoiceSetting label={text.polarity} {...choice(['object'], polarities)} />
        <ChoiceSetting
          label={text.edge}
          fallback="first"
          {...choice(['caliper', 'pick'], text.picks)}
        />
      </div>
      <div className="pair">
        <ChoiceSetting
          label={text.channel}
          hint={text.channelHint}
          fallback="grey"
          {...choice(['caliper', 'channel'], text.channels)}
        />
        <NumberSetting
          label={text.threshold}
          path={[...feature, 'caliper', 'min_contrast']}
          placeholder="20"
          required
        />
      </div>
      <Fold title={text.calipers}>
        <Tuning feature={feature} />
      </Fold>
    </>
  )
}

export function AdvancedCalipers(props: ToolFormProps) {
  const text = useTexts(texts)
  const gauge = [...props.path, 'gauge']
  const settings = valueAt(useEditing().recipe, gauge) as Recipe
  const measure = textAt(settings, ['measure'])
  const isInspecting = inspects(settings)
  const hasLength = isInspecting || !measure.endsWith('angle')
  return (
    <>
      <Profile result={props.result} gauge={settings} />
      {ofPair.includes(measure) ? (
        features.map((key, i) => (
          <fieldset key={key}>
            <legend>{text.box(i + 1)}</legend>
            <Search {...props} feature={[...gauge, key]} />
          </fieldset>
        ))
      ) : (
        <Search {...props} feature={gauge} />
      )}
      {hasLength && !isInspecting && <Scale {...props} />}
      {hasLength && <UnitChoice {...props} />}
      <LimitsChoice gauge={gauge} />
      {['diameter', 'width'].includes(measure) && <TwoPoint path={[...gauge, 'two_point_px']} />}
      <SideChoice {...props} />
      <BurrChoice {...props} />
      <NumberSetting
        label={text.edgeCount}
        hint={text.edgeCountHint}
        path={[...gauge, 'edges']}
        applies={isInspecting}
      />
      {isInspecting && <TakeAppearance {...props} />}
    </>
  )
}

function BurrChoice({ path, follow }: ToolFormProps) {
  const { burrs } = useTexts(texts)
  const gauge = valueAt(useEditing().recipe, [...path, 'gauge']) as Recipe
  const limit = [...path, 'gauge', 'max_deviation']
  const toggle = (yaml: string) =>
    inspects(gauge)
      ? removeValue(yaml, limit)
      : setValue(yaml, limit, gauge.unit === 'px' ? 3 : 0.2)
  return <Checkbox label={burrs} checked={inspects(gauge)} onChange={() => follow(toggle)} />
}

function TwoPoint({ path }: { path: Path }) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const isOn = valueAt(recipe, path) !== 'none'
  return (
    <div className="pair">
      <Field label={text.judgedSize}>
        <select
          value={isOn ? 'two_point' : 'fitted'}
          onChange={() =>
            changeText((yaml) => (isOn ? setValue(yaml, path, 'none') : removeValue(yaml, path)))
          }
        >
          <option value="two_point">{text.twoPoint}</option>
          <option value="fitted">{text.fitted}</option>
        </select>
      </Field>
      {isOn && <NumberSetting label={text.medianLength} path={path} placeholder={text.automatic} />}
    </div>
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
      <InsideShade feature={feature} />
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
