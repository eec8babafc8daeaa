// Labels that a person has given, but not confirmed yet. They outlast their dialog and a reload, and the page asks
// before it is closed with any of them.
import type { StripImage } from '../products/try/api.ts'

export interface Unconfirmed<T> {
  get(image: StripImage): T | undefined
  /** Without a value, this forgets the image's. */
  set(image: StripImage, value?: T): void
}

function storageKeyOf(kind: string, { stored }: StripImage) {
  return stored && `assay.unconfirmed ${JSON.stringify([kind, stored.testSet, stored.item])}`
}

function restore<T>(key?: string): T | undefined {
  try {
    return (key && JSON.parse(sessionStorage.getItem(key) ?? 'null')) || undefined
  } catch {
    return undefined
  }
}

function persist(key?: string, value?: unknown): void {
  try {
    if (key && value) sessionStorage.setItem(key, JSON.stringify(value))
    else if (key) sessionStorage.removeItem(key)
  } catch {
    // without the storage, the question before leaving is the only guard
  }
}

/** The values of each kind. An image that has none any more stays listed, so that nothing is restored for it. */
const byKind = new Map<string, Map<StripImage, unknown>>()

/** An image may have joined its collection since it got a value, so the values are stored once more. */
function beforeLeaving(event: Event): void {
  for (const [kind, values] of byKind) {
    for (const [image, value] of [...values].filter(([, it]) => it)) {
      persist(storageKeyOf(kind, image), value)
      event.preventDefault()
    }
  }
}

/** Returns the store for one kind of label. Its values must survive a conversion to JSON. */
export function unconfirmed<T>(kind: string): Unconfirmed<T> {
  const values = new Map<StripImage, T | undefined>()
  byKind.set(kind, values)
  globalThis.addEventListener?.('beforeunload', beforeLeaving)
  return {
    get(image) {
      if (!values.has(image)) values.set(image, restore(storageKeyOf(kind, image)))
      return values.get(image)
    },
    set(image, value) {
      values.set(image, value)
      persist(storageKeyOf(kind, image), value)
    },
  }
}

/** Forgets all kinds of label for the images that a predicate selects. */
export function forgetUnconfirmed(isForgotten: (image: StripImage) => boolean): void {
  for (const [kind, values] of byKind) {
    for (const image of [...values.keys()].filter(isForgotten)) {
      values.set(image, undefined)
      persist(storageKeyOf(kind, image))
    }
  }
}
