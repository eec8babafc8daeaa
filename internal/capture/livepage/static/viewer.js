// The image with its focus region, and the figures that were measured on that same image.
import { byID, fetchJSON, cameraPath, createElement, setText, sleep } from './dom.js'
import { text } from './text.js'

const trendLength = 80
const tapSlack = 8 // CSS pixels that a tap may move
const clippedWarning = 0.01 // share of clipped pixels
const minRegionSide = 8 // image pixels

/** The axis and the direction of each arrow key. */
const arrowKeys = { ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [1, -1], ArrowDown: [1, 1] }

let camera = {}
let frame = null
let frameReceivedAt = 0 // when the agent got the image, by performance.now()
let region = null // [x, y, width, height] in image pixels; null: the middle
let zoomCentre = null // [x, y] of the 1:1 view; null: the whole image
let drag = null
let focusTrend = []
let focusPeak = 0
let frameError = ''
let polling = new AbortController()

/** Follows a camera. Another session may have other settings, so it starts with a new peak. */
export function showCamera(next, online) {
  const previous = camera
  camera = next
  if (next.name !== previous.name) {
    region = null
    zoomCentre = null
  }
  if (next.name !== previous.name || next.session !== previous.session) {
    frame = null
    drag = null
    frameError = ''
    resetPeak()
  }
  const streaming = online && camera.state === 'streaming'
  document.body.classList.toggle('stale', !streaming)
  setText('empty', frameError || (streaming ? text.waiting : text.noImage))
  const age = Math.floor((performance.now() - frameReceivedAt) / 1000)
  const live = streaming && age < 2
  setText('age', live ? text.live : formatAge(age))
  byID('age').classList.toggle('old', !live)
  byID('age').hidden = !frame
}

const formatAge = (seconds) =>
  seconds < 120 ? text.seconds(seconds) : text.minutes(Math.floor(seconds / 60))

export const imageSize = () => frame && `${frame.width} × ${frame.height} px`

function resetPeak() {
  focusTrend = []
  focusPeak = 0
  render()
  restartPolling()
}

function restartPolling() {
  polling.abort()
  polling = new AbortController()
  if (camera.name) pollFrames(polling.signal)
}

async function pollFrames(signal) {
  const query = new URLSearchParams()
  if (region) query.set('region', region)
  if (zoomCentre) {
    const [w, h] = [byID('stage').clientWidth, byID('stage').clientHeight].map((side) =>
      Math.floor(side / pixelPerfectScale()),
    )
    query.set('zoom', [zoomCentre[0] - (w >> 1), zoomCentre[1] - (h >> 1), w, h])
  }
  while (!signal.aborted && !document.hidden) {
    try {
      const next = await fetchJSON(`${cameraPath(camera.name)}/frame?${query}`, { signal })
      if (!next) continue
      query.set('after', next.id)
      await Promise.all([showFrame(next, signal), sleep(60)])
    } catch {
      await sleep(1000) // the status says what is wrong
    }
  }
}

async function showFrame(next, signal) {
  const image =
    !next.error && createElement('img', { src: `data:${next.type};base64,${next.data}` })
  if (image) await image.decode()
  if (signal.aborted) return
  frameError = next.error
  frame = image ? next : null
  if (frame) {
    Object.assign(byID('image'), { width: image.width, height: image.height })
      .getContext('2d')
      .drawImage(image, 0, 0)
    frameReceivedAt = performance.now() - frame.age * 1000
    focusTrend = [...focusTrend, frame.focus].slice(-trendLength)
    focusPeak = Math.max(focusPeak, frame.focus)
  }
  render()
}

/** CSS pixels for each image pixel, such that it covers a whole number of screen pixels. */
const pixelPerfectScale = () => Math.max(1, Math.floor(devicePixelRatio)) / devicePixelRatio

function setBounds(id, box, unit) {
  for (const [i, side] of ['left', 'top', 'width', 'height'].entries()) {
    byID(id).style[side] = box[i] + unit
  }
}

