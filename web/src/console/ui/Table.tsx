import type { ReactNode } from 'react'

export interface Column<T> {
  title: string
  cell(row: T): ReactNode
  /** "number" and "actions" align right. The title of "actions" is only read out. */
  kind?: 'number' | 'actions'
}

interface Props<T> {
  label: string
  columns: Column<T>[]
  rows: T[]
  keyOf(row: T): string | number
  /** Shown in place of a table without rows. */
  empty: string
}

export function Table<T>({ label, columns, rows, keyOf, empty }: Props<T>) {
  if (rows.length === 0) return <p className="muted">{empty}</p>
  return (
    // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a keyboard must be able to scroll it
    <div className="table-scroll" tabIndex={0}>
      <table className="data-table" aria-label={label}>
        <thead>
          <tr>
            {columns.map(({ title, kind }) => (
              <th key={title} className={kind && `${kind}-cell`}>
                <span className={kind === 'actions' ? 'visually-hidden' : undefined}>{title}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={keyOf(row)}>
              {columns.map(({ title, kind, cell }) => (
                <td key={title} className={kind && `${kind}-cell`}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}
