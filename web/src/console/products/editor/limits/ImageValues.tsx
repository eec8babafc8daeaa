// The values of the collection's labelled images, on the bar of a limit.
import { barLayout, formatReading } from '../../../../details/values.ts'
import type { RegionResult, ToolValue } from '../../../../wire.gen.ts'
import { labelOf } from '../../../collection/images.ts'
import { useTexts } from '../../../ui/useTexts.ts'
import { nameOf } from '../../try/Filmstrip.tsx'
import { resultsOf, useEditing } from '../context.ts'
import { texts } from './i18n/index.ts'
import './style.css'

interface Props {
  /** The value of the shown image. Its limits give the bar its scale. */
  value: ToolValue
  region: string
  valuesOf(result: RegionResult): ToolValue[]
}

/** Draws a mark for each image. A click opens the image, which the filmstrip also does by keyboard. */
export function ImageValues({ value, region, valuesOf }: Props) {
  const text = useTexts(texts)
  const { strip, collection, shownImage, showImage } = useEditing()
  const marks = strip.judged.flatMap(({ image, regions }) => {
    const label = labelOf(collection.itemOf(image))
    const numbers = resultsOf(regions, region).flatMap(
      (it) => [...valuesOf(it), ...it.values].find(({ name }) => name === value.name)?.number ?? [],
    )
    if (label === 'unlabelled') return []
    // Of the cells of a grid, only the one nearest to failing decides about the image.
    const excess = (it: number) =>
      Math.max((value.min ?? -Infinity) - it, it - (value.max ?? Infinity))
    const number = numbers.toSorted((a, b) => excess(b) - excess(a)).at(0)
    const at = number === undefined ? -1 : barLayout({ ...value, number }).at
    return { image, label, number, at } as const
  })
  if (marks.length === 0) return null
  /** Marks may cover each other, so further clicks go through all images at that place. */
  const open = (mark: (typeof marks)[number]) => {
    const stack = marks.filter((it) => it.label === mark.label && Math.abs(it.at - mark.at) < 0.5)
    const shown = stack.findIndex(({ image }) => image === shownImage)
    showImage((shown < 0 ? mark : stack[(shown + 1) % stack.length]).image)
  }
  return (
    <div className="image-values" aria-hidden="true" data-values={value.name}>
      {marks.map((mark, i) => (
        <span
          key={i}
          className={mark.label}
          data-empty={mark.number === undefined}
          data-shown={mark.image === shownImage}
          title={[
            text[mark.label],
            nameOf(mark.image),
            formatReading({ ...value, number: mark.number, text: text.noValue }),
          ].join(' · ')}
          style={{ left: `${mark.at}%` }}
          onPointerUp={() => open(mark)}
        />
      ))}
    </div>
  )
}

/** Until the first edit, the filmstrip judges only a few images, to spare the line's CPU time. */
export function MissingValues() {
  const text = useTexts(texts)
  const { strip, collection } = useEditing()
  const missing = strip.images.filter(
    (it) => !strip.verdictOf(it) && labelOf(collection.itemOf(it)) !== 'unlabelled',
  )
  if (strip.pending || !strip.resume || missing.length === 0) return null
  return (
    <button className="tool-button" onClick={strip.resume}>
      {text.showRest(missing.length)}
    </button>
  )
}
