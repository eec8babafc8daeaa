// The cells of a region that repeats in rows and columns have names such as pocket-r2c3.
export interface Cell {
  region: string
  /** Rows and columns count from 1. */
  row: number
  column: number
}

export const cellName = ({ region, row, column }: Cell) => `${region}-r${row}c${column}`

export function parseCell(name: string): Cell | undefined {
  const match = /^(.+)-r([1-9]\d{0,2})c([1-9]\d{0,2})$/.exec(name)
  return match ? { region: match[1], row: Number(match[2]), column: Number(match[3]) } : undefined
}
