// The settings for finding and reading a line. In each, `path` leads to the tool's keys.
import type { RegionResult } from '../../../../../wire.gen.ts'
import { Checkbox } from '../../../../ui/layout.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { FlagSetting, NumberSetting, TextSetting } from '../../controls.tsx'
import { OptionalFlagSetting } from '../../OptionalFlagSetting.tsx'
import { textAt } from '../../recipe.ts'
import { removeValue, setValue, type Path } from '../../yamlEdit.ts'
import { confusedPair } from './confusion.ts'
import { texts } from './i18n/index.ts'

export function ReadingSettings({ path }: { path: Path }) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const at = (key: string) => [...path, key]
  const searches = ['search_px', 'search_deg'].some((key) => Number(textAt(recipe, at(key))))
  // A setting that is switched off keeps its key, so that the next proposal leaves it off.
  const toggleSearch = (yaml: string) => {
    const bare = removeValue(removeValue(yaml, at('lines_above')), at('lines_below'))
    const [px, degrees] = searches ? [0, 0] : [30, 10]
    return setValue(setValue(bare, at('search_px'), px), at('search_deg'), degrees)
  }
  return (
    <>
      <Checkbox label={text.search} checked={searches} onChange={() => changeText(toggleSearch)} />
      {searches && (
        <div className="pair">
          {Object.entries(text.searchKeys).map(([key, label]) => (
            <NumberSetting key={key} label={label} path={at(key)} />
          ))}
        </div>
      )}
      <OptionalFlagSetting
        label={text.verifySigns}
        path={at('verify_signs')}
        titles={text.signRules}
      />
      <FlagSetting label={text.joinDots} path={at('join_dots')} />
      <TextSetting label={text.alike} hint={text.alikeHint} path={at('alike')} />
    </>
  )
}

/** Offers the remedies for a good print in which one character was read as another. */
export function AlikeOffer({ path, result }: { path: Path; result?: RegionResult }) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const valueOf = (name: string) => result?.values.find((it) => it.name === name)?.text ?? ''
  const declared = textAt(recipe, [...path, 'alike'])
  const pair = confusedPair(valueOf('text'), valueOf('expected'), declared)
  if (!pair || result?.verdict.endsWith('PASS')) {
    return declared ? <p className="muted">{text.declared(declared)}</p> : null
  }
  const [expected, read] = pair
  const declare = (yaml: string) => setValue(yaml, [...path, 'alike'], `${declared} ${pair}`.trim())
  return (
    <>
      <p>{text.confused(expected, read)}</p>
      <FlagSetting label={text.joinDots} path={[...path, 'join_dots']} />
      <button className="button-secondary" onClick={() => changeText(declare)}>
        {text.declare(expected, read)}
      </button>
    </>
  )
}
