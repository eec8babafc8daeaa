// Calls and URLs by route template. The types come from the API description, so tsc checks both.
import type { paths } from '../wire.gen.ts'
import { defaultTimeout, fetchJSON, longTimeout, send, type UploadListener } from './http.ts'

type Operations = {
  [
    R in `${'GET' | 'POST' | 'PUT'} ${keyof paths}`
  ]: R extends `${infer M} ${infer P extends keyof paths}`
    ? NonNullable<paths[P][Lowercase<M> & keyof paths[P]]>
    : never
}
type Route = {
  [R in keyof Operations]: [Operations[R]] extends [never] ? never : R
}[keyof Operations]
type GetTemplate<R = Route> = R extends `GET ${infer P}` ? P : never

/** The type at a chain of keys, or never. */
type At<T, Keys> = Keys extends [infer Key, ...infer Rest]
  ? T extends unknown
    ? At<NonNullable<T[Key & keyof T]>, Rest>
    : never
  : T

/** In a query, the node also takes an enum value without its prefix, in any case. */
type Unprefixed<V> = V extends `${string}_${infer Rest}`
  ? Rest | Lowercase<Rest> | Unprefixed<Rest>
  : never
type Value<V> = V extends (infer E)[] ? Value<E>[] : V | Unprefixed<V & Uppercase<V & string>>
type Values<Q> = { [Name in keyof Q]: Value<Q[Name]> | null }

/** The description requires the fields of a message that responses have too. A request may omit them. */
type Nested<T> = T extends (infer E)[] ? Nested<E>[] : { [K in keyof T]?: Nested<T[K]> | null }
type Message<T> = { [K in keyof T]: Nested<T[K]> }

declare const carries: unique symbol
/** A URL whose JSON answer is T. It is a string, so hooks can depend on it. */
export type ApiURL<T> = string & { readonly [carries]: T }
/** A form whose part "request" is T as JSON. */
export type Form<T> = FormData & { readonly [carries]?: T }
type FormOf<Parts> = Parts extends unknown ? Form<Message<At<Parts, ['request']>>> : never

export type Query<R> = Values<At<Operations, [R, 'parameters', 'query']>>
type Body<R> =
  | Message<At<Operations, [R, 'requestBody', 'content', 'application/json']>>
  | FormOf<At<Operations, [R, 'requestBody', 'content', 'multipart/form-data']>>
type Answer<R> = At<Operations, [R, 'responses', 200, 'content', 'application/json']>

type Needed<Name extends string, T> = [T] extends [never]
  ? { [N in Name]?: never }
  : { [N in Name]: T }
type KeysOf<T> = T extends unknown ? keyof T : never
/** Refuses unknown keys in a variable or a spread too. On its own, tsc does so only in a literal. */
type Known<Given extends PropertyKey, T> = { [K in Given]?: K extends KeysOf<T> ? unknown : never }

type URLOptions<R, Q extends PropertyKey> = Needed<
  'path',
  At<Operations, [R, 'parameters', 'path']>
> & {
  /** Sent in this order. Null and undefined are left out, and an array repeats its name. */
  query?: Query<R> & Known<Q, Query<R>>
  /** Parameters that a user chose, for the node to check. They precede the query. */
  filter?: URLSearchParams
}
type CallOptions<R, Q extends PropertyKey, B extends PropertyKey> = URLOptions<R, Q> &
  Needed<'body', Body<R>> & { body?: Known<B, Body<R>> } & Init
/** The timeout is in milliseconds. */
type Init = Pick<RequestInit, 'signal' | 'keepalive' | 'headers'> & {
  timeout?: number
  onUpload?: UploadListener
}

/** The options may be left out if the route needs none. */
type Args<R, Options> = [At<Operations, [R, 'parameters', 'path']> | Body<R>] extends [never]
  ? [options?: Options]
  : [options: Options]

interface Unchecked extends Init {
  path?: Record<string, string | number>
  query?: object
  filter?: URLSearchParams
  body?: object
}

function toURL(template: string, { path, query = {}, filter }: Unchecked = {}): string {
  const url = template.replace(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(path![name]))
  const params = new URLSearchParams(filter)
  for (const [name, values] of Object.entries(query)) {
    for (const value of [values ?? []].flat()) params.append(name, `${value}`)
  }
  const search = params.toString()
  return search ? `${url}?${search}` : url
}

function toRequest(route: string, options: Unchecked = {}) {
  const [method, template] = route.split(' ')
  const { signal, keepalive, headers, timeout, onUpload } = options
  const body = options.body instanceof FormData ? options.body : JSON.stringify(options.body)
  return {
    url: toURL(template, options),
    init: { method, body, signal, keepalive, headers, onUpload },
    timeout,
  }
}

/** The URL of a GET route, for images, downloads, streams and hooks. */
export const apiURL = <P extends GetTemplate, Q extends PropertyKey = never>(
  template: P,
  ...[options]: Args<`GET ${P}`, URLOptions<`GET ${P}`, Q>>
) => toURL(template, options as Unchecked) as ApiURL<Answer<`GET ${P}`>>

const callWithin =
  (usualTimeout: number) =>
  <R extends Route, Q extends PropertyKey = never, B extends PropertyKey = never>(
    route: R,
    ...[options]: Args<R, CallOptions<R, Q, B>>
  ) => {
    const { url, init, timeout = usualTimeout } = toRequest(route, options as Unchecked)
    return fetchJSON<Answer<R>>(url, init, timeout)
  }

export const call = callWithin(defaultTimeout)

/** For calls that load models, train or wait for replays. They yield to the line on a busy node. */
export const longCall = callWithin(longTimeout)

/** For a caller that reads the status itself: no status throws, or asks for a login. */
export function rawCall<R extends Route, B extends PropertyKey = never>(
  route: R,
  ...[options]: Args<R, CallOptions<R, never, B>>
): Promise<Omit<Response, 'json'> & { json(): Promise<Answer<R>> }> {
  const { url, init, timeout } = toRequest(route, options as Unchecked)
  return send(url, init, timeout)
}

/** A query without its empty parameters. */
export const nonEmpty = <const T extends object>(query: T) =>
  Object.fromEntries(Object.entries(query).filter(([, value]) => value)) as T

/** The URL of a later page of a list. The URL must have a query. */
export const pageURL = <T>(url: ApiURL<T>, token?: string) =>
  (token ? `${url}&page_token=${encodeURIComponent(token)}` : url) as ApiURL<T>
