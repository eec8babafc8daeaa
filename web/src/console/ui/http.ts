import { fetchJSON } from '../../api/http.ts'

/** Sends a JSON body, and returns the JSON answer. */
export const send = <T>(method: 'POST' | 'PUT', url: string, body?: object) =>
  fetchJSON<T>(url, { method, body: body && JSON.stringify(body) })

/** A template tag that escapes each value as one segment of a path. */
export const path = (parts: TemplateStringsArray, ...values: (string | number)[]) =>
  String.raw({ raw: parts }, ...values.map(encodeURIComponent))
