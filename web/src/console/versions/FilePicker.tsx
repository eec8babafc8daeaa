import type { ChangeEvent, DragEvent, ReactNode } from 'react'
import { droppedFiles } from '../products/try/files.ts'

interface Props {
  label: string
  accept?: string
  /** Adds a second button with this text, which takes a whole folder. */
  folderLabel?: string
  /** What is chosen. */
  children: ReactNode
  onPick(files: File[]): void
}

/** Takes files by a button, or by dropping them. */
export function FilePicker({ label, accept, folderLabel, children, onPick }: Props) {
  const pick = ({ target }: ChangeEvent<HTMLInputElement>) => {
    onPick([...(target.files ?? [])])
    target.value = '' // the same file may be chosen again after a new export
  }
  const drop = (event: DragEvent) => {
    event.preventDefault()
    void droppedFiles(event.dataTransfer).then(onPick)
  }
  return (
    <div className="drop-zone" onDragOver={(event) => event.preventDefault()} onDrop={drop}>
      <label className="button-secondary versions-picker">
        {label}
        <input type="file" multiple accept={accept} onChange={pick} />
      </label>
      {folderLabel && (
        <label className="button-secondary versions-picker">
          {folderLabel}
          <input type="file" {...{ webkitdirectory: '' }} onChange={pick} />
        </label>
      )}
      <span className="muted">{children}</span>
    </div>
  )
}
