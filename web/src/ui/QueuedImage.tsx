// Over HTTP/1.1 a browser opens only six connections to a node, and a busy node can take seconds for a thumbnail.
// Thumbnails therefore wait in a queue, which leaves connections for a search and for the image under review.
import { useEffect, useRef, useState, type ComponentProps } from 'react'
import './loading.css'

const maxLoading = 2

const waiting = new Map<HTMLImageElement, { url: string; isInView: boolean }>()
const loading = new Set<HTMLImageElement>()

function startNext(): void {
  if (loading.size >= maxLoading) return
  const inViewFirst = [...waiting].sort(([, a], [, b]) => Number(b.isInView) - Number(a.isInView))
  for (const [image, { url }] of inViewFirst.slice(0, maxLoading - loading.size)) {
    waiting.delete(image)
    loading.add(image)
    image.src = url
  }
}

/** Loads an image when it has its turn. The returned function cancels the request. */
function load(
  image: HTMLImageElement,
  url: string,
  lazy: boolean,
  onEnded: () => void,
): () => void {
  const listeners = new AbortController()
  const observer = new IntersectionObserver((changes) => {
    if (loading.has(image) || listeners.signal.aborted) return
    const isInView = changes.at(-1)!.isIntersecting
    if (isInView || !lazy) waiting.set(image, { url, isInView })
    else waiting.delete(image)
    startNext()
  })
  const leaveQueue = () => {
    observer.disconnect()
    listeners.abort()
    waiting.delete(image)
    loading.delete(image)
    // If a whole list is being removed, its other images must leave the queue first.
    queueMicrotask(startNext)
  }
  const end = () => {
    leaveQueue()
    onEnded()
  }
  image.addEventListener('load', end, { signal: listeners.signal })
  image.addEventListener('error', end, { signal: listeners.signal })
  observer.observe(image)
  return () => {
    if (loading.has(image)) image.removeAttribute('src')
    leaveQueue()
  }
}

interface Props extends Omit<ComponentProps<'img'>, 'loading'> {
  src: string
  alt: string
  /** The image is not loaded until it comes into view. */
  lazy?: boolean
}

/** A thumbnail. When `src` changes, the old image stays until the new one has arrived, unless `key` changes too. */
export function QueuedImage({ src, alt, lazy = false, ...rest }: Props) {
  const ref = useRef<HTMLImageElement>(null)
  const [hasEnded, setHasEnded] = useState(false)
  useEffect(() => load(ref.current!, src, lazy, () => setHasEnded(true)), [src, lazy])
  return <img {...rest} ref={ref} alt={alt} fetchPriority="low" data-busy={!hasEnded} />
}
