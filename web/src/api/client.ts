// The node's API as the page uses it: that of everybody else.
import type { Word } from '../state/item.ts'
import { watch } from './stream.ts'
import type {
  Box,
  BulkOutcome,
  BulkTarget,
  ClaimAnswer,
  GoodImage,
  ListMembers,
  ListResults,
  Part,
  Recipe,
  Repair,
  Result,
} from '../wire.ts'

/** The node understood and will not do it, now or later. Every other error may pass. */
export class Refused extends Error {
  constructor(
    message: string,
    readonly status: number,
  ) {
    super(message)
  }
}

/** The status with which the node refuses a decision on a state that has changed since. */
export const staleStatus = 412

export interface WaitingBoard {
  line: string
  station: string
  serial: string
  reason: string
  detail: string
}
export interface StoppedStation {
  line: string
  station: string
  cause: string
  reason: string
}
export interface Ready {
  ready: boolean
  reasons: string[]
  warnings: string[]
  waiting?: WaitingBoard[]
  stoppedStations?: StoppedStation[]
}

/** The node does not know who asks. */
export class Stranger extends Error {}

/** An event of the window: the node does not know who asks. */
export const loginWanted = 'assay:login'

/** An event of the window: somebody else may have logged in, in another tab. */
export const userInDoubt = 'assay:user'

/** The user's identity. Without a name, they are at the node's own machine and state their name themselves. */
export interface Me {
  name: string
  role: string
  lines: string[]
}

/** The node enforces both; the page only leaves out what would be refused. */
export const isEngineer = (me?: Me | null) =>
  ['engineer', 'admin', 'local'].includes(me?.role ?? '')
export const mayDecide = (me?: Me | null) => me?.role === 'reviewer' || isEngineer(me)

export type BulkKind = 'judged_good' | 'judged_bad' | 'inconclusive'

const path = encodeURIComponent

/** A node that takes longer than this counts as away. Milliseconds. */
const patience = 30_000
/** Keys wait for the answer to a claim. */
const claimPatience = 10_000

export async function ask<T>(url: string, init?: RequestInit, timeout = patience): Promise<T> {
  const late = AbortSignal.timeout(timeout)
  const r = await fetch(url, {
    ...init,
    signal: init?.signal ? AbortSignal.any([late, init.signal]) : late,
  })
  if (r.ok) return (await r.json()) as T
  const told = (await r.json().catch(() => ({}))) as { message?: string }
  const message = told.message ?? `HTTP ${r.status}`
  if (r.status === 401) {
    dispatchEvent(new Event(loginWanted)) // what was asked for is asked again, and nothing is lost
    throw new Stranger(message)
  }
  if (r.status === 403 && init?.method === 'POST') dispatchEvent(new Event(userInDoubt))
  if (r.status >= 400 && r.status < 500 && r.status !== 408 && r.status !== 429)
    throw new Refused(message, r.status)
  throw new Error(message)
}

export const node = {
  list(query: URLSearchParams, size: number, cursor: string): Promise<ListResults> {
    return ask(
      `/v1/results?${new URLSearchParams([...query, ['page_size', `${size}`], ['cursor', cursor]])}`,
    )
  },
  watch,
  claim(id: string, operator: string, client: string): Promise<ClaimAnswer> {
    return ask(
      `/v1/results/${path(id)}/claim?${new URLSearchParams({ operator, client })}`,
      { method: 'PUT' },
      claimPatience,
    )
  },
  /** It is sent even if the tab is closing. */
  async release(id: string, operator: string, client: string): Promise<void> {
    await ask(
      `/v1/results/${path(id)}/claim?${new URLSearchParams({ operator, client })}`,
      { method: 'DELETE', keepalive: true },
      claimPatience,
    )
  },
  decideBulk(
    id: string,
    decision: { operator: string; kind: BulkKind; comment: string; results: BulkTarget[] },
  ): Promise<BulkOutcome> {
    return ask(
      `/v1/bulk-decisions/${id}`,
      { method: 'POST', body: JSON.stringify(decision) },
      4 * patience,
    )
  },
  withdrawBulk(id: string, operator: string): Promise<BulkOutcome> {
    return ask(
      `/v1/bulk-decisions/${id}?operator=${path(operator)}`,
      { method: 'DELETE' },
      4 * patience,
    )
  },
  async result(id: string): Promise<Result> {
    return (await ask<{ result: Result }>(`/v1/results/${path(id)}`)).result
  },
  /** Newest first. */
  async withSerial(serial: string): Promise<Result[]> {
    return (await ask<ListResults>(`/v1/results?serial=${path(serial)}&page_size=50`)).results
  },
  async say(id: string, operator: string, words: Word[], revision?: string): Promise<Result> {
    const body = JSON.stringify({ operator, words: words.map((w) => ({ ...w, revision })) })
    return (
      await ask<{ result: Result }>(`/v1/results/${path(id)}/dispositions`, {
        method: 'POST',
        body,
        headers: { 'Content-Type': 'application/json' },
      })
    ).result
  },
  async recipe(name: string, revision: number): Promise<Recipe> {
    return (await ask<{ recipe: Recipe }>(`/v1/recipes/${path(name)}/revisions/${revision}`)).recipe
  },
  /** The node that is asked comes first. */
  members(): Promise<ListMembers> {
    return ask('/v1/members')
  },
  /** Also a node that is not ready answers. */
  async ready(): Promise<Ready> {
    return (await (
      await fetch('/readyz', { signal: AbortSignal.timeout(patience) })
    ).json()) as Ready
  },
}
export type Node = typeof node

