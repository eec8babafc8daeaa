import { useState } from 'react'
import { previewURL } from '../../api/images.ts'
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { href, path } from '../../app/route.ts'
import { formatTime } from '../../i18n/index.ts'
import { parseVerdict } from '../../state/item.ts'
import { VerdictBadge } from '../../ui/badges.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type { Recipe, Station } from '../../wire.gen.ts'
import { inSetup, linkTo, nameOf, setJob, titleOf } from '../stations/api.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, ErrorText, Note } from '../ui/layout.tsx'
import { Unproven } from '../ui/Unproven.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { rejectThreshold, type StepProps } from './progress.ts'

/** Puts the product on the station, and ends its setup mode. */
export function LiveStep({ progress, onChanged }: StepProps) {
  const text = useTexts(texts)
  const { station, recipe, isSample } = progress
  const detour = (sentence: string, label: string, link: string) => (
    <Card title={text.steps.live}>
      <p>{sentence}</p>
      <a className="button-primary start-action" href={link}>
        {label}
      </a>
    </Card>
  )
  if (isSample) return detour(text.sampleDone, text.ownProduct, href('start', { step: 'images' }))
  if (!recipe) return <Note tone="neutral">{text.teachFirst}</Note>
  if (!station) return detour(text.needsStation, text.camera, progress.link('images'))
  if (progress.done.live) return <Live station={station} recipe={recipe} />
  if (!inSetup(station)) return detour(text.changeover, text.openStation, linkTo(station))
  return <GoLive station={station} recipe={recipe} onChanged={onChanged} />
}

function GoLive(props: { station: Station; recipe: Recipe; onChanged(): void }) {
  const { operator: by } = useApp()
  const text = useTexts(texts)
  const request = useRequest()
  const { line, station, job, cameras, cause, reason } = props.station
  const recipe = props.recipe.ref.name
  const threshold = rejectThreshold(props.recipe)
  const [asking, setAsking] = useState(false)

  const goLive = async () => {
    if (job?.recipe !== recipe) {
      const order = { recipe, lot: job?.lot, workOrder: job?.workOrder, by }
      await setJob(props.station, order)
    }
    const change = {
      mode: 'STATION_MODE_PRODUCTION',
      reason: text.liveReason,
      by,
    } as const
    await call('POST /v1/stations/mode', { body: { line, station, ...change } })
    props.onChanged()
  }
  const askOrGoLive = () =>
    request.run(async () => {
      const { recipes } = await call('GET /v1/unproven-recipes', {})
      if (recipes.some(({ name, taught }) => taught && name === recipe)) setAsking(true)
      else await goLive()
    })
  const facts = [
    [text.station, titleOf(props.station)],
    [text.cameras, cameras.map(({ name }) => name).join(', ') || '–'],
    [text.recipe, recipe],
    [text.threshold, threshold?.toFixed(2) ?? text.none],
  ]
  return (
    <Card title={text.steps.live}>
      <dl>
        {facts.map(([term, value]) => (
          <div key={term}>
            <dt>{term}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <p>{text.liveHint}</p>
      {threshold === undefined && <Note tone="warning">{text.nothingRejected}</Note>}
      {cause === 'CAMERA' && (
        <Note tone="warning">
          <span lang="en">{reason}</span>
        </Note>
      )}
      <ErrorText error={request.error} />
      <button className="button-primary start-action" disabled={request.busy} onClick={askOrGoLive}>
        {text.steps.live}
      </button>
      {asking && (
        <FormDialog
          title={text.steps.live}
          submit={text.steps.live}
          onSubmit={goLive}
          onClose={() => setAsking(false)}
        >
          <Unproven recipes={[recipe]} asks />
        </FormDialog>
      )}
    </Card>
  )
}

function Live({ station, recipe }: { station: Station; recipe: Recipe }) {
  const { language } = useApp()
  const text = useTexts(texts)
  const query = { ...nameOf(station), page_size: 6 }
  const results = useResource(apiURL('/v1/results', { query }), 1000).value?.results
  const links = [
    [text.openReview, '#queue'],
    [text.openLine, '#line'],
    [text.openStation, linkTo(station)],
    [text.openProduct, path`#products/${recipe.ref.name}`],
  ]
  return (
    <>
      <Note tone="good">
        <b role="status">{text.isLive(titleOf(station), recipe.ref.name)}</b>
      </Note>
      <Card title={text.latest}>
        {results?.length === 0 && <p className="muted">{text.noPart}</p>}
        <ul className="start-parts">
          {results?.map(({ id, image, effective, received }) => (
            <li key={id}>
              {image?.state === 'IMAGE_STATE_KEPT' ? (
                <img src={previewURL(id, 320)} alt="" />
              ) : (
                <i />
              )}
              <VerdictBadge verdict={parseVerdict(effective?.verdict ?? '')} />
              <span className="muted">{formatTime(received!, language)}</span>
            </li>
          ))}
        </ul>
      </Card>
      <Card title={text.whatNext}>
        <p>{text.whatNextHint}</p>
        <div className="button-row">
          {links.map(([label, link]) => (
            <a key={link} className="button-secondary" href={link}>
              {label}
            </a>
          ))}
        </div>
      </Card>
    </>
  )
}
