import { Printer } from 'lucide-react'
import { useState } from 'react'
import { previewURL } from '../../api/images.ts'
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { formatTime } from '../../i18n/index.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { Study } from '../../wire.gen.ts'
import { linkTo, titleOf, type StationName } from '../stations/api.ts'
import { Card, ErrorText, Loaded, Page } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { Conditions, Progress, Report, subjectTitle } from './StudyReport.tsx'
import './style.css'
import { useLatestFrames } from './useLatestFrames.ts'

/** Each sample and each withdrawal adds one. */
const changesOf = (study: Study) => study.taken + 2 * study.withdrawn.length

/** Guides through a study's samples, and then is its report. */
export function StudyPage({ id, station }: { id: string; station: StationName }) {
  const { t, isEngineer } = useApp()
  const text = useTexts(texts).study
  const polled = useResource(apiURL('/v1/studies/{id}', { path: { id } }), 15_000)
  const [changed, setChanged] = useState<Study>()
  const study =
    changed && polled.value && changesOf(changed) > changesOf(polled.value) ? changed : polled.value
  const actions = (
    <>
      <a className="button-secondary" href={linkTo(station)}>
        {text.backTo(titleOf(station))}
      </a>
      {study?.report && (
        <button className="button-primary" onClick={() => print()}>
          <Printer size={17} aria-hidden /> {t.statistics.print}
        </button>
      )}
    </>
  )
  const title = study
    ? `${text.kinds[study.plan!.kind]}: ${subjectTitle(study.plan!, t) || text.wholeImage}`
    : text.title
  return (
    <Page
      className="printable study-page"
      summary={study && <Progress study={study} />}
      {...{ title, actions }}
    >
      <Loaded from={{ ...polled, value: study }}>
        {(study) => (
          <>
            {!study.report && isEngineer && (
              <NextSample study={study} onChanged={setChanged} onFailed={polled.reload} />
            )}
            {study.report ? <Report study={study} /> : <Conditions study={study} />}
          </>
        )}
      </Loaded>
    </Page>
  )
}

/** It shows no value, so that nobody picks the good ones. */
function NextSample(props: { study: Study; onChanged(study: Study): void; onFailed(): void }) {
  const { study } = props
  const { operator: by, language } = useApp()
  const { study: text, latestImage } = useTexts(texts)
  const latest = useLatestFrames(study)
  const { busy, error, run } = useRequest()
  const { id, samples, taken, plan } = study
  const { part, appraiser } = samples[taken]
  const frame = latest.frames.find(
    ({ key, frame }) =>
      `${key.line}/${key.station}/${key.camera}` === study.optics!.camera &&
      frame?.view === study.view,
  )
  const isNew =
    frame && ![study, ...samples, ...study.withdrawn].some(({ result }) => result === frame.id)
  const send = (request: Promise<Study>) => {
    request.catch(props.onFailed)
    run(() => request.then(props.onChanged))
  }
  const record = () =>
    send(
      call('POST /v1/studies/{id}/samples', {
        path: { id },
        body: { result: frame!.id, taken, by },
      }),
    )
  const withdraw = () =>
    send(
      call('POST /v1/studies/{id}/withdraw', {
        path: { id },
        body: { result: samples[taken - 1].result, by },
      }),
    )
  return (
    <Card title={text.sample(taken + 1, samples.length)}>
      <p className="instruction" role="status">
        {plan!.parts === 1 ? text.placeAgain : text.place(plan!.appraisers[appraiser - 1], part)}
      </p>
      <div className="gauging-image">
        {isNew ? <img src={previewURL(frame.id, 900)} alt={latestImage} /> : <p>{text.waiting}</p>}
      </div>
      <div className="button-row">
        <button className="button-primary" disabled={busy || !isNew} onClick={record}>
          {text.record}
        </button>
        <span className="grow muted">{isNew && formatTime(frame.received!, language)}</span>
        <button className="button-secondary" disabled={busy || taken === 0} onClick={withdraw}>
          {text.withdraw}
        </button>
      </div>
      <ErrorText error={error || latest.error} />
    </Card>
  )
}
