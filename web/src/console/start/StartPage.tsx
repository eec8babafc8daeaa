import { Check } from 'lucide-react'
import { Activity, useEffect, useState } from 'react'
import { apiURL } from '../../api/routes.ts'
import type { ViewProps } from '../../app/views.ts'
import { canChangeRecipes, displayName } from '../../auth/api.ts'
import { nameOf } from '../stations/api.ts'
import { NewProduct } from '../teach/NewProduct.tsx'
import { Loaded, Note, Page } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { ImagesStep } from './ImagesStep.tsx'
import { LiveStep } from './LiveStep.tsx'
import { progressOf, steps, type Progress, type Step, type StepProps } from './progress.ts'
import './style.css'
import { TryStep } from './TryStep.tsx'

/** Milliseconds. */
const pollInterval = 1500

/** The guide from an empty node to a station in production. */
export default function StartPage(props: ViewProps) {
  const text = useTexts(texts)
  return (
    <Page title={text.title} summary={text.summary} className="start">
      {canChangeRecipes(props.identity) ? (
        <Guide {...props} />
      ) : (
        <Note tone="neutral">{text.forEngineers}</Note>
      )}
    </Page>
  )
}

function Guide({ route: { params }, identity, operator }: ViewProps) {
  const stations = useResource(apiURL('/v1/stations'), pollInterval)
  const recipes = useResource(apiURL('/v1/recipes'), pollInterval)
  const progress =
    stations.value &&
    recipes.value &&
    progressOf(params, stations.value.stations, recipes.value.recipes)
  const reload = () => {
    stations.reload()
    recipes.reload()
  }

  // The URL holds the step, so that the guide does not move on by itself while somebody focuses a camera.
  const step = steps.find((name) => name === params.step)
  const firstLink = !step && progress?.link(progress.next)
  useEffect(() => {
    if (firstLink) location.replace(firstLink)
  }, [firstLink])

  const error = stations.error ?? recipes.error
  return (
    <Loaded from={{ value: step && progress, error, reload }}>
      {(loaded) => (
        <>
          <Steps progress={loaded} current={step!} operator={operator} />
          {step === 'images' && (
            <ImagesStep
              progress={loaded}
              stations={stations.value!.stations}
              makesKeys={identity.role === 'admin'}
              onChanged={reload}
            />
          )}
          {/* The form keeps its images while another step is open. */}
          <Activity mode={step === 'teach' ? 'visible' : 'hidden'}>
            <TeachStep progress={loaded} onChanged={reload} />
          </Activity>
          {step === 'try' && <TryStep progress={loaded} onChanged={reload} />}
          {step === 'live' && <LiveStep progress={loaded} onChanged={reload} />}
        </>
      )}
    </Loaded>
  )
}

function Steps(props: { progress: Progress; current: Step; operator: string }) {
  const { progress, current, operator } = props
  const text = useTexts(texts)
  const mark = (done: boolean, number: number) => (
    <span className={`start-mark ${done ? 'done' : ''}`}>
      {done ? <Check size={15} strokeWidth={3} role="img" aria-label={text.done} /> : number}
    </span>
  )
  return (
    <nav aria-label={text.title}>
      <ol className="start-steps">
        <li>
          <span>
            {mark(operator !== '', 1)}
            <b>{operator ? text.loggedIn(displayName(operator)) : text.account}</b>
          </span>
        </li>
        {steps.map((step, i) => (
          <li key={step}>
            <a href={progress.link(step)} aria-current={step === current && 'step'}>
              {mark(progress.done[step], i + 2)}
              <b>{text.steps[step]}</b>
            </a>
          </li>
        ))}
      </ol>
    </nav>
  )
}

function TeachStep({ progress, onChanged }: StepProps) {
  const text = useTexts(texts)
  const [created, setCreated] = useState(0)
  const { station, recipe, isSample } = progress
  const place = station && nameOf(station)
  return (
    <>
      {recipe && (
        <Note tone="good">
          <div className="button-row">
            <span className="grow">{text.taught(recipe.ref.name)}</span>
            <a className="button-primary" href={progress.link('try')}>
              {text.next}
            </a>
          </div>
        </Note>
      )}
      {!(isSample && recipe) && (
        <NewProduct
          key={JSON.stringify([place, isSample, created])}
          station={place}
          rendered={isSample}
          onCreated={(product) => {
            setCreated(created + 1)
            onChanged()
            location.hash = progress.link('try', { product })
          }}
        />
      )}
    </>
  )
}
