// The form of a tool that compares a colour with that of a good part.
import { Checkbox } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, NumberSetting } from '../../controls.tsx'
import { setToolOrigin } from '../../origin.ts'
import { listAt } from '../../recipe.ts'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { removeValue, setValue, valueAt } from '../../yamlEdit.ts'
import { disc } from '../pictures.ts'
import { texts } from './i18n/index.ts'

const firstPatch = [20, 20, 80, 80]
const usualExponent = 2.2

function ColourSettings({ path, result, follow }: ToolFormProps) {
  const text = useTexts(texts)
  const { recipe, isStale, origin, changeText } = useEditing()
  const at = (key: string) => [...path, 'colour', key]
  const seen = ['L', 'a', 'b'].map((name) => result?.values.find((it) => it.name === name)?.number)
  const gamma = valueAt(recipe, at('gamma'))
  const isExponent = typeof gamma === 'number'
  const curves: [string, string][] = [
    ['srgb', text.curves.srgb],
    ['linear', text.curves.linear],
    [String(isExponent ? gamma : usualExponent), text.curves.power],
  ]
  return (
    <>
      <NumberSetting label={text.maxDifference} path={at('max_delta_e')} step={0.1} required />
      <ChoiceSetting
        label={text.curve}
        hint={text.curveHint}
        path={at('gamma')}
        options={gamma === undefined ? [['', text.chooseCurve], ...curves] : curves}
        onChosen={(curve) => follow((yaml) => setValue(yaml, at('gamma'), Number(curve) || curve))}
      />
      {isExponent && <NumberSetting label={text.exponent} path={at('gamma')} step={0.1} required />}
      <p className="muted">{text.taught(listAt(recipe, at('lab')).join(', '))}</p>
      <button
        className="button-secondary"
        disabled={isStale || gamma === undefined || seen.includes(undefined)}
        onClick={() =>
          changeText((yaml) => setToolOrigin(setValue(yaml, at('lab'), seen), path, origin))
        }
      >
        {text.take}
      </button>
      <Checkbox
        label={text.white}
        checked={listAt(recipe, at('white')).length > 0}
        onChange={(checked) =>
          follow((yaml) =>
            checked ? setValue(yaml, at('white'), firstPatch) : removeValue(yaml, at('white')),
          )
        }
      />
    </>
  )
}

export default {
  name: 'colour',
  Form: ColourSettings,
  boxes: (language) => [{ path: ['white'], label: texts[language].whitePatch }],
  hasConstants: true,
  proposed: ['max_delta_e', 'gamma'],
  faults: () => ['too_high'],
  setLimit: (yaml, path, _value, _side, to) =>
    setValue(yaml, [...path, 'colour', 'max_delta_e'], to),
  texts,
  checks: [
    {
      name: 'colour',
      card: 'colour',
      order: 61,
      picture: { red: disc(30, 28, 15), orange: disc(66, 28, 15), fault: 'M48,10h36v36h-36z' },
    },
  ],
} satisfies ToolKind
