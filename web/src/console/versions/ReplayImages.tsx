// The images of a replay, each with its verdicts before and after.
import { useState } from 'react'
import { shortName } from '../../api/enums.ts'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { causeIn } from '../../details/explanation.ts'
import { CauseText } from '../../details/Reasons.tsx'
import { formatValues } from '../../details/values.ts'
import { builtInLabel, pickLabel } from '../../i18n/index.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { faultName } from '../../state/faults.ts'
import { hasScore, parseVerdict } from '../../state/item.ts'
import { kindOf } from '../../state/kind.ts'
import { rulesOf } from '../../state/rules.ts'
import { VerdictBadge } from '../../ui/badges.tsx'
import { EngineerDetails } from '../../ui/EngineerDetails.tsx'
import { QueuedImage } from '../../ui/QueuedImage.tsx'
import { squareAround } from '../../viewer/geometry.ts'
import type {
  Box,
  Defect,
  Judgement,
  Recipe,
  Replay,
  ReplayImage,
  ReplayReport,
} from '../../wire.gen.ts'
import { Loaded, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { baseName, viewURL } from './api.ts'
import { texts } from './i18n/index.ts'
import { MarkedImage } from './MarkedImage.tsx'
import { Button, Choices, usePage } from './parts.tsx'

const nameOf = (image: ReplayImage) =>
  [image.serial || image.name, image.view].filter(Boolean).join(' · ')

const Verdict = ({ of }: { of: Judgement | null }) =>
  of ? <VerdictBadge verdict={parseVerdict(of.verdict)} /> : <span>–</span>

/** Each pair of classes once, such as "banana → orange". */
function ClassChanges({ of }: { of: ReplayImage }) {
  const { t } = useApp()
  const label = (name: string) => (name === 'unsure' ? builtInLabel(name, t) : name)
  const pairs = of.classChanges.map(({ before, after }) => `${label(before)} → ${label(after)}`)
  return [...new Set(pairs)].map((pair) => (
    <Status key={pair} tone="warning">
      {pair}
    </Status>
  ))
}

const roundOutwards = ({ x1, y1, x2, y2 }: Box): Box => ({
  x1: Math.floor(x1),
  y1: Math.floor(y1),
  x2: Math.ceil(x2),
  y2: Math.ceil(y2),
})

interface Props {
  replay: Replay
  recipe?: Recipe
}

function BeforeAndAfter({ image, replay, recipe }: Props & { image: ReplayImage }) {
  const { t, language } = useApp()
  const labelOf = (it: Defect) =>
    faultName(recipe, kindOf(it), language, it.tool) ||
    pickLabel(rulesOf(recipe, it.tool)[it.class]?.labels, language, builtInLabel(kindOf(it), t))
  const all = useTexts(texts)
  const text = all.report
  const [crop, setCrop] = useState<Box>()
  const size = [image.draft, image.baseline].find((it) => it?.imageStats?.width)?.imageStats
  const side = (title: string, judgement: Judgement | null) => {
    const called = judgement?.defects.filter((it) => it.called) ?? []
    const cause = judgement && causeIn(judgement)
    const measured = judgement?.regions.filter((it) => it.values.length > 0) ?? []
    const classOf = (verdict: string) => parseVerdict(verdict).toLowerCase()
    return (
      <figure aria-label={title}>
        <figcaption>
          <span>{title}</span>
          <Verdict of={judgement} />
        </figcaption>
        <MarkedImage
          url={viewURL(image.imagePath)}
          label={nameOf(image)}
          size={size ?? undefined}
          crop={crop}
          marks={[
            ...image.classChanges.map((it) => ({ box: it.box!, className: 'drawn' })),
            ...called.map((it) => ({ box: it.box, className: classOf(it.verdict) })),
          ]}
        />
        <div className="button-row">
          {called.map((it) => (
            <Button
              key={it.id}
              disabled={!size}
              onClick={() => setCrop(roundOutwards(squareAround(it.box, size!)))}
            >
              {hasScore(it, judgement!) ? `${labelOf(it)} ${it.score.toFixed(2)}` : labelOf(it)}
            </Button>
          ))}
        </div>
        {measured.map(({ name, values }) => (
          <p key={name} className="muted">{`${name}: ${formatValues(values, t)}`}</p>
        ))}
        {cause && (
          <p>
            <CauseText cause={cause} withoutLink />
          </p>
        )}
        {!cause && called.length === 0 && <EngineerDetails messages={[judgement?.detail]} />}
      </figure>
    )
  }
  const truth = shortName(image.truth, 'TRUTH_')
  const { baseline } = replay
  return (
    <>
      <div className="heading versions-image-heading">
        <h3>{nameOf(image)}</h3>
        <Status tone="neutral">{text.truth[truth]}</Status>
        {image.lost && <Status tone="bad">{text.newEscape}</Status>}
        <ClassChanges of={image} />
        {image.learned && <Status tone="neutral">{text.wasLearned}</Status>}
        <span className="grow" />
        {crop && <Button onClick={() => setCrop(undefined)}>{text.wholeImage}</Button>}
      </div>
      {image.problem && (
        <p>
          <NodeText>{image.problem}</NodeText>
        </p>
      )}
      <div className="versions-pair">
        {baseline && side(text.before(text.baseline), image.baseline)}
        {side(text.after(replay.draftId ? text.draft : text.again), image.draft)}
      </div>
    </>
  )
}

function Gallery({ images, ...props }: Props & { images: ReplayImage[] }) {
  const [chosen, setChosen] = useState<string>()
  const shown =
    images.find((it) => it.imagePath === chosen) ?? images.find((it) => it.lost) ?? images[0]
  if (!shown) return null
  return (
    <>
      <div className="versions-strip">
        {images.map((it) => (
          <button
            key={it.imagePath}
            className="versions-tile"
            aria-current={it === shown}
            onClick={() => setChosen(it.imagePath)}
          >
            <QueuedImage lazy alt="" src={`${viewURL(it.imagePath)}?width=240`} />
            <span className="name">{it.serial || baseName(it.name)}</span>
            <span className="verdicts">
              {it.baseline && <Verdict of={it.baseline} />}
              {it.baseline && <span>→</span>}
              <Verdict of={it.draft} />
            </span>
            <ClassChanges of={it} />
          </button>
        ))}
      </div>
      <BeforeAndAfter key={shown.imagePath} image={shown} {...props} />
    </>
  )
}

const states = ['changed', 'same', 'missing', 'unjudged'] as const

export function ReplayImages({ replay, recipe, report }: Props & { report: ReplayReport }) {
  const all = useTexts(texts)
  const text = all.report
  const [chosen, setChosen] = useState<(typeof states)[number]>()
  const { changed, missing, unjudged } = report
  const counts = { changed, missing, unjudged, same: report.images - changed - missing - unjudged }
  const offered = states.filter((it) => counts[it] > 0)
  const state = chosen ?? offered[0]
  const page = usePage(
    apiURL('/v1/replays/{id}/images', { path: { id: replay.id }, query: { state, page_size: 24 } }),
    replay.endedAt ? 60_000 : 10_000,
  )
  // A live replay keeps the images of changed results only.
  const hasImages = state === 'changed' || (state === 'same' && !replay.live)
  return (
    <>
      {offered.length > 1 ? (
        <Choices
          label={text.images}
          options={offered.map((it) => [it, text.states[it](counts[it])])}
          value={state}
          onChange={setChosen}
        />
      ) : (
        <h3>{text.states[state](counts[state])}</h3>
      )}
      <Loaded from={page}>
        {({ images }) =>
          hasImages ? (
            <Gallery images={images} replay={replay} recipe={recipe} />
          ) : (
            <Table
              label={text.states[state](counts[state])}
              rows={images}
              keyOf={(it) => it.imagePath + it.name}
              empty=""
              columns={[
                { title: text.image, cell: nameOf },
                state === 'same'
                  ? { title: text.verdict, cell: (it) => <Verdict of={it.draft} /> }
                  : { title: all.reason, cell: (it) => <NodeText>{it.problem}</NodeText> },
              ]}
            />
          )
        }
      </Loaded>
      {page.pager}
    </>
  )
}
