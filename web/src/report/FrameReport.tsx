// One frame of a part's report: its image with the marks, its values, and the decisions on it.
import { Download } from 'lucide-react'
import { useState } from 'react'
import { isReduced, previewURL } from '../api/images.ts'
import { apiURL } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { causeOf, explainClean } from '../details/explanation.ts'
import { CauseText, useDefectText } from '../details/Reasons.tsx'
import { formatValue, isMainValue, isOutside, valueName } from '../details/values.ts'
import { formatDateTime, formatModels, regionLabel } from '../i18n/index.ts'
import { PlainTable } from '../line/PlainTable.tsx'
import {
  activeDispositions,
  appliesToDefect,
  indexOfDefect,
  parseVerdict,
  regionResults,
  type ReviewItem,
} from '../state/item.ts'
import { DispositionBadge, VerdictBadge } from '../ui/badges.tsx'
import { ImageBadge } from '../ui/stops.tsx'
import { ProductVersion } from '../ui/ProductVersion.tsx'
import { placeLabels } from '../viewer/labels.ts'
import { texts } from './i18n/index.ts'

/** Pixels. */
const imageWidth = 1280

interface Props {
  item: ReviewItem
}

export function FrameReport({ item }: Props) {
  const { t } = useApp()
  const defectText = useDefectText()
  const { frame, key, judgements } = item.result
  const { recipe, model, at } = judgements.find((j) => j.recipe?.name) ?? {}
  const cause = causeOf(item.result)
  const facts = [
    model?.name && `${t.model} ${formatModels(model, t)}`,
    frame?.calibration && `${t.calibration} ${frame.calibration}`,
  ]
  return (
    <article>
      <MarkedImage item={item} />
      <div>
        <header>
          <h3>{frame?.view || key?.camera}</h3>
          <ImageBadge result={item.result} />
          <span className="muted">
            {recipe && (
              <>
                {t.product} <ProductVersion {...{ recipe, model, at }} />
                {facts.some(Boolean) && ' · '}
              </>
            )}
            {facts.filter(Boolean).join(' · ')}
          </span>
        </header>
        {cause && (
          <p>
            <CauseText cause={cause} withoutLink />
          </p>
        )}
        {!cause && item.defects.length === 0 && <p>{explainClean(item, t)}</p>}
        {item.defects.length > 0 && (
          <ol>
            {item.defects.map((defect, i) => (
              <li key={i}>{defectText(item, defect)}</li>
            ))}
          </ol>
        )}
        <Values item={item} />
        <Decisions item={item} />
      </div>
    </article>
  )
}

function MarkedImage({ item }: Props) {
  const { t, language } = useApp()
  const text = texts[language]
  const [failed, setFailed] = useState(false)
  const { id, image } = item.result
  if (!image?.xxh128 && !image?.width) return <p className="report-no-image">{text.neverArrived}</p>
  if (image.state !== 'IMAGE_STATE_KEPT') {
    return <p className="report-no-image">{text.imageStates[image.state]}</p>
  }
  // No program opens a camera's raw pixels, so these come as a lossless PNG.
  const file = image.format === 'IMAGE_FORMAT_RAW' ? 'png' : 'image'
  return (
    <figure>
      {failed ? (
        <p className="report-no-image">{t.imageUnreadable}</p>
      ) : (
        <div className="report-image">
          <img src={previewURL(id, imageWidth)} alt={text.image} onError={() => setFailed(true)} />
          <Marks item={item} width={image.width} height={image.height} />
        </div>
      )}
      <figcaption>
        {isReduced(item.result) && <p>{text.reduced}</p>}
        <a
          className="tool-button"
          href={apiURL(`/v1/results/{id}/${file}`, { path: { id } })}
          download
        >
          <Download size={15} />
          <span>{text.download}</span>
        </a>
      </figcaption>
    </figure>
  )
}

/** The defects carry their numbers in the list. A defect that an operator drew says so. */
function Marks({ item, width, height }: Props & { width: number; height: number }) {
  const { t } = useApp()
  const drawn = activeDispositions(item.dispositions).flatMap(({ kind, box }) =>
    kind === 'escape' && box ? { box, label: t.decisionKinds.escape } : [],
  )
  const marks = [...item.defects.map(({ box }, i) => ({ box, label: `${i + 1}` })), ...drawn]
  const fontSize = Math.max(width, height) / 24
  // The report is scaled for the screen and for paper, so the labels are sized in pixels of the image.
  const labels = marks.map(({ box: { x1, y1, x2, y2 }, label }) => ({
    kind: 'defect' as const,
    subject: { x: x1, y: y1, width: x2 - x1, height: y2 - y1 },
    width: fontSize * label.length * (/\p{Script=Han}/u.test(label) ? 1 : 0.7),
    height: fontSize,
  }))
  // Paper cannot be zoomed, so a number without a free place is printed on its own defect.
  const places = placeLabels(labels, { width, height }).map((it, i) => it ?? labels[i].subject)
  return (
    <svg viewBox={`0 0 ${width} ${height}`} fontSize={fontSize} aria-hidden="true">
      {places.map((place, i) => (
        <g key={i}>
          <rect {...labels[i].subject} />
          <text x={place.x + place.width / 2} y={place.y + place.height / 2}>
            {marks[i].label}
          </text>
        </g>
      ))}
    </svg>
  )
}

function Values({ item }: Props) {
  const { t, language } = useApp()
  const text = texts[language]
  const rows = regionResults(item.result).map(({ name, verdict, values }) => [
    regionLabel(t, name),
    values.filter(isMainValue).map((value) => (
      <p key={value.name} className={isOutside(value) ? 'report-outside' : undefined}>
        {`${valueName(value.name, t)} ${formatValue(value, t)}`}
      </p>
    )),
    <VerdictBadge key={name} verdict={parseVerdict(verdict)} />,
  ])
  return <PlainTable titles={[t.check, text.values, t.verdict]} rows={rows} />
}

/** A decision that was undone stays in the list, and is marked. */
function Decisions({ item }: Props) {
  const { t, language, classLabel } = useApp()
  const active = activeDispositions(item.dispositions)
  const rows = item.dispositions.flatMap((decision, i) => {
    if (decision.kind === 'withdrawn') return []
    const { at, operator } = item.result.dispositions[i]
    const number = appliesToDefect(decision.kind) && indexOfDefect(item, decision) + 1
    const notes = [
      number && t.defect(number),
      decision.class && classLabel(item, decision.class),
      decision.comment,
    ]
    const what = active.includes(decision) ? (
      <DispositionBadge kind={decision.kind} />
    ) : (
      t.inCheck(t.decisionKinds.withdrawn, t.decisionKinds[decision.kind])
    )
    return [[what, notes.filter(Boolean).join(' · '), operator, at && formatDateTime(at)]]
  })
  return <PlainTable titles={[t.decision, t.note, texts[language].by, t.time]} rows={rows} />
}