function render() {
  byID('sheet').hidden = !frame
  byID('empty').hidden = !!frame
  renderFocus()
  renderExposure()
  if (!frame) return
  const zoomed = frame.type === 'image/png'
  byID('stage').classList.toggle('zoomed', zoomed)
  byID('zoom').ariaPressed = zoomed
  const { clientWidth, clientHeight } = byID('stage')
  const [x, y, w, h] = frame.shown
  const scale = zoomed ? pixelPerfectScale() : Math.min(clientWidth / w, clientHeight / h)
  setBounds(
    'sheet',
    [(clientWidth - w * scale) >> 1, (clientHeight - h * scale) >> 1, w * scale, h * scale],
    'px',
  )
  const box = drag?.box ?? frame.region
  setBounds(
    'region',
    [box[0] - x, box[1] - y, box[2], box[3]].map((n) => n * scale),
    'px',
  )
}

function renderFocus() {
  const formatFocus = (n) => (focusTrend.length ? n.toFixed(n < 100 ? 1 : 0) : '–')
  const percent = (n) => (focusPeak ? (100 * n) / focusPeak : 0)
  setText('focus', formatFocus(focusTrend.at(-1)))
  setText('peak', formatFocus(focusPeak))
  setText('share', focusPeak ? text.share(Math.round(percent(focusTrend.at(-1)))) : '')
  byID('level').style.width = `${percent(focusTrend.at(-1))}%`
  const step = (trendLength - 1) / Math.max(focusTrend.length - 1, 1)
  byID('trend').setAttribute(
    'd',
    focusTrend.map((n, i) => `${i ? 'L' : 'M'}${i * step} ${100 - percent(n)}`).join(''),
  )
}

function renderExposure() {
  for (const end of ['black', 'white']) {
    setText(end, frame ? `${(100 * frame[end]).toFixed(2)} %` : '–', frame?.[end] > clippedWarning)
  }
  setText('mean', frame?.mean.toFixed(0) ?? '–')
  const counts = frame?.histogram ?? []
  const maxCount = Math.max(...counts)
  // The square root keeps a small highlight visible beside a large background.
  const steps = counts.map((n) => `V${100 - 100 * Math.sqrt(n / maxCount)}h1`)
  byID('histogram').setAttribute('d', `M0 100${steps.join('')}V100`)
}

function pixelAt(event) {
  const { left, top, width, height } = byID('sheet').getBoundingClientRect()
  const along = (share, i) =>
    Math.round(frame.shown[i] + Math.min(Math.max(share, 0), 1) * frame.shown[i + 2])
  return [(event.clientX - left) / width, (event.clientY - top) / height].map(along)
}

function setRegion(box) {
  region = box
  frame.region = box
  resetPeak() // figures of different regions do not compare
}

function toggleZoom(at) {
  if (!frame) return
  const [x, y, w, h] = frame.region
  zoomCentre = zoomCentre ? null : (at ?? [x + (w >> 1), y + (h >> 1)])
  restartPolling()
}

byID('sheet').onpointerdown = (event) => {
  if (event.button !== 0 || !event.isPrimary) return
  byID('sheet').setPointerCapture(event.pointerId)
  drag = { start: event, from: pixelAt(event) }
}
byID('sheet').onpointermove = (event) => {
  if (!drag || !frame || !event.isPrimary) return
  if (
    Math.hypot(event.clientX - drag.start.clientX, event.clientY - drag.start.clientY) < tapSlack
  ) {
    return
  }
  const to = pixelAt(event)
  drag.box = [
    ...to.map((n, i) => Math.min(n, drag.from[i])),
    ...to.map((n, i) => Math.max(minRegionSide, Math.abs(n - drag.from[i]))),
  ]
  render()
}
byID('sheet').onpointerup = () => {
  if (drag?.box && frame) setRegion(drag.box)
  else if (drag) toggleZoom(drag.from)
  drag = null
}
byID('sheet').onpointercancel = () => {
  drag = null
}
byID('stage').onkeydown = (event) => {
  const direction = arrowKeys[event.key]
  if (!direction || !frame) return
  event.preventDefault()
  const [axis, sign] = direction
  const box = [...frame.region]
  const side = [frame.width, frame.height][axis]
  // With Shift the key resizes the region, and without it moves the region.
  const [changed, fixed, min] = event.shiftKey
    ? [axis + 2, axis, minRegionSide]
    : [axis, axis + 2, 0]
  box[changed] = Math.max(
    min,
    Math.min(box[changed] + sign * Math.ceil(side / 20), side - box[fixed]),
  )
  setRegion(box)
}
byID('zoom').onclick = () => toggleZoom()
byID('reset').onclick = resetPeak
document.addEventListener('visibilitychange', restartPolling)
new ResizeObserver(() => (zoomCentre ? restartPolling() : render())).observe(byID('stage'))
