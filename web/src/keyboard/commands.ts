// Which key asks for what. Letters go by their place on the keyboard, so they lie under the same fingers in every
// layout.
export type Command =
  | {
      do:
        | 'false_call'
        | 'real'
        | 'inconclusive'
        | 'judged_good'
        | 'judged_bad'
        | 'undo'
        | 'note'
        | 'escape'
    }
  | { do: 'call'; number: number }
  | { do: 'step'; by: 1 | -1 }
  | { do: 'board'; by: 1 | -1 }
  | { do: 'reference' | 'difference' | 'boxes' | 'heatmap' | 'whole' | 'pixels' | 'light' | 'help' }
  | { do: 'zoom'; by: 1 | -1 }

export type Key = Pick<
  KeyboardEvent,
  | 'code'
  | 'key'
  | 'shiftKey'
  | 'ctrlKey'
  | 'altKey'
  | 'metaKey'
  | 'repeat'
  | 'isComposing'
  | 'keyCode'
>

const plain: Record<string, Command> = {
  KeyF: { do: 'false_call' },
  KeyD: { do: 'real' },
  KeyS: { do: 'inconclusive' },
  KeyU: { do: 'undo' },
  KeyN: { do: 'note' },
  KeyE: { do: 'escape' },
  ArrowLeft: { do: 'step', by: -1 },
  ArrowRight: { do: 'step', by: 1 },
  ArrowUp: { do: 'board', by: -1 },
  ArrowDown: { do: 'board', by: 1 },
  Space: { do: 'reference' },
  KeyX: { do: 'difference' },
  KeyB: { do: 'boxes' },
  KeyH: { do: 'heatmap' },
  Digit0: { do: 'whole' },
  Numpad0: { do: 'whole' },
  KeyZ: { do: 'pixels' },
  KeyL: { do: 'light' },
}
const shifted: Record<string, Command> = { KeyF: { do: 'judged_good' }, KeyD: { do: 'judged_bad' } }

/** These may go on while the key is held. Every other one happens once: a key that is held decides nothing. */
const repeats = new Set(['step', 'board', 'zoom'])

/** The command of a key, or nothing: where the key means nothing here, or belongs to an input method that composes. */
export function command(e: Key): Command | undefined {
  if (e.isComposing || e.keyCode === 229 || e.ctrlKey || e.altKey || e.metaKey) return
  const c = named(e)
  return c && e.repeat && !repeats.has(c.do) ? undefined : c
}

function named(e: Key): Command | undefined {
  // These lie at another place in every layout, some of them behind Shift.
  if (e.key === '?') return { do: 'help' }
  if (e.key === '+' || e.code === 'Equal' || e.code === 'NumpadAdd') return { do: 'zoom', by: 1 }
  if (e.key === '-' || e.code === 'Minus' || e.code === 'NumpadSubtract')
    return { do: 'zoom', by: -1 }
  if (e.shiftKey) return shifted[e.code]
  const digit = /^(?:Digit|Numpad)([1-9])$/.exec(e.code)
  return digit ? { do: 'call', number: Number(digit[1]) } : plain[e.code]
}

const guarded = new Set([
  'false_call',
  'real',
  'inconclusive',
  'judged_good',
  'judged_bad',
  'undo',
  'escape',
  'note',
  'help',
])

/** Whether a command records something or opens a dialog: no character of a barcode may do that. */
export const isGuarded = (c: Command) => guarded.has(c.do)

type Target = { tagName?: string; isContentEditable?: boolean } | null

export const isField = (target: Target) =>
  !!target?.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target?.tagName ?? '')

/** Whether a key pressed there is the page's: not one that writes into a field, or presses the button that has the focus. */
export function isOurs(target: Target, code: string): boolean {
  const tag = target?.tagName ?? ''
  if (isField(target)) return false
  return !(/^(BUTTON|A|SUMMARY)$/.test(tag) && (code === 'Space' || code === 'Enter'))
}
