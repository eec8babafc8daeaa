import type { Calibration } from '../../wire.gen.ts'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

/** The radius of the ring around an outlier, as a share of the image's longer side. */
const ringShare = 0.025

/** Lies over the image of a target, and shows the calibrated area and the outliers. */
export function FitOverlay({ fit }: { fit: Calibration }) {
  const radius = ringShare * Math.max(fit.width, fit.height)
  return (
    <svg viewBox={`0 0 ${fit.width} ${fit.height}`} aria-hidden="true">
      <polygon points={fit.area.map(({ x, y }) => `${x},${y}`).join(' ')} />
      {fit.outliers.map(({ x, y }) => (
        <circle key={`${x},${y}`} className="outlier" cx={x} cy={y} r={radius} />
      ))}
    </svg>
  )
}

/** Says how well a target fits, or why it is refused. */
export function FitSummary({ fit }: { fit: Calibration }) {
  const text = useTexts(texts).calibration
  if (fit.refusal) return <ErrorText error={text.innerOutliers(fit.outliers.length)} />
  const found = fit.chessboard ? text.corners(fit.dots) : text.dots(fit.dots)
  return (
    <>
      <Note tone="good">{text.fits(found, fit.errorPx.toFixed(2), fit.worstPx.toFixed(2))}</Note>
      {fit.outliers.length > 0 && <p>{text.rimOutliers(fit.outliers.length)}</p>}
      <p>{text.fieldOfView(fit.widthMm.toFixed(1), fit.heightMm.toFixed(1))}</p>
    </>
  )
}
