// The form of a tool that counts objects.
import { Note } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, FlagSetting, NumberSetting } from '../../controls.tsx'
import { texts as editorTexts } from '../../i18n/index.ts'
import { findsOnly } from '../../objects/rules.ts'
import { listAt, parseRecipe, textAt, type Recipe } from '../../recipe.ts'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { removeValue, setValue, valueAt, type Path } from '../../yamlEdit.ts'
import { disc } from '../pictures.ts'
import { texts as colourTexts } from '../colour/i18n/index.ts'
import { allowAnyShape, areasOf, pinAreas } from './edits.ts'
import { FinderSegmentation, FinderSettings } from './Finder.tsx'
import { texts } from './i18n/index.ts'

function CountSettings({ path }: ToolFormProps) {
  const text = useTexts(texts)
  const { noLimit } = useTexts(editorTexts)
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
  const hasTones = listAt(recipe, at('tones')).length > 0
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
      {!hasGrey && !hasTones && !textAt(recipe, at('threshold')) && (
        <Note tone="warning">{text.noGrey}</Note>
      )}
    </>
  )
}

function Segmentation({ path }: ToolFormProps) {
  const text = useTexts(texts)
  const { object, objects } = useTexts(editorTexts)
  const { recipe } = useEditing()
  const at = (...keys: Path) => [...path, 'count', ...keys]
  const tones = listAt(recipe, at('tones'))
  const correctsLight = valueAt(recipe, at('shading_correction')) === true
  return (
    <>
      <p className="muted">{text.greyHint(Math.ceil(areasOf(recipe, path).min_area_px / 5))}</p>
      <div className="pair">
        {tones.length === 0 && (
          <>
            <ChoiceSetting label={object} path={at('object')} options={Object.entries(objects)} />
            <NumberSetting
              label={text.threshold}
              path={at('threshold')}
              placeholder={text.automatic}
            />
          </>
        )}
        {tones.map((_, i) => {
          const label = textAt(recipe, at('tones', i, 'min_share')) ? text.tone : text.otherTone
          return <NumberSetting key={i} label={label} path={at('tones', i, 'grey')} required />
        })}
        <NumberSetting label={text.diameter} path={at('diameter_px')} before={pinAreas(path)} />
        <NumberSetting
          label={text.maxRailArea}
          path={at('max_rail_area_px')}
          applies={correctsLight}
        />
      </div>
      <FlagSetting
        label={text.shadingCorrection}
        path={at('shading_correction')}
        applies={!textAt(recipe, at('max_rail_area_px'))}
      />
      <FlagSetting label={text.fillHoles} path={at('fill_holes')} />
      <FlagSetting label={text.enclosed} path={at('enclosed')} />
      <Appearance path={path} />
    </>
  )
}

/** The limits of the shape and the colour, as far as the template's objects were alike. */
function Appearance({ path }: { path: Path }) {
  const text = useTexts(texts)
  const colour = useTexts(colourTexts)
  const { recipe, changeText } = useEditing()
  const at = (...keys: Path) => [...path, 'count', ...keys]
  const has = (key: string) => listAt(recipe, at(key)).length > 0
  const features = Object.entries(text.shapeLimits).filter(([key]) => has(key))
  const allowAnyColour = (yaml: string) =>
    removeValue(setValue(yaml, at('colour'), 'any'), at('max_delta_e'))
  return (
    <>
      <div className="pair">
        {features.flatMap(([key, labels]) =>
          labels.map((label, i) => (
            <NumberSetting key={label} label={label} path={at(key, i)} step={0.01} required />
          )),
        )}
        {has('colour') && (
          <NumberSetting label={colour.maxDifference} path={at('max_delta_e')} fallback={8} />
        )}
      </div>
      <div className="button-row">
        {(features.length > 0 || textAt(recipe, at('diameter_px'))) && (
          <button
            className="button-secondary"
            onClick={() => changeText((yaml) => allowAnyShape(yaml, path))}
          >
            {text.anyShape}
          </button>
        )}
        {has('colour') && (
          <button className="button-secondary" onClick={() => changeText(allowAnyColour)}>
            {text.anyColour}
          </button>
        )}
      </div>
    </>
  )
}

const useIsFinder = ({ path }: ToolFormProps) =>
  findsOnly(valueAt(useEditing().recipe, path) as Recipe)

function Form(props: ToolFormProps) {
  return useIsFinder(props) ? <FinderSettings {...props} /> : <CountSettings {...props} />
}

function Advanced(props: ToolFormProps) {
  return useIsFinder(props) ? <FinderSegmentation {...props} /> : <Segmentation {...props} />
}

const tablets =
  disc(26, 17, 8) + disc(48, 17, 8) + disc(70, 17, 8) + disc(26, 39, 8) + disc(48, 39, 8)

export default {
  name: 'count',
  margin: 0.1,
  Form,
  Advanced,
  hasConstants: true,
  proposed: [
    'min',
    'max',
    'min_area_px',
    'max_area_px',
    'grey',
    'aspect_ratio',
    'circularity',
    'hole_share',
  ],
  faults: (tool) => (findsOnly(tool) ? [] : ['too_low', 'too_high']),
  // "Set limits" cannot adjust a finder, so none of its settings is marked for that.
  afterProposal: (yaml, path) =>
    findsOnly(valueAt(parseRecipe(yaml), path) as Recipe)
      ? setValue(yaml, [...path, 'proposed'], {})
      : yaml,
  notVerified: (count, language) => (findsOnly({ count }) ? texts[language].notFound : undefined),
  setLimit: (yaml, path, { name }, side, to) =>
    setValue(
      pinAreas(path)(yaml),
      [...path, 'count', name === 'count' ? side : `${side}_area_px`],
      to,
    ),
  texts,
  checks: [
    {
      name: 'count',
      card: 'count',
      order: 40,
      picture: { part: tablets, found: tablets, fault: disc(70, 39, 8) },
    },
    {
      name: 'contrast',
      order: 81,
    },
  ],
} satisfies ToolKind
