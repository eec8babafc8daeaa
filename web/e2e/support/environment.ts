// The environment variables of the browser tests.
import { resolve } from 'node:path'

const root = resolve(import.meta.dirname, '../../..')

/** Reads a path from a variable. A relative one starts at the repository's root. */
function pathFrom(variable: string): string | undefined {
  const value = process.env[variable]
  return value ? resolve(root, value) : undefined
}

/** The folder with the programs under test. */
export const binDir = pathFrom('E2E_PROGRAMS') ?? resolve(root, 'bin')

/** The limit of one wait, in milliseconds. It allows for teaching, which has the lowest priority. */
export const waitTimeout = Number(process.env.E2E_TIMEOUT_MS ?? 240_000)

/** The longest random delay of the page's requests, in milliseconds. It exposes races. */
export const maxJitter = Number(process.env.E2E_JITTER_MS ?? 0)

/** Whether the long scenarios run too. scripts/web.sh sets it when it is given a name. */
export const fullSize = Boolean(process.env.E2E_FULL)

/** Where to save screenshots. Without it, none are taken. */
export const screenshotDir = pathFrom('E2E_SCREENSHOTS')

/** A data set in MVTec AD's layout, which plant.spec.ts uses instead of rendered covers. */
export const photoDir = pathFrom('E2E_PHOTOS')

/** The folder of the real images, which are not in the repository. It may not exist. */
export const dataDir = pathFrom('INSPECTION_DATA') ?? resolve(root, '../shared/data')

/** The text model that scripts/text-model.sh has installed. */
export const textModel = resolve(root, '.tools/text-model/inference.onnx')

/** The output of `make fine MODELS=DIR`. With it, teach-photos.spec.ts teaches grade fine, and the tests that need it run. */
export const fineModelsDir = pathFrom('E2E_FINE_MODELS')
