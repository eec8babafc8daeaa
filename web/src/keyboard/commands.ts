// Maps keys to commands. Letters go by their physical position, so they are the same in every keyboard layout.

/** Commands that record something or open a dialog. No character of a barcode may run one. */
const guardedCommands = [
  'false_call',
  'real',
  'inconclusive',
  'judged_good',
  'judged_bad',
  'undo',
  'drawMissed',
  'nameDefect',
  'noClass',
  'note',
  'help',
] as const

/** The commands without an argument. */
export type PlainCommand =
  | (typeof guardedCommands)[number]
  | 'flicker'
  | 'difference'
  | 'boxes'
  | 'heatmap'
  | 'fit'
  | 'actualSize'
  | 'adjustments'

export type Command =
  | { type: PlainCommand }
  | { type: 'selectDefect' | 'chooseClass'; number: number }
  | { type: 'choosePassingClass'; key: string }
  | { type: 'stepDefect' | 'stepItem' | 'zoom'; by: 1 | -1 }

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

/** The keyCode of a key that an input method editor is processing. */
export const imeKeyCode = 229

/**
 * The keys of a classifier's passing classes, in order. The digits cannot serve, because they mean a real defect. These
 * are the free letters that have the same place on English, German and French keyboards.
 */
export const passingClassKeys = ['R', 'T', 'I', 'O', 'P', 'G', 'J', 'K']
export const digitKeys = [...'123456789']

const unshiftedKeys: Record<string, Command> = {
  ...Object.fromEntries(
    passingClassKeys.map((key) => [`Key${key}`, { type: 'choosePassingClass', key }]),
  ),
  KeyV: { type: 'noClass' },
  KeyF: { type: 'false_call' },
  KeyD: { type: 'real' },
  KeyS: { type: 'inconclusive' },
  KeyU: { type: 'undo' },
  KeyN: { type: 'note' },
  KeyC: { type: 'nameDefect' },
  KeyE: { type: 'drawMissed' },
  ArrowLeft: { type: 'stepDefect', by: -1 },
  ArrowRight: { type: 'stepDefect', by: 1 },
  ArrowUp: { type: 'stepItem', by: -1 },
  ArrowDown: { type: 'stepItem', by: 1 },
  Space: { type: 'flicker' },
  KeyX: { type: 'difference' },
  KeyB: { type: 'boxes' },
  KeyH: { type: 'heatmap' },
  Digit0: { type: 'fit' },
  Numpad0: { type: 'fit' },
  KeyZ: { type: 'actualSize' },
  KeyL: { type: 'adjustments' },
}

const shiftedKeys: Record<string, Command> = {
  KeyF: { type: 'judged_good' },
  KeyD: { type: 'judged_bad' },
}

/** Only these repeat while a key is held, so a held key decides nothing. */
const repeatableCommands = new Set<Command['type']>(['stepDefect', 'stepItem', 'zoom'])

/** The command of a key. Browser shortcuts and the keys of an input method have none. */
export function commandFor(key: Key): Command | undefined {
  if (key.isComposing || key.keyCode === imeKeyCode || key.ctrlKey || key.altKey || key.metaKey) {
    return
  }
  const command = lookUp(key)
  return command && key.repeat && !repeatableCommands.has(command.type) ? undefined : command
}

function lookUp({ key, code, shiftKey }: Key): Command | undefined {
  // These characters have another position in every layout, and some need Shift.
  if (key === '?') return { type: 'help' }
  if (key === '+' || code === 'Equal' || code === 'NumpadAdd') return { type: 'zoom', by: 1 }
  if (key === '-' || code === 'Minus' || code === 'NumpadSubtract') return { type: 'zoom', by: -1 }

  const digit = /^(?:Digit|Numpad)([1-9])$/.exec(code)
  // Without Num Lock, the keys of the number pad are arrows.
  if (digit && key.length <= 1) {
    return { type: shiftKey ? 'selectDefect' : 'chooseClass', number: Number(digit[1]) }
  }
  return (shiftKey ? shiftedKeys : unshiftedKeys)[code]
}

export const isGuarded = (command: Command) =>
  command.type === 'chooseClass' ||
  command.type === 'choosePassingClass' ||
  guardedCommands.some((type) => type === command.type)

type Target = { tagName?: string; isContentEditable?: boolean } | null

export const isFormField = (target: Target) =>
  !!target?.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target?.tagName ?? '')

/** Whether a key may be a shortcut: it neither types into a field nor presses the focused button. */
export function allowsShortcut(target: Target, code: string): boolean {
  const isButton = /^(BUTTON|A|SUMMARY)$/.test(target?.tagName ?? '')
  const pressesButton = isButton && (code === 'Space' || code === 'Enter')
  return !isFormField(target) && !pressesButton
}
