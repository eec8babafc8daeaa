import { Camera, FolderOpen, Plus } from 'lucide-react'
import { Activity, Fragment, useState } from 'react'
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { path } from '../../app/route.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { Recipe, Station } from '../../wire.gen.ts'
import { SerialSource, useCameras } from '../cameras/index.ts'
import { KnownPart } from '../gauging/KnownPart.tsx'
import { keysAt, parseRecipe } from '../products/editor/recipe.ts'
import { inSetup, linkTo as linkToStation, recipesOf, titleOf } from '../stations/api.ts'
import { StationState } from '../stations/StationState.tsx'
import { sampleProduct } from '../teach/api.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, ErrorText, Note } from '../ui/layout.tsx'
import { Unproven } from '../ui/Unproven.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { linkTo, type TabProps, type User } from '../versions/api.ts'
import { Button } from '../versions/parts.tsx'
import { assign, folderLine, goLive, isAt, rejectsNothing, watchFolder } from './api.ts'
import { StationCameras, StationChoice } from './CameraImage.tsx'
import { texts } from './i18n/index.ts'
import { LatestParts } from './LatestParts.tsx'
import { SampleTrial } from './SampleTrial.tsx'
import './style.css'

/** Where a product is inspected, and its latest parts. The parameters "line" and "station" name a station that is to get it. */
export function RunTab({ recipe: { name, active }, user, params, reload }: TabProps) {
  const { t } = useApp()
  const text = useTexts(texts)
  const list = useResource(apiURL('/v1/stations'), 1500)
  const [adding, setAdding] = useState(false)
  const hasBelt = useHasBelt(active)
  if (!active || !list.value) {
    return list.error ? <ErrorText error={list.error} /> : <p className="muted">{t.loading}</p>
  }
  if (name === sampleProduct && user.canChange) {
    return <SampleTrial recipe={active} onChanged={reload} />
  }

  // The folder's path is shown only once its station is live, because a file that came earlier would not count.
  const isUnfinishedFolder = (it: Station) => it.line === folderLine && inSetup(it)
  const stations = list.value.stations.filter(
    (it) => (recipesOf(it).includes(name) || isAt(params, it)) && !isUnfinishedFolder(it),
  )
  const showsSources = user.canChange && (adding || stations.length === 0)
  const added = () => {
    setAdding(false)
    list.reload()
  }
  return (
    <>
      <ErrorText error={list.error} />
      {stations.map((station) => (
        <StationCard
          key={titleOf(station)}
          {...{ station, user, hasBelt }}
          recipe={active}
          onChanged={list.reload}
        />
      ))}
      {showsSources && (
        <>
          <div className="heading start-question">
            <h2>{text.run.question}</h2>
            {!hasBelt && (
              <a className="button-secondary" href={linkTo(name, 'images')}>
                {text.run.tryFiles}
              </a>
            )}
          </div>
          {hasBelt && <p className="muted">{text.run.beltNeedsCamera}</p>}
          <div className="start-sources" onChange={() => setAdding(true)}>
            {hasBelt === false && <FolderSource recipe={active} onAdded={added} />}
            <Card title={text.camera.title} actions={<Camera size={22} aria-hidden />}>
              <StationChoice
                onChosen={(station) => {
                  location.replace(linkTo(name, 'run', station))
                  added()
                }}
              />
            </Card>
          </div>
        </>
      )}
      <LatestParts
        recipe={active}
        withSetup={stations.some(inSetup)}
        canChange={user.canChange}
        onChanged={reload}
      />
      <Unproven recipes={[name]} />
      {user.canChange && !showsSources && (
        <div className="button-row">
          <button className="button-secondary" onClick={() => setAdding(true)}>
            <Plus size={16} aria-hidden />
            {hasBelt ? text.run.anotherCamera : text.run.another}
          </button>
        </div>
      )}
    </>
  )
}

/** A product with a belt takes no single images. It is undefined until the node has answered. */
function useHasBelt(recipe?: Recipe | null): boolean | undefined {
  const route = '/v1/recipes/{name}/revisions/{revision}'
  const ref = recipe?.ref
  const { value, error } = useResource(
    ref && apiURL(route, { path: { name: ref.name, revision: ref.revision } }),
  )
  if (!value) return error ? false : undefined
  return keysAt(parseRecipe(value.yaml) ?? {}, ['belt']).length > 0
}

