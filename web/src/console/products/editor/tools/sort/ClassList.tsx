import { Trash2 } from 'lucide-react'
import { useState, type FormEvent } from 'react'
import { useTexts } from '../../../../ui/useTexts.ts'
import { IconButton } from '../../../try/IconButton.tsx'
import { useEditing } from '../../context.ts'
import { Input } from '../../controls.tsx'
import { demandsOf, maxClasses, minExamples, removeClass, renameClass, setPass } from './classes.ts'
import type { KeyedClass } from './classes.ts'
import { texts } from './i18n/index.ts'
import type { Examples } from './useExamples.ts'

interface Props {
  tool: string
  examples: Examples
  classes: KeyedClass[]
  /** Gives the selected example a class. It is absent while no example is selected. */
  onGive?(number: number): void
}

export function ClassList({ tool, examples, classes, onGive }: Props) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const [typed, setTyped] = useState('')
  const isFree = (name: string) => name !== '' && !classes.some((it) => it.name === name)
  const rename = (index: number, to: string) =>
    isFree(to) && changeText((yaml) => renameClass(yaml, tool, index, to), 'class name')
  const add = (event: FormEvent) => {
    event.preventDefault()
    examples.add([typed.trim()])
    setTyped('')
  }
  return (
    <div className="sort-classes">
      {classes.map((it, i) => {
        const count = examples.countOf(it)
        const isDemanded = demandsOf(recipe, tool, it.name).length > 0
        return (
          <div key={it.number} role="group" aria-label={it.name}>
            <button
              className="button-secondary"
              title={text.give(it.name)}
              disabled={!onGive}
              onClick={() => onGive!(it.number)}
            >
              {it.key ?? '+'}
            </button>
            <Input
              aria-label={text.className}
              value={it.name}
              onText={(to) => rename(i, to.trim())}
            />
            <span className={count < minExamples ? 'error' : 'muted'} title={text.examples}>
              {count}
            </span>
            <label className="check">
              <input
                type="checkbox"
                checked={it.pass}
                onChange={() => changeText((yaml) => setPass(yaml, tool, i, !it.pass))}
              />
              {text.passes}
            </label>
            <IconButton
              title={isDemanded ? text.isDemanded : text.removeClass}
              Icon={Trash2}
              disabled={isDemanded}
              onClick={() => changeText((yaml) => removeClass(yaml, tool, i))}
            />
          </div>
        )
      })}
      {classes.length < maxClasses && (
        <form onSubmit={add}>
          <input
            aria-label={text.newClass}
            placeholder={text.newClass}
            value={typed}
            onChange={({ target }) => setTyped(target.value)}
          />
          <button className="button-secondary" disabled={!isFree(typed.trim())}>
            {text.addClass}
          </button>
        </form>
      )}
    </div>
  )
}
