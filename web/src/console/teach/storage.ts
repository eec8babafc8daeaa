// Unfinished teachings in IndexedDB, so that they outlast a reload and a closed tab.
import type { ImageSource } from './api.ts'
import type { Joined } from './teachingImages.ts'
import { restoreSample, type Sample } from './samples.ts'
import type { Job, Settings } from './useTeaching.ts'

/** Whose teaching it is, of which product, and of which tool's model. A new product has no tool. */
export type Owner = [user: string, product: string, toolModel: string]

export interface Unfinished {
  samples: Sample[]
  settings: Settings
  /** The last request to the node. */
  job?: Job
  joined?: Joined
}

interface Form extends Omit<Unfinished, 'samples'> {
  samples: Omit<Sample, 'source' | 'preview'>[]
}

const resultOf = <T>(request: IDBRequest<T>) =>
  new Promise<T>((resolve, reject) => {
    request.addEventListener('success', () => resolve(request.result))
    request.addEventListener('error', () => reject(request.error))
  })

let database: Promise<IDBDatabase> | undefined

function openDatabase() {
  const request = indexedDB.open('assay.teaching')
  request.addEventListener('upgradeneeded', () => {
    request.result.createObjectStore('forms')
    request.result.createObjectStore('images')
  })
  return resultOf(request)
}

/** Runs one transaction, and waits for its commit. Images are kept apart, so that each is written only once. */
async function transact<T>(
  work: (forms: IDBObjectStore, images: IDBObjectStore) => Promise<T>,
): Promise<T> {
  database ??= openDatabase()
  const transaction = (await database).transaction(['forms', 'images'], 'readwrite')
  const committed = new Promise((resolve, reject) => {
    transaction.addEventListener('complete', resolve)
    transaction.addEventListener('abort', () => reject(transaction.error))
  })
  const done = work(transaction.objectStore('forms'), transaction.objectStore('images'))
  return (await Promise.all([done, committed]))[0]
}

/** An array sorts after every string and number, so this range has all keys with the prefix. */
const below = (prefix: string[]) => IDBKeyRange.bound(prefix, [...prefix, []])

export const save = (owner: Owner, { samples, ...rest }: Unfinished) =>
  transact(async (forms, images) => {
    const keys = (await resultOf(images.getAllKeys(below(owner)))) as unknown[][]
    const stored = new Set(keys.map((key) => key.at(-1)))
    const form: Form = { ...rest, samples: [] }
    for (const { source, preview: _, ...sample } of samples) {
      if (!stored.has(sample.id)) images.put(source, [...owner, sample.id])
      form.samples.push(sample)
    }
    forms.put(form, owner)
  })

export const forget = (owner: Owner) =>
  transact(async (forms, images) => {
    forms.delete(owner)
    images.delete(below(owner))
  })

/** The items that an unfinished teaching has added to its product's collection. */
export async function ownItems(owner: Owner): Promise<string[]> {
  const form = await transact((forms) => resultOf<Form | undefined>(forms.get(owner)))
  return form?.joined?.own ?? []
}

/** Returns what was saved, if anything. `lost` names the images that can no longer be read. */
export async function restore(owner: Owner) {
  const form = await transact((forms) => resultOf<Form | undefined>(forms.get(owner)))
  if (!form) return undefined
  const samples: Sample[] = []
  const lost: string[] = []
  for (const sample of form.samples) {
    try {
      const source = await transact((_, images) =>
        resultOf<ImageSource>(images.get([...owner, sample.id])),
      )
      samples.push(await restoreSample({ ...sample, source }))
    } catch {
      lost.push(sample.name)
    }
  }
  return { ...form, samples, lost }
}

/** The names of the new products that a user has begun to teach. */
export async function unfinishedProducts(user: string): Promise<string[]> {
  const owners = (await transact((forms) => resultOf(forms.getAllKeys(below([user]))))) as Owner[]
  return owners.filter((owner) => !owner[2]).map(([, product]) => product)
}
