import { call } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { versionOf } from '../state/versions.ts'
import type { ListReleasesResponse, ModelRef, RecipeRef } from '../wire.gen.ts'
import { usePolled } from './hooks.ts'

/** Milliseconds. */
const pollInterval = 60_000

/** The running requests. A report names its product beside each image, and all of them share one request. */
const requests = new Map<string, Promise<ListReleasesResponse>>()

async function loadReleases(name: string, key: string) {
  if (!requests.has(key)) {
    const request = call('GET /v1/recipes/{name}/releases', { path: { name } })
    requests.set(
      key,
      request.finally(() => requests.delete(key)),
    )
  }
  return { key, ...(await requests.get(key)!) }
}

interface Props {
  recipe: RecipeRef
  model?: ModelRef | null
  /** The time of the inspection. */
  at?: string | null
}

/** Names the product that judged an image, with the number that its version has in the tab Versions. */
export function ProductVersion({ recipe: { name, revision }, model, at }: Props) {
  const { t } = useApp()
  const key = [name, revision, model?.version].join()
  const { value } = usePolled(() => loadReleases(name, key), pollInterval, key)
  const version = value?.key === key && versionOf(value.releases, revision, model, at)
  // Without the product's history, the revision still tells a report's reader what judged the part.
  return <span>{version ? t.withVersion(name, version) : t.withChange(name, revision)}</span>
}
