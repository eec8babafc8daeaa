import { useState, type FormEvent, type KeyboardEvent } from 'react'
import { imeKeyCode } from '../keyboard/commands.ts'

/** The node takes 1000 bytes of a comment, and a Chinese character has three. */
export const maxCommentLength = 330

interface Props {
  label: string
  initialValue: string
  submitLabel: string
  maxLength: number
  onSubmit(text: string): void
}

/** The Enter that ends an input method's composition does not submit the form. */
function ignoreComposingEnter(event: KeyboardEvent): void {
  const isComposing = event.nativeEvent.isComposing || event.keyCode === imeKeyCode
  if (event.key === 'Enter' && isComposing) event.preventDefault()
}

/** A form with one line of text. */
export function TextPrompt({ label, initialValue, submitLabel, maxLength, onSubmit }: Props) {
  const [text, setText] = useState(initialValue)
  const submit = (event: FormEvent) => {
    event.preventDefault()
    onSubmit(text.trim())
  }
  return (
    <form onSubmit={submit}>
      <input
        aria-label={label}
        placeholder={label}
        value={text}
        maxLength={maxLength}
        autoFocus
        onChange={(event) => setText(event.target.value)}
        onKeyDown={ignoreComposingEnter}
      />
      <button className="button-primary">{submitLabel}</button>
    </form>
  )
}
