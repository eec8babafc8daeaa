import { useApp } from '../app/context.ts'
import {
  failingFirst,
  formatNamedReading,
  formatReading,
  hasLimits,
  isOutside,
} from '../details/values.ts'
import type { RegionResult } from '../wire.gen.ts'
import { imageToPane, type Point } from './geometry.ts'
import { labelFor } from './labels.ts'
import type { Viewport } from './useViewport.ts'

/** What tools have measured from, and each region's failing or first value. It belongs in an svg.overlay. */
export function FoundEdges({ regions, viewport }: { regions: RegionResult[]; viewport: Viewport }) {
  const { t } = useApp()
  const { transform, paneSize } = viewport
  const toPane = ({ x, y }: Point) =>
    imageToPane(transform, { x1: x, y1: y, x2: x, y2: y }, paneSize)
  return regions.map(({ name, box, edges, values }) => {
    const outline = edges
      .map(({ from, to, radius }) => {
        const a = toPane(from!)
        const b = toPane(to!)
        const r = radius * transform.zoom
        const halfCircle = (across: number) => `a${r},${r} 0 0 1 ${across},0`
        if (radius) return `M${a.x - r},${a.y}${halfCircle(2 * r)}${halfCircle(-2 * r)}`
        return `M${a.x},${a.y}L${b.x},${b.y}`
      })
      .join('')
    const value = failingFirst(values).find(hasLimits)
    return (
      <g key={name} className="found-edges">
        {outline && <path d={outline} className="halo" />}
        {outline && <path d={outline} className="edge" data-testid="edge" />}
        {value && box && (
          <text {...labelFor('value', imageToPane(transform, box, paneSize))}>
            {isOutside(value) ? formatNamedReading(value, t) : formatReading(value)}
          </text>
        )}
      </g>
    )
  })
}
