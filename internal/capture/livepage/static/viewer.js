// The image with its focus region, and the figures that were measured on that same image.
import { $, call, cameraPath, element, show, sleep } from './dom.js'
import { text } from './text.js'

const trendLength = 80
const tapSlack = 8 // CSS pixels that a tap may move
const clippedWarning = 0.01

let camera = {}
let frame = null
let arrived = 0 // when the agent got the image, by performance.now()
let region = null // [x, y, width, height] in image pixels; null: the middle
let centre = null // [x, y] of the 1:1 view; null: the whole image
let drag = null
let trend = []
let peak = 0
let failure = ''
let request = new AbortController()

/** Follows a camera. Another session may have other settings, so it starts with a new peak. */
export function watch(next, online) {
  const previous = camera
  camera = next
  if (next.name !== previous.name) region = centre = null
  if (next.name !== previous.name || next.session !== previous.session) {
    frame = drag = null
    failure = ''
    resetPeak()
  }
  const streaming = online && camera.state === 'streaming'
  document.body.classList.toggle('stale', !streaming)
  show('empty', failure || (streaming ? text.waiting : text.noImage))
  const age = Math.floor((performance.now() - arrived) / 1000)
  const live = streaming && age < 2
  show('age', live ? text.live : formatAge(age))
  $('age').classList.toggle('old', !live)
  $('age').hidden = !frame
}

const formatAge = (seconds) =>
  seconds < 120 ? text.seconds(seconds) : text.minutes(Math.floor(seconds / 60))

export const imageSize = () => frame && `${frame.width} × ${frame.height} px`

function resetPeak() {
  trend = []
  peak = 0
  draw()
  restart()
}

function restart() {
  request.abort()
  request = new AbortController()
  if (camera.name) follow(request.signal)
}

async function follow(signal) {
  const query = new URLSearchParams()
  if (region) query.set('region', region)
  if (centre) {
    const [w, h] = [$('stage').clientWidth, $('stage').clientHeight].map((side) =>
      Math.floor(side / trueScale()),
    )
    query.set('zoom', [centre[0] - (w >> 1), centre[1] - (h >> 1), w, h])
  }
  while (!signal.aborted && !document.hidden) {
    try {
      const next = await call(`${cameraPath(camera.name)}/frame?${query}`, { signal })
      if (!next) continue
      query.set('after', next.id)
      await Promise.all([present(next, signal), sleep(60)])
    } catch {
      await sleep(1000) // the status says what is wrong
    }
  }
}

async function present(next, signal) {
  const image = !next.error && element('img', { src: `data:${next.type};base64,${next.data}` })
  if (image) await image.decode()
  if (signal.aborted) return
  failure = next.error
  frame = image ? next : null
  if (frame) {
    Object.assign($('image'), { width: image.width, height: image.height })
      .getContext('2d')
      .drawImage(image, 0, 0)
    arrived = performance.now() - frame.age * 1000
    trend = [...trend, frame.focus].slice(-trendLength)
    peak = Math.max(peak, frame.focus)
  }
  draw()
}

/** CSS pixels for each image pixel, such that it covers a whole number of screen pixels. */
const trueScale = () => Math.max(1, Math.floor(devicePixelRatio)) / devicePixelRatio

function place(id, box, unit) {
  ;['left', 'top', 'width', 'height'].forEach((side, i) => {
    $(id).style[side] = box[i] + unit
  })
}

function draw() {
  $('sheet').hidden = !frame
  $('empty').hidden = !!frame
  drawFocus()
  drawExposure()
  if (!frame) return
  const zoomed = frame.type === 'image/png'
  $('stage').classList.toggle('zoomed', zoomed)
  $('zoom').ariaPressed = zoomed
  const { clientWidth, clientHeight } = $('stage')
  const [x, y, w, h] = frame.shown
  const scale = zoomed ? trueScale() : Math.min(clientWidth / w, clientHeight / h)
  place(
    'sheet',
    [(clientWidth - w * scale) >> 1, (clientHeight - h * scale) >> 1, w * scale, h * scale],
    'px',
  )
  const box = drag?.box ?? frame.region
  place(
    'region',
    [box[0] - x, box[1] - y, box[2], box[3]].map((n) => n * scale),
    'px',
  )
}

