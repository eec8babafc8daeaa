// The form of a tool that reads a code.
import { useTexts } from '../../../ui/useTexts.ts'
import { useEditing } from '../context.ts'
import { ChoiceSetting, FlagSetting, NumberSetting, TextSetting } from '../controls.tsx'
import { texts } from '../i18n/index.ts'
import type { ToolFormProps, ToolKind } from '../toolKinds.ts'
import { removeValue, setValue, valueAt } from '../yamlEdit.ts'

function CodeSettings({ path }: ToolFormProps) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const at = (key: string) => [...path, 'code', key]
  const values = Object.entries(text.codeValues)
  const setList = (key: string) => (chosen: string) =>
    changeText((yaml) => {
      const names = chosen.split(',')
      const to = [...path, key]
      return chosen ? setValue(yaml, to, names.length > 1 ? names : chosen) : removeValue(yaml, to)
    })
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
      <p className="muted">{text.patternHint}</p>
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
  proposed: ['pattern'],
  presets: [
    {
      name: 'code',
      settings: () => ({ code: { format: 'datamatrix' } }),
    },
  ],
} satisfies ToolKind
