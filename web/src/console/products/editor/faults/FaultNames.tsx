// The forms in which a check's faults get the plant's names. See ADR 0071.
import { useApp } from '../../../../app/context.ts'
import { languageTag, type Language } from '../../../../i18n/index.ts'
import { faultOf, type Fault } from '../../../../state/faults.ts'
import { kindOf as kindOfDefect } from '../../../../state/kind.ts'
import { labelOf } from '../../../collection/images.ts'
import { Field } from '../../../ui/layout.tsx'
import { useTexts } from '../../../ui/useTexts.ts'
import { useEditing } from '../context.ts'
import { Input } from '../controls.tsx'
import { fieldOf, keysAt, textAt, type Recipe } from '../recipe.ts'
import { kindOf } from '../toolKinds.ts'
import { removeValue, setValue, valueAt, type Path } from '../yamlEdit.ts'
import { texts } from './i18n/index.ts'

function useFaults(tool: string) {
  const { recipe } = useEditing()
  const settings = valueAt(recipe, ['tools', tool]) as Recipe
  const kind = kindOf(settings)
  const usual: Fault[] = kind?.setLimit && kind.proposed ? ['too_low', 'too_high'] : []
  const pathOf = (fault: Fault, key: string) => ['tools', tool, 'faults', fault, key]
  /** A recipe that was written by hand may use a tag such as en-GB. */
  const labelPath = (fault: Fault, language: Language) => {
    const tag = keysAt(recipe, pathOf(fault, 'label')).find((it) => it.startsWith(language))
    return [...pathOf(fault, 'label'), tag ?? languageTag(language)]
  }
  return { faults: kind?.faults?.(settings) ?? usual, pathOf, labelPath }
}

/** The node refuses a name that ends with a space, which every name does while its second word is being typed. */
function Name({ label, path }: { label: string; path: Path }) {
  const { recipe, changeText } = useEditing()
  const write = (name: string) => (yaml: string) =>
    name ? setValue(yaml, path, name) : removeValue(yaml, path)
  return (
    <Field label={label}>
      <Input
        value={textAt(recipe, path)}
        onText={(typed) => changeText(write(typed.trim()), fieldOf(path))}
      />
    </Field>
  )
}

/** Asks for the name of the fault that the check has found in the shown image, unless that image is a good one. */
export function FaultQuestion({ tool, region }: { tool: string; region: string }) {
  const { language } = useApp()
  const text = useTexts(texts)
  const { faults, labelPath } = useFaults(tool)
  const { response, shownImage, collection } = useEditing()
  const check = response?.tools[tool]
  if (!check || !shownImage || labelOf(collection.itemOf(shownImage)) === 'good') return null
  const fault = response.judgement.defects
    .filter((defect) => defect.called && defect.region === region)
    .map((defect) => faultOf(check, kindOfDefect(defect)))
    .find((it) => it && faults.includes(it))
  return fault && <Name label={text.question} path={labelPath(fault, language)} />
}

/** The name of each fault in the page's language. A fault that has a name can also get a translation and a code. */
export function FaultNames({ tool }: { tool: string }) {
  const { language } = useApp()
  const text = useTexts(texts)
  const { recipe } = useEditing()
  const { faults, pathOf, labelPath } = useFaults(tool)
  const other = language === 'en' ? 'zh' : 'en'
  return faults.map((fault) => (
    <div key={fault} className="fault-names">
      <Name label={text.faults[fault]} path={labelPath(fault, language)} />
      {keysAt(recipe, ['tools', tool, 'faults', fault]).length > 0 && (
        <>
          <Name label={text.translation} path={labelPath(fault, other)} />
          <Name label={text.code} path={pathOf(fault, 'code')} />
        </>
      )}
    </div>
  ))
}
