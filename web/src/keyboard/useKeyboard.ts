import { useEffect } from 'react'
import { findOpenDialog } from '../ui/Dialog.tsx'
import { useLatest } from '../ui/hooks.ts'
import { allowsShortcut, commandFor, isFormField, isGuarded, type Command } from './commands.ts'
import { ScanFilter } from './scanner.ts'

interface Handlers {
  /** at: when the key was pressed, by performance.now(). */
  onCommand(command: Command, at: number): void
  onScan(code: string, typed: boolean): void
  mayBeginSerial(character: string): boolean
  onEscape(): void
  onSpaceReleased(): void
  /** Several keys came too fast to be meant, and were no barcode. */
  onKeysIgnored(): void
}

/** Passes every key outside a form field through the scan filter, in dialogs too. */
export function useKeyboard(handlers: Handlers): void {
  const latest = useLatest(handlers)
  useEffect(() => {
    const filter = new ScanFilter({
      onScan(code, typed) {
        if (!findOpenDialog()) latest.current.onScan(code, typed)
      },
      onIgnored: () => latest.current.onKeysIgnored(),
      onWaiting: (waiting) => document.body.toggleAttribute('data-keys-wait', waiting),
    })

    function onKeyDown(event: KeyboardEvent): void {
      const target = event.target as HTMLElement
      if (isFormField(target)) return
      if (event.key === 'Enter' || event.key === 'Tab') {
        const endsCode = filter.terminate(event.timeStamp)
        if (endsCode || (event.repeat && event.key === 'Enter')) event.preventDefault()
        return
      }
      if (event.code === 'Escape') latest.current.onEscape()

      const dialog = findOpenDialog()
      const command = commandFor(event)
      const isShortcut = !dialog && allowsShortcut(target, event.code)
      // A held Space has no command, but must not scroll the page.
      if (isShortcut && (command || event.code === 'Space')) event.preventDefault()

      const run = (chosen: Command) => {
        if (isShortcut && !findOpenDialog()) latest.current.onCommand(chosen, event.timeStamp)
        else if (chosen.type === 'chooseClass') {
          dialog?.querySelector<HTMLElement>(`[data-number="${chosen.number}"]`)?.click()
        }
      }
      const action = command && (() => run(command))
      const guarded = !!command && (!!dialog || isGuarded(command))
      const isCharacter = event.key.length === 1 && !event.ctrlKey && !event.metaKey
      if (!event.repeat && (guarded || isCharacter)) {
        const isInCode = filter.press({
          character: event.key,
          at: event.timeStamp,
          action,
          guarded,
          mayBeginSerial: !dialog && latest.current.mayBeginSerial(event.key),
        })
        if (isInCode) event.preventDefault()
      } else if (action) {
        filter.flush() // a delayed decision belongs to the item that an arrow key is about to leave
        action()
      }
    }

    function onKeyUp(event: KeyboardEvent): void {
      if (event.code === 'Space') latest.current.onSpaceReleased()
    }

    const unmounted = new AbortController()
    const { signal } = unmounted
    addEventListener('keydown', onKeyDown, { signal })
    addEventListener('keyup', onKeyUp, { signal })
    addEventListener('blur', () => latest.current.onSpaceReleased(), { signal })
    return () => unmounted.abort()
  }, [latest])
}
