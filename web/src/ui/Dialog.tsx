import { useEffect, useRef, type MouseEvent, type ReactNode } from 'react'

interface Props {
  title: string
  className?: string
  /** A click on the backdrop does not close it. */
  persistent?: boolean
  children: ReactNode
  onClose(): void
}

/** The browser's own modal dialog, which traps the focus and closes on Esc. */
export function Dialog({ title, className, persistent, children, onClose }: Props) {
  const ref = useRef<HTMLDialogElement>(null)
  useEffect(() => {
    const dialog = ref.current!
    dialog.showModal()
    // When the user returns to a page, an inner dialog opens first, and would lie beneath this one.
    for (const inner of dialog.querySelectorAll<HTMLDialogElement>('dialog:modal')) {
      inner.close()
      inner.showModal()
    }
    // The console hides a page that the user leaves. A modal dialog within that page would block every click.
    return () => {
      if (dialog.isConnected) dialog.close()
    }
  }, [])

  // The second click of the double click that has opened the dialog must not answer it.
  const wasClicked = useRef(false)
  const ignoreLeftoverClick = (event: MouseEvent) => {
    wasClicked.current ||= event.detail <= 1
    if (wasClicked.current) return
    event.preventDefault()
    event.stopPropagation()
  }
  const closeOnBackdrop = (event: MouseEvent) => {
    if (!persistent && event.target === ref.current) onClose()
  }
  return (
    // oxlint-disable-next-line jsx-a11y/click-events-have-key-events, jsx-a11y/no-noninteractive-element-interactions
    <dialog
      ref={ref}
      className={className}
      aria-label={title}
      onClose={({ target }) => target === ref.current && !ref.current.open && onClose()} // React passes on that of a dialog within
      onClickCapture={ignoreLeftoverClick}
      onClick={closeOnBackdrop}
    >
      <div className="dialog-body">
        <h1>{title}</h1>
        {children}
      </div>
    </dialog>
  )
}

export const findOpenDialog = () => document.querySelector('dialog:modal')
