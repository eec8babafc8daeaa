// Controls that each show and change one key of the recipe, with the node's objection to it.
import { useLayoutEffect, useRef, useState, type InputHTMLAttributes, type ReactNode } from 'react'
import { NodeText } from '../../../problems/NodeText.tsx'
import { Checkbox, Field } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { describeProblem, useEditing } from './context.ts'
import { texts } from './i18n/index.ts'
import { isProposed, unmark } from './proposal.ts'
import { fieldOf, textAt } from './recipe.ts'
import { removeValue, setValue, valueAt, type Path } from './yamlEdit.ts'

interface Props {
  label: string
  path: Path
  hint?: string
  /** See removeValue. */
  keep?: number
  /** Edits the text before the key is set. */
  before?(yaml: string): string
  /** False if the key has no effect with the present choices. See useIsShown. */
  applies?: boolean
}

/** A key that does not apply is hidden, unless the recipe states it. Its field then stays while a person empties it. */
function useIsShown({ path, applies = true }: Props) {
  const isStated = valueAt(useEditing().recipe, path) !== undefined
  const [wasStated, setWasStated] = useState(isStated)
  if (isStated && !wasStated) setWasStated(true)
  return applies || wasStated
}

function useSetting({ path, keep, before = (yaml) => yaml }: Props) {
  const { recipe, problems, changeText } = useEditing()
  const field = fieldOf(path)
  const problem = problems.find((candidate) => candidate.field === field)
  return {
    value: valueAt(recipe, path),
    text: textAt(recipe, path),
    problem: problem && describeProblem(problem, false),
    set: (value: unknown) =>
      changeText(
        (yaml) =>
          value === undefined
            ? removeValue(before(yaml), path, keep)
            : unmark(setValue(before(yaml), path, value), path),
        field,
      ),
  }
}

function Setting(props: Props & { problem?: string; children: ReactNode }) {
  const text = useTexts(texts)
  const proposed = isProposed(useEditing().recipe, props.path)
  if (!useIsShown(props)) return null
  return (
    <div className="setting">
      <Field label={props.label} hint={props.problem ? undefined : props.hint}>
        {props.children}
        {proposed && (
          <small className="proposed" title={text.proposedHint}>
            {` ${text.proposed}`}
          </small>
        )}
      </Field>
      {props.problem && (
        <p className="error">
          <NodeText>{props.problem}</NodeText>
        </p>
      )}
    </div>
  )
}

type InputProps = Omit<InputHTMLAttributes<HTMLInputElement>, 'value' | 'onChange'>

/** While it has the focus, it shows what was typed, such as "0.", and not what the recipe has made of it. */
export function Input(props: InputProps & { value: string; onText(text: string): void }) {
  const { value, onText, ...rest } = props
  const [typed, setTyped] = useState<string>()
  // Undo changes the value without taking the focus.
  const madeOfTyped = useRef(value)
  useLayoutEffect(() => void (madeOfTyped.current = value), [typed])
  useLayoutEffect(() => {
    if (value !== madeOfTyped.current) setTyped(undefined)
  }, [value])
  return (
    <input
      {...rest}
      value={typed ?? value}
      spellCheck={false}
      onBlur={() => setTyped(undefined)}
      onChange={({ target }) => {
        setTyped(target.value)
        onText(target.value)
      }}
    />
  )
}

interface NumberProps extends Props {
  /** What applies if it is empty. */
  placeholder?: string
  /** The number that applies without the key. It is shown like a stated one. */
  fallback?: number
  step?: number
  /** Empty, it keeps its last value. */
  required?: boolean
  /** For a key with a unit: the number in its text, and the text of a number. */
  unit?: { read(text: string): number; write(number: number): string }
}

/** Empty, it removes its key. */
export function NumberSetting({
  placeholder,
  fallback,
  step = 1,
  required,
  unit,
  ...props
}: NumberProps) {
  const { text, problem, set } = useSetting(props)
  return (
    <Setting {...props} problem={problem}>
      <Input
        type="number"
        step={step}
        placeholder={placeholder}
        aria-invalid={!!problem}
        value={unit && text ? String(unit.read(text)) : text || String(fallback ?? '')}
        onText={(typed) => {
          if (typed) set(unit?.write(Number(typed)) ?? Number(typed))
          else if (!required) set(undefined)
        }}
      />
    </Setting>
  )
}

/** Empty, it removes its key, unless that is required. */
export function TextSetting(props: Props & { required?: boolean; placeholder?: string }) {
  const { text, problem, set } = useSetting(props)
  return (
    <Setting {...props} problem={problem}>
      <Input
        placeholder={props.placeholder}
        aria-invalid={!!problem}
        value={text}
        onText={(typed) => set(typed || (props.required ? '' : undefined))}
      />
    </Setting>
  )
}

interface ChoiceProps extends Props {
  /** Value and title. The value '' removes the key. */
  options: [string, string][]
  /** What applies without the key. */
  fallback?: string
  /** In place of setting the key. */
  onChosen?(value: string): void
}

export function ChoiceSetting({ options, fallback = '', onChosen, ...props }: ChoiceProps) {
  const { value, problem, set } = useSetting(props)
  const chosen = String(value ?? fallback)
  const write = (text: string) => set(/^\d+$/.test(text) ? Number(text) : text || undefined)
  return (
    <Setting {...props} problem={problem}>
      <select value={chosen} onChange={({ target }) => (onChosen ?? write)(target.value)}>
        {!options.some(([option]) => option === chosen) && <option>{chosen}</option>}
        {options.map(([option, title]) => (
          <option key={option} value={option}>
            {title}
          </option>
        ))}
      </select>
    </Setting>
  )
}

export function FlagSetting(props: Props & { onChanged?(on: boolean): void }) {
  const { value, set } = useSetting(props)
  const { onChanged = (on: boolean) => set(on || undefined) } = props
  if (!useIsShown(props)) return null
  return <Checkbox label={props.label} checked={value === true} onChange={onChanged} />
}

interface NameProps {
  label: string
  name: string
  taken: string[]
  onRenamed(name: string): void
}

/** The name of a key. It changes with each letter, as long as it is free. */
export function NameSetting({ label, name, taken, onRenamed }: NameProps) {
  return (
    <Field label={label}>
      <Input value={name} onText={(typed) => typed && !taken.includes(typed) && onRenamed(typed)} />
    </Field>
  )
}

/** The settings that few people need, folded away. */
export function More({ children }: { children: ReactNode }) {
  const text = useTexts(texts)
  const { readOnly } = useEditing()
  return (
    <details className="more-settings">
      <summary>{text.more}</summary>
      <fieldset disabled={readOnly}>{children}</fieldset>
    </details>
  )
}