function drawFocus() {
  const figure = (n) => (trend.length ? n.toFixed(n < 100 ? 1 : 0) : '–')
  const percent = (n) => (peak ? (100 * n) / peak : 0)
  show('focus', figure(trend.at(-1)))
  show('peak', figure(peak))
  show('share', peak ? text.share(Math.round(percent(trend.at(-1)))) : '')
  $('level').style.width = `${percent(trend.at(-1))}%`
  const step = (trendLength - 1) / Math.max(trend.length - 1, 1)
  $('trend').setAttribute(
    'd',
    trend.map((n, i) => `${i ? 'L' : 'M'}${i * step} ${100 - percent(n)}`).join(''),
  )
}

function drawExposure() {
  for (const end of ['black', 'white']) {
    show(end, frame ? `${(100 * frame[end]).toFixed(2)} %` : '–', frame?.[end] > clippedWarning)
  }
  show('mean', frame?.mean.toFixed(0) ?? '–')
  const counts = frame?.histogram ?? []
  const most = Math.max(...counts)
  // The square root keeps a small highlight visible beside a large background.
  const steps = counts.map((n) => `V${100 - 100 * Math.sqrt(n / most)}h1`)
  $('histogram').setAttribute('d', `M0 100${steps.join('')}V100`)
}

function pixelAt(event) {
  const { left, top, width, height } = $('sheet').getBoundingClientRect()
  const along = (share, i) =>
    Math.round(frame.shown[i] + Math.min(Math.max(share, 0), 1) * frame.shown[i + 2])
  return [(event.clientX - left) / width, (event.clientY - top) / height].map(along)
}

function setRegion(box) {
  region = frame.region = box
  resetPeak() // figures of different regions do not compare
}

function toggleZoom(at) {
  if (!frame) return
  const [x, y, w, h] = frame.region
  centre = centre ? null : (at ?? [x + (w >> 1), y + (h >> 1)])
  restart()
}

$('sheet').onpointerdown = (event) => {
  if (event.button !== 0 || !event.isPrimary) return
  $('sheet').setPointerCapture(event.pointerId)
  drag = { start: event, from: pixelAt(event) }
}
$('sheet').onpointermove = (event) => {
  if (!drag || !frame || !event.isPrimary) return
  if (
    Math.hypot(event.clientX - drag.start.clientX, event.clientY - drag.start.clientY) < tapSlack
  ) {
    return
  }
  const to = pixelAt(event)
  drag.box = [
    ...to.map((n, i) => Math.min(n, drag.from[i])),
    ...to.map((n, i) => Math.max(8, Math.abs(n - drag.from[i]))),
  ]
  draw()
}
$('sheet').onpointerup = () => {
  if (drag?.box && frame) setRegion(drag.box)
  else if (drag) toggleZoom(drag.from)
  drag = null
}
$('sheet').onpointercancel = () => {
  drag = null
}
$('stage').onkeydown = (event) => {
  const direction = { ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [1, -1], ArrowDown: [1, 1] }[
    event.key
  ]
  if (!direction || !frame) return
  event.preventDefault()
  const [axis, sign] = direction
  const box = [...frame.region]
  const side = [frame.width, frame.height][axis]
  const [changed, fixed, least] = event.shiftKey ? [axis + 2, axis, 8] : [axis, axis + 2, 0]
  box[changed] = Math.max(
    least,
    Math.min(box[changed] + sign * Math.ceil(side / 20), side - box[fixed]),
  )
  setRegion(box)
}
$('zoom').onclick = () => toggleZoom()
$('reset').onclick = resetPeak
document.addEventListener('visibilitychange', restart)
new ResizeObserver(() => (centre ? restart() : draw())).observe($('stage'))
