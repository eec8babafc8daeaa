import type { RegionResult, SketchMark } from '../../../../../wire.gen.ts'
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { textAt, type Recipe } from '../../recipe.ts'
import { texts } from './i18n/index.ts'
import './style.css'

/** For each edge of a gauge, a chart of the grey levels along one caliper, their contrast, and the threshold. */
export function Profile({ result, gauge }: { result?: RegionResult; gauge: Recipe }) {
  const text = useTexts(texts)
  const channel = textAt(gauge, ['caliper', 'channel'])
  const marks = useEditing().response?.sketches.find(({ name }) => name === result?.name)?.marks
  const [greys, contrasts] = ['profile', 'contrast'].map(
    (role) => marks?.filter((it) => it.role === role) ?? [],
  )
  const agreement = result?.values.find(({ name }) => name === 'agreement')?.number
  return (
    <figure className="grey-profile">
      <div role="img" aria-label={text.profile}>
        {greys.map((grey, i) => (
          <Chart key={i} grey={grey} contrast={contrasts[i]} />
        ))}
      </div>
      <figcaption className="muted">
        <span data-curve="grey">{text.channels[channel] ?? text.channels.grey}</span>
        <span data-curve="contrast">{text.contrast}</span>
        <span data-curve="threshold">{text.threshold}</span>
        {agreement !== undefined && <b>{text.agree(Math.round(agreement))}</b>}
      </figcaption>
    </figure>
  )
}

function Chart({ grey, contrast }: { grey: SketchMark; contrast: SketchMark }) {
  const threshold = Number(contrast.label)
  const width = grey.points.length - 1
  const height = 1.08 * Math.max(threshold, ...grey.points.map(({ y }) => y))
  const curve = ({ points }: SketchMark) =>
    `M${points.map(({ x, y }) => `${x},${height - y}`).join(' ')}`
  return (
    <svg viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" aria-hidden="true">
      {grey.label && <path data-curve="edge" d={`M${grey.label},0V${height}`} />}
      <path data-curve="grey" d={curve(grey)} />
      <path data-curve="contrast" d={curve(contrast)} />
      <path data-curve="threshold" d={`M0,${height - threshold}H${width}`} />
    </svg>
  )
}
