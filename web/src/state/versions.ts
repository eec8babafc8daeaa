// Finds the version of a product from what a result records: a revision of the recipe, and versions of models.
import type { ModelRef, Release } from '../wire.gen.ts'

type Model = Pick<ModelRef, 'name' | 'version'>

/** The models of several tools come joined by "+". Mirrors inspection.ModelRef.Members. */
export function membersOf(ref?: Model | null): Model[] {
  if (!ref?.name) return []
  const versions = ref.version.split('+')
  return ref.name.split('+').map((name, i) => ({ name, version: versions[i] }))
}

/**
 * The number of the version that had this revision and these models. The latest release comes first.
 * After a model's rollback two versions are alike, and the time of the inspection tells them apart.
 */
export function versionOf(
  releases: Release[],
  revision: number,
  model?: Model | null,
  at?: string | null,
) {
  const used = membersOf(model)
  const differs = ({ name, version }: Model) =>
    used.some((it) => it.name === name && it.version !== version)
  const alike = releases.filter((it) => it.revision === revision && !it.models.some(differs))
  const active = alike.find(({ time }) => at && time && Date.parse(time) <= Date.parse(at))
  return (active ?? alike.at(-1))?.number
}
