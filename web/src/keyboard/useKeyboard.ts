import { useEffect, useRef } from 'react'
import { command, isField, isGuarded, isOurs, type Command } from './commands.ts'
import { ScanFilter } from './scanner.ts'
import type { Station } from '../state/store.ts'

interface Handlers {
  /** at: when the key was pressed, on the clock of performance.now. */
  obey(c: Command, at: number): void
  cancel(): void
  scan(code: string): void
  /** Space is no longer held. */
  release(): void
}

const openDialog = () => document.querySelector('dialog:modal')

/** Leads every key outside a text field through the scan filter, in dialogs too. */
export function useKeys(station: Station, handlers: Handlers): void {
  const latest = useRef(handlers)
  latest.current = handlers
  useEffect(() => {
    const filter = new ScanFilter({
      scan(code) {
        if (!openDialog()) latest.current.scan(code)
      },
      ignored: () => station.tell('tooFast'),
    })
    const down = (e: KeyboardEvent) => {
      const target = e.target as HTMLElement,
        dialog = openDialog()
      if (isField(target)) return
      if (e.key === 'Enter' || e.key === 'Tab') {
        if (filter.terminate(e.timeStamp) || (e.repeat && e.key === 'Enter')) e.preventDefault()
        return
      }
      if (e.code === 'Escape') latest.current.cancel()
      const c = command(e),
        ours = !dialog && isOurs(target, e.code)
      if (ours && (c || e.code === 'Space')) e.preventDefault() // also while Space is held: the page must not scroll
      const action =
        c &&
        (() => {
          if (ours && !openDialog()) latest.current.obey(c, e.timeStamp)
          else if (c.do === 'call')
            dialog?.querySelector<HTMLElement>(`[data-number="${c.number}"]`)?.click()
        })
      const guarded = !!c && (!!dialog || isGuarded(c))
      if (!e.repeat && (guarded || (e.key.length === 1 && !e.ctrlKey && !e.metaKey))) {
        if (filter.press({ character: e.key, at: e.timeStamp, action, guarded })) e.preventDefault()
      } else if (action) {
        filter.flush() // a decision that is held back belongs to the board that an arrow key leaves
        action()
      }
    }
    const release = () => latest.current.release()
    const up = (e: KeyboardEvent) => {
      if (e.code === 'Space') release()
    }
    addEventListener('keydown', down)
    addEventListener('keyup', up)
    addEventListener('blur', release)
    return () => {
      removeEventListener('keydown', down)
      removeEventListener('keyup', up)
      removeEventListener('blur', release)
    }
  }, [station])
}
