// The forms in which a check's faults get the plant's names. See ADR 0152.
import { X } from 'lucide-react'
import { useLayoutEffect, useRef } from 'react'
import { useApp } from '../../../../app/context.ts'
import { languageTag, type Language } from '../../../../i18n/index.ts'
import type { Fault } from '../../../../state/faults.ts'
import { Field } from '../../../ui/layout.tsx'
import { useTexts } from '../../../ui/useTexts.ts'
import { IconButton } from '../../try/IconButton.tsx'
import { useEditing } from '../context.ts'
import { Input, NameSetting } from '../controls.tsx'
import { fieldOf, keysAt, regionTexts, renameCheck, textAt, type Recipe } from '../recipe.ts'
import { kindOf } from '../toolKinds.ts'
import { PackOffer } from '../tools/count/Pack.tsx'
import type { Bench } from '../useBench.ts'
import { removeValue, setValue, valueAt, type Path } from '../yamlEdit.ts'
import { texts } from './i18n/index.ts'
import './style.css'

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
  return { kind, faults: kind?.faults?.(settings) ?? usual, pathOf, labelPath }
}

/** The node refuses a name that ends with a space, which every name does while its second word is being typed. */
function Name({ label, path, example }: { label: string; path: Path; example?: string }) {
  const { recipe, changeText } = useEditing()
  const write = (name: string) => (yaml: string) =>
    name ? setValue(yaml, path, name) : removeValue(yaml, path)
  return (
    <Field label={label}>
      <Input
        placeholder={example}
        value={textAt(recipe, path)}
        onText={(typed) => changeText(write(typed.trim()), fieldOf(path))}
      />
    </Field>
  )
}

/** Moves the question to the first of its places at which it covers the fewest handles. */
function avoidHandles(question: HTMLElement) {
  const handles = [...question.parentElement!.querySelectorAll('.handle')]
  const coveredAt = (place: string) => {
    question.dataset.place = place
    const { left, right, top, bottom } = question.getBoundingClientRect()
    return handles
      .map((it) => it.getBoundingClientRect())
      .filter((it) => it.right > left && it.left < right && it.bottom > top && it.top < bottom)
      .length
  }
  const places = ['top-right', 'bottom-right', 'top-left']
  const covered = places.map(coveredAt)
  question.dataset.place = places[covered.indexOf(Math.min(...covered))]
}

/** Asks for the names in the page's language, while a check that was just added is selected. */
export function FaultQuestion({ bench }: { bench: Bench }) {
  const { language } = useApp()
  const text = useTexts(texts)
  const { kind, faults, labelPath } = useFaults(bench.tool)
  const { recipe, changeText } = useEditing()
  const { selected, checks } = bench
  const question = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => void (question.current && avoidHandles(question.current)))
  if (!selected || selected.id !== checks.justAdded || faults.length === 0) return null
  return (
    <div ref={question} className="fault-question" role="group" aria-label={text.question}>
      <div>
        <b>{text.question}</b>
        <IconButton title={text.close} Icon={X} onClick={checks.closeNaming} />
      </div>
      {faults.map((it, i) => (
        <Name
          key={it}
          label={text.faults[it]}
          path={labelPath(it, language)}
          example={i === 0 ? text.example : undefined}
        />
      ))}
      <NameSetting
        label={text.check}
        name={selected.label}
        taken={regionTexts(recipe, 'name')}
        onRenamed={(name) =>
          changeText((yaml) => renameCheck(yaml, selected.path, name), `${selected.id}.name`)
        }
      />
      {kind!.name === 'count' && !selected.repeat && <PackOffer bench={bench} />}
    </div>
  )
}

/** The names in each language, and the codes. */
export function FaultNames({ tool }: { tool: string }) {
  const text = useTexts(texts)
  const { faults, pathOf, labelPath } = useFaults(tool)
  return (
    <>
      {faults.length > 0 && <b>{text.title}</b>}
      {faults.map((fault) => (
        <div key={fault} className="fault-names">
          {(['en', 'zh'] as const).map((it) => (
            <Name
              key={it}
              label={text.languages[it](text.faults[fault])}
              path={labelPath(fault, it)}
            />
          ))}
          <Name label={text.code(text.faults[fault])} path={pathOf(fault, 'code')} />
        </div>
      ))}
    </>
  )
}