/** Who uses this browser. */
export const user = {
  me(): Promise<Me> {
    return ask('/v1/me')
  },
  /** Returns nothing where name or password is wrong. */
  async login(name: string, password: string): Promise<Me | undefined> {
    const r = await fetch('/v1/login', {
      method: 'POST',
      body: JSON.stringify({ name, password }),
      signal: AbortSignal.timeout(patience),
    })
    if (r.status === 401) return
    if (!r.ok) throw new Error(`HTTP ${r.status}`)
    return (await r.json()) as Me
  },
  async logout(): Promise<void> {
    const r = await fetch('/v1/logout', { method: 'POST', signal: AbortSignal.timeout(patience) })
    if (!r.ok) throw new Error(`HTTP ${r.status}`)
  },
}

const list = async (filter: Record<string, string | undefined | null>, signal: AbortSignal) => {
  const asked = Object.entries(filter).flatMap(([name, value]) => (value ? [[name, value]] : []))
  return (await ask<ListResults>(`/v1/results?${new URLSearchParams(asked)}`, { signal })).results
}

/** The results of the same camera before this one, newest first: enough to find some of the same product. */
export const before = (r: Result, signal: AbortSignal) =>
  list(
    {
      line: r.key?.line,
      station: r.key?.station,
      camera: r.key?.camera,
      recipe: r.frame?.recipe,
      to: r.received,
      page_size: '30',
    },
    signal,
  )

/** What else the node has of this serial: earlier runs and other views, newest first. */
export const ofSerial = async (r: Result, signal: AbortSignal) =>
  r.frame?.serial
    ? (await list({ serial: r.frame.serial, page_size: '7' }, signal))
        .filter((o) => o.id !== r.id)
        .slice(0, 6)
    : []

const partKey = (r: Result) => ({
  serial: r.frame?.serial ?? '',
  line: r.key?.line ?? '',
  station: r.key?.station ?? '',
})

/** The last runs of a result's serial at its station, newest first. The result must have a serial. */
export async function runsOf(r: Result, signal: AbortSignal): Promise<Part[]> {
  const query = new URLSearchParams({ ...partKey(r), page_size: '50' })
  return (await ask<{ parts: Part[] }>(`/v1/parts?${query}`, { signal })).parts
}

/** Records a repair of a result's part at its station. It may be repeated under the same id. */
export async function recordRepair(r: Result, repair: Omit<Repair, 'at'>): Promise<void> {
  await ask('/v1/repairs', { method: 'POST', body: JSON.stringify({ ...partKey(r), ...repair }) })
}

/** A part of the board's picture, or all of it, as every browser can show it, at most so many pixels wide. */
export const viewURL = (id: string, width: number, box?: Box) =>
  `/v1/results/${path(id)}/view?width=${width}${box ? `&box=${[box.x1, box.y1, box.x2, box.y2].map(Math.round)}` : ''}`
export const heatmapURL = (id: string) => `/v1/results/${path(id)}/heatmap`

/** Where a picture comes from: the file itself, or tiles of it. */
export interface Source {
  url: string
  tiles?: string
  size: { width: number; height: number }
  /** All of it, small. */ map: string
  /** Its own size is another. */ stretched?: boolean
}

/** Pixels from which a picture comes in tiles: a browser would need too long for all of it. */
const large = 4096 * 4096

function source(url: string, at: string, r: Result, readable: boolean): Source {
  const size = { width: r.image?.width ?? 0, height: r.image?.height ?? 0 }
  const map = `${at}/view?width=300`
  if (size.width * size.height > large) return { url: at, tiles: `${at}/tiles`, size, map }
  return { url: readable ? url : `${at}/view`, size, map }
}

/** The board's picture: as the camera sent it where a browser can show that. */
export function pictureOf(r: Result): Source {
  const at = `/v1/results/${path(r.id)}`
  return source(
    `${at}/image`,
    at,
    r,
    r.image?.format === 'IMAGE_FORMAT_JPEG' || r.image?.format === 'IMAGE_FORMAT_PNG',
  )
}

export const goodImageOf = (id: string, signal: AbortSignal) =>
  ask<GoodImage>(`/v1/results/${path(id)}/good`, { signal })

/** The most typical image of the model that judged a result. The model keeps it at the size of its input. */
export function typicalOf(r: Result): Source {
  const url = `/v1/results/${path(r.id)}/typical/view`
  return { url, map: url, size: pictureOf(r).size, stretched: true }
}

/** The template that a result was compared with, given the keys of its recipe's templates. It has the result's size. */
export function templateOf(r: Result, keys: string[]): Source | undefined {
  const recipe = r.judgements.find((j) => j.recipe?.name)?.recipe
  const key = r.frame?.reference || r.frame?.view || keys[0]
  if (!recipe || !key || !keys.includes(key)) return
  const at = `/v1/recipes/${path(recipe.name)}/revisions/${recipe.revision}/references/${path(key)}`
  return source(at, at, r, true)
}