function FolderSource({ recipe, onAdded }: { recipe: Recipe; onAdded(): void }) {
  const { operator } = useApp()
  const text = useTexts(texts).run
  const request = useRequest()
  const { agents, cameras, loaded, error } = useCameras(folderLine, recipe.ref.name)
  const able = cameras.length > 0 ? [cameras[0].agent] : agents.filter((it) => it.canAdd)
  return (
    <Card title={text.folder} actions={<FolderOpen size={22} aria-hidden />}>
      <p>{text.folderHint}</p>
      {loaded && able.length === 0 && (
        <Note tone="neutral">
          {text.needsAgent} <code>assay cameras run</code>
        </Note>
      )}
      <ErrorText error={request.error || error} />
      <div className="button-row">
        {able.map((agent) => (
          <Button
            key={agent.id}
            primary
            disabled={request.busy}
            onClick={() =>
              request.run(() => watchFolder(recipe, agent, operator, text.reason).then(onAdded))
            }
          >
            {able.length > 1 ? text.useFolderOn(agent.host) : text.useFolder}
          </Button>
        ))}
      </div>
    </Card>
  )
}

function StationCard({
  station,
  recipe,
  user,
  hasBelt,
  onChanged,
}: {
  station: Station
  recipe: Recipe
  user: User
  hasBelt?: boolean
  onChanged(): void
}) {
  const { t } = useApp()
  const text = useTexts(texts).run
  const request = useRequest()
  const [asking, setAsking] = useState(false)
  const hasCamera = station.cameras.length > 0
  const [neededCamera] = useState(!hasCamera) // the panel stays, so that the new camera can be aimed
  const { name } = recipe.ref
  const isAssigned = recipesOf(station).includes(name)
  const setsUp = inSetup(station) && user.canChange

  const start = () => goLive(station, name, user.by, text.reason).then(onChanged)
  const askOrStart = () =>
    request.run(async () => {
      const { recipes } = await call('GET /v1/unproven-recipes')
      if (recipes.some((it) => it.taught && it.name === name)) setAsking(true)
      else await start()
    })
  const actions = (
    <>
      <StationState station={station} />
      <a className="button-secondary" href={linkToStation(station)}>
        {text.openStation}
      </a>
      {!inSetup(station) && (
        <a className="button-secondary" href={path`#run/${station.line}/${station.station}`}>
          {t.run.title}
        </a>
      )}
      {setsUp && !isAssigned && (
        <Button
          disabled={request.busy}
          onClick={() => request.run(() => assign(station, name, user.by).then(onChanged))}
        >
          {text.tryHere}
        </Button>
      )}
      {setsUp && (
        <Button primary disabled={request.busy} onClick={askOrStart}>
          {text.goLive}
        </Button>
      )}
    </>
  )
  return (
    <>
      <Card title={titleOf(station)} actions={actions}>
        {setsUp && (
          <p>
            {hasBelt ? text.goLiveBeltHint : text.goLiveHint}{' '}
            {rejectsNothing(recipe) && text.nothingRejected}
          </p>
        )}
        {!inSetup(station) && !isAssigned && <Note tone="warning">{text.changeover}</Note>}
        {station.line === folderLine && <FolderPath station={station} />}
        <ErrorText error={request.error} />
        {neededCamera && station.line !== folderLine && (
          <Activity mode={setsUp ? 'visible' : 'hidden'}>
            <StationCameras {...{ station, hasCamera, user }} />
          </Activity>
        )}
      </Card>
      <KnownPart station={station} />
      {asking && (
        <FormDialog
          title={text.goLive}
          submit={text.goLive}
          onSubmit={start}
          onClose={() => setAsking(false)}
        >
          <Unproven recipes={[name]} asks />
        </FormDialog>
      )}
    </>
  )
}

function FolderPath({ station }: { station: Station }) {
  const text = useTexts(texts).run
  return useCameras(station.line, station.station)
    .cameras.filter(({ address }) => address)
    .map((camera) => (
      <Fragment key={camera.name}>
        <p>
          {text.copyInto(camera.agent.host)}{' '}
          <code className="start-folder" data-testid="folder">
            {camera.address}
          </code>
        </p>
        {camera.serialFromName && (
          <SerialSource camera={camera} setup={inSetup(station)} onlyWarning />
        )}
      </Fragment>
    ))
}
