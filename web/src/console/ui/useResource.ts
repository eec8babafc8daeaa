import { useState } from 'react'
import { fetchJSON } from '../../api/http.ts'
import type { ApiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { ownerOf } from '../../auth/api.ts'
import { usePolled } from '../../ui/hooks.ts'

export interface Resource<T> {
  /** Absent until it has arrived. Never the answer for another URL or user. */
  value?: T
  /** Why the last request failed. The value is then the one before. */
  error?: string
  reload(): void
}

/** Gets a URL now and after each interval (milliseconds). Without a URL it gets nothing. */
export function useResource<T>(url: ApiURL<T> | '' | undefined, interval = 5000): Resource<T> {
  const key = `${ownerOf(useApp().operator)} ${url}`
  const [reloads, setReloads] = useState(0)
  const load = async () => ({ key, answer: url ? await fetchJSON<T>(url) : undefined })
  const { value, error } = usePolled(load, interval, `${reloads} ${key}`)
  return {
    value: value?.key === key ? value.answer : undefined,
    error,
    reload: () => setReloads((n) => n + 1),
  }
}
