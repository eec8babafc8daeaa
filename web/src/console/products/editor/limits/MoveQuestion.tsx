// Asks whether a check may measure another edge, because the labels cannot say which edge it is meant for (ADR 0175).
import type { Edge, EdgeMove } from '../../../../wire.gen.ts'
import { areaAround } from '../../../collection/images.ts'
import { useTexts } from '../../../ui/useTexts.ts'
import { pictureOf, type StripImage } from '../../try/api.ts'
import { FileThumbnail } from '../../try/Filmstrip.tsx'
import { texts } from './i18n/index.ts'

/** Device pixels. */
const pictureWidth = 1600

interface Props {
  check: string
  move: EdgeMove
  image: StripImage
  isAccepted: boolean
  onAnswer(accepts: boolean): void
}

function boxOf({ from, to, radius }: Edge) {
  if (!radius) return { x1: from!.x, y1: from!.y, x2: to!.x, y2: to!.y }
  return { x1: from!.x - radius, y1: from!.y - radius, x2: from!.x + radius, y2: from!.y + radius }
}

function Edges({ edges, className }: { edges: Edge[]; className: string }) {
  return edges.map((edge, i) =>
    edge.radius ? (
      <circle key={i} className={className} cx={edge.from!.x} cy={edge.from!.y} r={edge.radius} />
    ) : (
      <line key={i} className={className} {...boxOf(edge)} />
    ),
  )
}

export function MoveQuestion({ check, move, image, isAccepted, onAnswer }: Props) {
  const text = useTexts(texts).move
  const picture = pictureOf(image, pictureWidth)
  const { x1, y1, x2, y2 } = areaAround([...move.before, ...move.after].map(boxOf), move)
  return (
    <div className="edge-move" role="group" aria-label={text.question(check)}>
      <figure>
        <div
          style={{
            left: `${(-100 * x1) / (x2 - x1)}%`,
            top: `${(-100 * y1) / (y2 - y1)}%`,
            width: `${(100 * move.width) / (x2 - x1)}%`,
            height: `${(100 * move.height) / (y2 - y1)}%`,
          }}
        >
          {picture instanceof File ? (
            <FileThumbnail file={picture} width={pictureWidth} />
          ) : (
            <img src={picture} alt="" />
          )}
        </div>
        <svg viewBox={`${x1} ${y1} ${x2 - x1} ${y2 - y1}`} role="img" aria-label={text.picture}>
          <Edges edges={move.before} className="before" />
          <Edges edges={move.after} className="after" />
        </svg>
      </figure>
      <div>
        <b>{text.question(check)}</b>
        <p>{text.why}</p>
        <label className="check">
          <input type="radio" name={check} checked={isAccepted} onChange={() => onAnswer(true)} />
          <i className="after" /> {text.accept}
        </label>
        <label className="check">
          <input type="radio" name={check} checked={false} onChange={() => onAnswer(false)} />
          <i className="before" /> {text.decline}
        </label>
      </div>
    </div>
  )
}
