import type { ReactNode } from 'react'

/** A table for the screen and for paper. Without rows it is nothing. */
export const PlainTable = ({ titles, rows }: { titles: string[]; rows: ReactNode[][] }) =>
  rows.length > 0 && (
    <table className="line-table">
      <thead>
        <tr>
          {titles.map((title, i) => (
            <th key={i}>{title}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, i) => (
          <tr key={i}>
            {row.map((cell, j) => (
              <td key={j}>{cell}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
