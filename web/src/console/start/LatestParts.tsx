import { useState } from 'react'
import { previewURL } from '../../api/images.ts'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { href } from '../../app/route.ts'
import { causeIn, causeOf } from '../../details/explanation.ts'
import { CauseText } from '../../details/Reasons.tsx'
import { failingFirst, isMainValue, isOutside } from '../../details/values.ts'
import { classLabelOf, formatTime, placeLabel, regionLabel } from '../../i18n/index.ts'
import { asDecided } from '../../state/decided.ts'
import { faultName } from '../../state/faults.ts'
import { parseVerdict, toReviewItem, type CalledDefect } from '../../state/item.ts'
import { kindOf } from '../../state/kind.ts'
import { stopOf } from '../../state/stop.ts'
import { VerdictBadge } from '../../ui/badges.tsx'
import { QueuedImage } from '../../ui/QueuedImage.tsx'
import { markStopped, PartBadge, StopLine } from '../../ui/stops.tsx'
import { ValueBar } from '../../ui/ValueBar.tsx'
import type { Recipe, Result } from '../../wire.gen.ts'
import { Card, ErrorText } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { MarkedImage } from '../versions/MarkedImage.tsx'
import { texts } from './i18n/index.ts'
import { RejectThreshold } from './RejectThreshold.tsx'

const shownParts = 12

const hasImage = ({ image }: Result) => image?.state === 'IMAGE_STATE_KEPT'

/** A setup frame never passes, so it is shown with what production would say. */
const verdictOf = ({ simulated, judgements, effective }: Result) =>
  parseVerdict((simulated ? judgements[0] : effective)?.verdict ?? '')

const Badge = ({ result }: { result: Result }) =>
  result.simulated ? <VerdictBadge verdict={verdictOf(result)} /> : <PartBadge result={result} />

/** A setup frame shows no part of the production. */
const stopIn = (result: Result) => (result.simulated ? undefined : stopOf(result))

interface Props {
  recipe: Recipe
  /** Also lists setup frames. */
  withSetup: boolean
  canChange: boolean
  onChanged(): void
}

/** The latest parts of a product. The one that the user chooses is enlarged, or else the latest that did not pass. */
export function LatestParts({ recipe, withSetup, canChange, onChanged }: Props) {
  const { language } = useApp()
  const text = useTexts(texts).parts
  const { name } = recipe.ref
  const query = {
    recipe: name,
    page_size: shownParts,
    simulated: withSetup ? 'include' : undefined,
  } as const
  const list = useResource(apiURL('/v1/results', { query }), 1500)
  const results = list.value?.results ?? []
  const [chosen, setChosen] = useState<Result>()
  const notPassed = results.filter((it) => verdictOf(it) !== 'PASS' || stopIn(it))
  const candidates = notPassed.length > 0 ? notPassed : results
  const shown =
    results.find(({ id }) => id === chosen?.id) ??
    chosen ??
    candidates.find(hasImage) ??
    candidates.at(0)
  if (!shown) return <ErrorText error={list.error} />

  const nameOf = (it: Result) => it.frame?.serial || formatTime(it.received!, language)
  const [judgement] = shown.judgements
  const { defects } = asDecided(toReviewItem(shown))
  const marks = defects.map(({ box, verdict }) => ({ box, className: verdict.toLowerCase() }))
  const all = (
    <a className="button-secondary" href={href('results', { recipe: name })}>
      {text.all}
    </a>
  )
  return (
    <Card title={text.title} actions={all}>
      <ErrorText error={list.error} />
      <section className="start-result" aria-label={text.result} {...markStopped(stopIn(shown))}>
        {hasImage(shown) ? (
          <MarkedImage
            url={apiURL('/v1/results/{id}/view', { path: { id: shown.id } })}
            label={nameOf(shown)}
            size={shown.image?.width ? shown.image : undefined}
            marks={marks}
          />
        ) : (
          <p className="versions-image muted">{text.noImage}</p>
        )}
        <div>
          <p className="start-verdict">
            <Badge result={shown} /> <span>{nameOf(shown)}</span>
          </p>
          <StopLine stop={stopIn(shown)} />
          {shown.simulated && <p className="muted">{text.notCounted}</p>}
          <Causes recipe={recipe} result={shown} />
          {canChange && (
            <RejectThreshold
              {...{ recipe, judgement, onChanged }}
              onOpen={(open) => setChosen(open ? shown : undefined)}
            />
          )}
        </div>
      </section>
      <ul className="start-parts" aria-label={text.title}>
        {results.map((it) => (
          <li key={it.id}>
            <button
              aria-current={it.id === shown.id}
              title={nameOf(it)}
              onClick={() => setChosen(it.id === chosen?.id ? undefined : it)}
            >
              {hasImage(it) ? <QueuedImage src={previewURL(it.id, 160)} alt="" /> : <i />}
              <Badge result={it} />
              <span className="muted">{nameOf(it)}</span>
            </button>
          </li>
        ))}
      </ul>
    </Card>
  )
}

/** The defects and the cause in words, and the values as bars, with what failed first. */
function Causes({ recipe, result }: { recipe: Recipe; result: Result }) {
  const { t, language } = useApp()
  const { defects, regions } = asDecided(toReviewItem(result))
  const named = (it: CalledDefect) => faultName(recipe, kindOf(it), language, it.tool)
  const failing = regions.filter(({ values }) => values.some(isOutside))
  const others = regions.filter((it) => !failing.includes(it) && it.values.some(isMainValue))
  const found = defects
    .filter((it) => named(it) || !failing.some(({ name }) => name === it.region))
    .map((it) => [placeLabel(t, it), named(it) || classLabelOf(it, t)].filter(Boolean).join(': '))
  const cause = result.simulated ? causeIn(result.judgements[0]) : causeOf(result)
  return (
    <>
      {[...new Set(found)].map((it) => (
        <b key={it}>{it}</b>
      ))}
      {cause && verdictOf(result) !== 'PASS' && (
        <p>
          <CauseText cause={cause} />
        </p>
      )}
      {[...failing, ...others].map(({ name, values }) => (
        <div key={name}>
          {regions.length > 1 && <b>{regionLabel(t, name)}</b>}
          {failingFirst(values.filter(isMainValue)).map((value) => (
            <ValueBar key={value.name} value={value} />
          ))}
        </div>
      ))}
    </>
  )
}
