import type { KeyboardEvent, MouseEvent } from 'react'

/**
 * The handlers of a button that confirms something and then shows the next thing in the same place. The second click of
 * a double click, and a held key, would confirm what nobody has seen, so they are ignored.
 */
export const once = (onClick: () => void) => ({
  onClick: (event: MouseEvent) => void (event.detail < 2 && onClick()),
  onKeyDown: (event: KeyboardEvent) =>
    void (event.repeat && event.key === 'Enter' && event.preventDefault()),
})
