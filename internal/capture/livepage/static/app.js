// The list of cameras, their verdicts, and the saving of training images. The URL's fragment names the camera.
import { $, call, cameraPath, element, show, sleep } from './dom.js'
import { language, text } from './text.js'
import { imageSize, watch } from './viewer.js'

let status = { cameras: [], saves: {} }
let online = true
let camera = {}
let refusals = {} // of the last click on each button

const link = (c) => `#${encodeURIComponent(c.name)}`
const join = (parts, between) => parts.filter(Boolean).join(between)

function draw() {
  const previous = camera
  camera = status.cameras.find((c) => link(c) === location.hash) ?? status.cameras[0] ?? {}
  if (camera.name !== previous.name) {
    $('save').elements.product.value = camera.recipe ?? ''
    refusals = {}
  }
  watch(camera, online)
  drawTabs()
  drawProblems()
  drawVerdicts()
  drawSaving()
  $('trigger').hidden = !camera.triggers
  show(
    'device',
    join([camera.kind, camera.model, camera.serial, camera.address, imageSize()], ' · '),
  )
}

function tabClass({ problem, node_problem, state }) {
  if (!online) return ''
  return problem || node_problem ? 'trouble' : state
}

function drawTabs() {
  const tabs = $('tabs')
  if (tabs.children.length !== status.cameras.length) {
    tabs.replaceChildren(...status.cameras.map(() => element('a')))
  }
  status.cameras.forEach((c, i) => {
    const tab = Object.assign(tabs.children[i], {
      href: link(c),
      title: text[c.state],
      ariaCurrent: c === camera ? 'page' : null,
      className: tabClass(c),
    })
    if (tab.textContent !== c.name) tab.textContent = c.name
  })
}

function drawProblems() {
  const last = camera.recent?.[0]
  const problems = !online
    ? text.offline
    : join(
        [
          !camera.name && text.noCamera,
          status.problem,
          camera.problem && `${text[camera.state]}: ${camera.problem}`,
          camera.node_problem,
          refusals.trigger,
          // The list has no room for the reason.
          !camera.node_problem &&
            last &&
            camera.recent.slice(0, 5).every((v) => v.verdict === 'UNDETERMINED') &&
            last.detail,
        ],
        '\n',
      )
  show('problems', problems)
  $('problems').hidden = !problems
}

function drawVerdicts() {
  const rows = (camera.recent ?? []).slice(0, 5).map((v) => {
    const row = element('li', { title: join([v.detail, `${v.latency_ms.toFixed(0)} ms`], ' · ') })
    row.append(
      element('b', { className: v.verdict, textContent: v.verdict }),
      element('span', { textContent: join([v.serial || `#${v.seq}`, v.detail], ' · ') }),
      element('time', { textContent: new Date(v.at).toLocaleTimeString('en-GB') }),
    )
    return row
  })
  if (!rows.length) rows.push(element('li', { textContent: text.noVerdict }))
  if (rows.map((row) => row.textContent).join('') !== $('verdicts').textContent) {
    $('verdicts').replaceChildren(...rows)
  }
  show(
    'recipe',
    join(
      [camera.station, camera.recipe || text.jobOrder, camera.simulated && text.simulated],
      ' · ',
    ),
  )
  show('rate', online && camera.name ? camera.frames_per_second.toFixed(1) : '–')
  show('recorded', camera.recorded ?? '–')
  show('lost', camera.lost ?? '–', camera.lost > 0)
}

function drawSaving() {
  const job = status.saves[camera.name]
  const error = refusals.save || job?.error
  show('start', job?.active ? text.stop : text.start)
  show(
    'saved',
    join([job && text.saved(job.saved, job.wanted), error || text.goodOnly], ' '),
    !!error,
  )
  $('teach').hidden = !job?.saved || job.active
  if (job) show('teach', `assayd teach --name ${job.product} "${job.dir}"`)
}

async function refresh() {
  try {
    status = await call('api/status', { signal: AbortSignal.timeout(5000) })
    online = true
  } catch {
    online = false
  }
  draw()
}

async function act(action, method, query = '') {
  refusals[action] = await call(`${cameraPath(camera.name)}/${action}?${query}`, { method }).catch(
    (error) => error.message,
  )
  await refresh()
}

document.documentElement.lang = language
for (const node of document.querySelectorAll('[data-text]')) {
  node.textContent = text[node.dataset.text]
}
$('trigger').onclick = () => act('trigger', 'POST')
$('save').onsubmit = (event) => {
  event.preventDefault()
  act(
    'save',
    status.saves[camera.name]?.active ? 'DELETE' : 'POST',
    new URLSearchParams(new FormData($('save'))),
  )
}
addEventListener('hashchange', draw)

async function poll() {
  for (;;) {
    await refresh()
    await sleep(500)
  }
}
poll()
