// The form of a tool that reads a code.
import { Explanation } from '../../../../../ui/Explanation.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, FlagSetting, NumberSetting, TextSetting } from '../../controls.tsx'
import { CoderSettings, DateSettings } from '../text/DateSettings.tsx'
import { parseRecipe, textAt, type Recipe } from '../../recipe.ts'
import type { ToolFormProps, ToolKind } from '../../toolKinds.ts'
import { removeValue, setValue, valueAt, type Path } from '../../yamlEdit.ts'
import { plate } from '../pictures.ts'
import { texts } from './i18n/index.ts'

/** A number that a person has called the serial or the lot gives that value to the part. */
function setFromGroups(yaml: string, path: Path, before: Recipe): string {
  const tool = valueAt(parseRecipe(yaml), path) as Recipe
  const hasGroup = (it: Recipe, name: string) =>
    textAt(it, ['code', 'pattern']).includes(`(?P<${name}>`)
  const listed = (key: string, name: string) => [tool[key]].flat().includes(name)
  const names = ['serial', 'lot'].filter((name) =>
    hasGroup(tool, name) === hasGroup(before, name)
      ? listed('sets', name)
      : hasGroup(tool, name) && !listed('matches', name),
  )
  return setNames(yaml, [...path, 'sets'], names)
}

const setNames = (yaml: string, path: Path, names: string[]) =>
  names[0] ? setValue(yaml, path, names.length > 1 ? names : names[0]) : removeValue(yaml, path)

function CodeSettings({ path, follow }: ToolFormProps) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const at = (key: string) => [...path, 'code', key]
  const values = Object.entries(text.codeValues)
  const setList = (key: string) => (chosen: string) =>
    follow((yaml) => setNames(yaml, [...path, key], chosen.split(',')))
  const hasOptionalCheck =
    ['code39', 'itf'].includes(textAt(recipe, at('format'))) ||
    ['length', 'check_character'].some((key) => textAt(recipe, at(key)))
  return (
    <>
      <div className="pair">
        <ChoiceSetting
          label={text.codeFormat}
          path={at('format')}
          options={[
            ['datamatrix', 'Data Matrix'],
            ['qr', 'QR'],
            ['code128', 'Code 128'],
            ['code39', 'Code 39'],
            ['itf', 'ITF'],
            ['ean13', 'EAN-13'],
            ['ean8', 'EAN-8'],
            ['upca', 'UPC-A'],
          ]}
        />
        <TextSetting label={text.codePattern} path={at('pattern')} placeholder={text.anyText} />
        <ChoiceSetting
          label={text.sets}
          path={[...path, 'sets']}
          options={values}
          onChosen={setList('sets')}
        />
        <ChoiceSetting
          label={text.matches}
          path={[...path, 'matches']}
          options={values}
          onChosen={setList('matches')}
        />
      </div>
      <Explanation>{text.patternHint}</Explanation>
      <DateSettings path={[...path, 'code']} />
      {hasOptionalCheck && (
        <div className="pair">
          <NumberSetting label={text.codeLength} path={at('length')} />
          <FlagSetting label={text.checkCharacter} path={at('check_character')} />
        </div>
      )}
      <FlagSetting
        label={text.dotted}
        path={at('dotted')}
        onChanged={(on) =>
          changeText((yaml) =>
            on
              ? setValue(yaml, at('dotted'), true)
              : removeValue(removeValue(yaml, at('dotted')), at('module_px')),
          )
        }
      />
      {valueAt(recipe, at('dotted')) === true && (
        <NumberSetting label={text.modulePx} path={at('module_px')} />
      )}
    </>
  )
}

export default {
  name: 'code',
  Form: CodeSettings,
  Advanced: ({ path }) => <CoderSettings path={[...path, 'code']} />,
  margin: 0.25,
  faults: () => ['not_found'],
  proposed: ['pattern', 'date_format', 'offset_months', 'offset_days'],
  afterProposal: setFromGroups,
  outlines: () => [],
  texts,
  checks: [
    {
      name: 'code',
      card: 'marking',
      order: 70,
      picture: {
        part: plate,
        ink: 'M27,18v20M29,18v20M35,18v20M40,18v20M42,18v20M44,18v20M51,18v20M56,18v20M58,18v20M64,18v20M69,18v20',
        found: 'M21,13h54v30h-54z',
      },
    },
  ],
} satisfies ToolKind
