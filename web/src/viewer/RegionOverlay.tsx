import { useApp } from '../app/context.ts'
import { judgementOfTools, parseVerdict, regionResults, type ReviewItem } from '../state/item.ts'
import { detectedParts } from './detectedParts.ts'
import { FoundEdges } from './FoundEdges.tsx'
import { imageToPane } from './geometry.ts'
import { identity, poseOf, toFrame } from './pose.ts'
import type { Viewport } from './useViewport.ts'

/** The outlines of the regions that tools have checked, where they were on the part. */
export function RegionOverlay({ item, viewport }: { item: ReviewItem; viewport: Viewport }) {
  const regions = useApp().store.recipeOf(item)?.regions ?? []
  const checked = regionResults(item.result)
  if (checked.length === 0) return null

  const { transform, paneSize } = viewport
  const pose = poseOf(item.result) ?? identity
  const outlineOf = (name: string) =>
    regions
      .find((region) => region.name === name)
      ?.polygon.map((corner) => {
        const { x, y } = toFrame(pose, corner)
        const left = (x - transform.x) * transform.zoom + paneSize.width / 2
        const top = (y - transform.y) * transform.zoom + paneSize.height / 2
        return `${left},${top}`
      })
      .join(' ')
  // The flagged objects are drawn as defects. An object without any outline was not found, and so was not checked.
  const passedObjects = checked
    .flatMap(({ objects }) => objects)
    .flatMap(({ box, verdict }) =>
      box && verdict === 'VERDICT_PASS' ? imageToPane(transform, box, paneSize) : [],
    )
  return (
    <svg className="overlay" aria-hidden="true">
      {checked.map(({ name, verdict }) => (
        <g key={name}>
          <polygon points={outlineOf(name)} className="halo" />
          <polygon
            points={outlineOf(name)}
            className={`region verdict-${parseVerdict(verdict)}`}
            data-region={name}
          />
        </g>
      ))}
      {passedObjects.map((rect, i) => (
        <g key={i} data-testid="passed-object">
          <rect {...rect} className="halo" />
          <rect {...rect} className="region verdict-PASS" />
        </g>
      ))}
      {detectedParts(judgementOfTools(item.result)!).map(({ box, verdict }, i) => (
        <g key={i} data-testid="counted-part">
          <rect {...imageToPane(transform, box, paneSize)} className="halo" />
          <rect
            {...imageToPane(transform, box, paneSize)}
            className={`region verdict-${verdict}`}
          />
        </g>
      ))}
      <FoundEdges regions={checked} viewport={viewport} />
    </svg>
  )
}
