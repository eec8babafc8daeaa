import { useState } from 'react'
import { pageURL, type ApiURL } from '../../api/routes.ts'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

/** One page of a list that begins with the latest. The URL has a query; with another URL it begins anew. */
export function usePages<T extends { nextPageToken: string }>(url: ApiURL<T>) {
  const text = useTexts(texts)
  const [visited, setVisited] = useState({ url, tokens: [] as string[] })
  const tokens = visited.url === url ? visited.tokens : []
  const token = tokens.at(-1)
  const page = useResource(pageURL(url, token))
  const next = page.value?.nextPageToken
  const pager = (token || next) && (
    <div className="button-row end">
      <button
        className="button-secondary"
        disabled={!token}
        onClick={() => setVisited({ url, tokens: tokens.slice(0, -1) })}
      >
        {text.newer}
      </button>
      <button
        className="button-secondary"
        disabled={!next}
        onClick={() => setVisited({ url, tokens: [...tokens, next ?? ''] })}
      >
        {text.older}
      </button>
    </div>
  )
  return { page, pager }
}
