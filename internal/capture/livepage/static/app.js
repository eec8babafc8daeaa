// The list of cameras, their verdicts, and the saving of training images. The URL's fragment names the camera.
import { byID, fetchJSON, cameraPath, createElement, setText, sleep } from './dom.js'
import { language, text } from './text.js'
import { imageSize, showCamera } from './viewer.js'

const shownVerdicts = 5

let status = { cameras: [], saves: {} }
let online = true
let camera = {}
let commandErrors = {} // by command: the error of its last request

const cameraLink = (entry) => `#${encodeURIComponent(entry.name)}`
const joinPresent = (parts, separator) => parts.filter(Boolean).join(separator)

function render() {
  const previous = camera
  camera =
    status.cameras.find((entry) => cameraLink(entry) === location.hash) ?? status.cameras[0] ?? {}
  if (camera.name !== previous.name) {
    byID('save').elements.product.value = camera.recipe ?? ''
    commandErrors = {}
  }
  showCamera(camera, online)
  renderTabs()
  renderProblems()
  renderVerdicts()
  renderSaving()
  byID('trigger').hidden = !camera.triggers
  setText(
    'device',
    joinPresent([camera.kind, camera.model, camera.serial, camera.address, imageSize()], ' · '),
  )
}

function tabClass({ problem, node_problem, state }) {
  if (!online) return ''
  return problem || node_problem ? 'trouble' : state
}

function renderTabs() {
  const tabs = byID('tabs')
  if (tabs.children.length !== status.cameras.length) {
    tabs.replaceChildren(...status.cameras.map(() => createElement('a')))
  }
  status.cameras.forEach((entry, i) => {
    const tab = Object.assign(tabs.children[i], {
      href: cameraLink(entry),
      title: text[entry.state],
      ariaCurrent: entry === camera ? 'page' : null,
      className: tabClass(entry),
    })
    if (tab.textContent !== entry.name) tab.textContent = entry.name
  })
}

function listProblems() {
  if (!online) return [text.offline]

  // The list of verdicts has no room for the reason why no frame is judged.
  const recent = camera.recent?.slice(0, shownVerdicts) ?? []
  const noneJudged = recent.every((result) => result.verdict === 'UNDETERMINED')
  return [
    !camera.name && text.noCamera,
    status.problem,
    camera.problem && `${text[camera.state]}: ${camera.problem}`,
    camera.node_problem,
    commandErrors.trigger,
    !camera.node_problem && noneJudged && recent[0]?.detail,
  ]
}

function renderProblems() {
  const problems = joinPresent(listProblems(), '\n')
  setText('problems', problems)
  byID('problems').hidden = !problems
}

function renderVerdicts() {
  const rows = (camera.recent ?? []).slice(0, shownVerdicts).map((result) => {
    const row = createElement('li', {
      title: joinPresent([result.detail, `${result.latency_ms.toFixed(0)} ms`], ' · '),
    })
    row.append(
      createElement('b', { className: result.verdict, textContent: result.verdict }),
      createElement('span', {
        textContent: joinPresent([result.serial || `#${result.seq}`, result.detail], ' · '),
      }),
      createElement('time', { textContent: new Date(result.at).toLocaleTimeString('en-GB') }),
    )
    return row
  })
  if (!rows.length) rows.push(createElement('li', { textContent: text.noVerdict }))
  if (rows.map((row) => row.textContent).join('') !== byID('verdicts').textContent) {
    byID('verdicts').replaceChildren(...rows)
  }
  setText(
    'recipe',
    joinPresent(
      [camera.station, camera.recipe || text.jobOrder, camera.simulated && text.simulated],
      ' · ',
    ),
  )
  setText('rate', online && camera.name ? camera.frames_per_second.toFixed(1) : '–')
  setText('recorded', camera.recorded ?? '–')
  setText('lost', camera.lost ?? '–', camera.lost > 0)
}

function renderSaving() {
  const job = status.saves[camera.name]
  const error = commandErrors.save || job?.error
  setText('start', job?.active ? text.stop : text.start)
  setText(
    'saved',
    joinPresent([job && text.saved(job.saved, job.wanted), error || text.goodOnly], ' '),
    !!error,
  )
  byID('teach').hidden = !job?.saved || job.active
  if (job) setText('teach', `assayd teach --name ${job.product} "${job.dir}"`)
}

async function refresh() {
  try {
    status = await fetchJSON('api/status', { signal: AbortSignal.timeout(5000) })
    online = true
  } catch {
    online = false
  }
  render()
}

async function sendCommand(action, method, query = '') {
  const url = `${cameraPath(camera.name)}/${action}?${query}`
  commandErrors[action] = await fetchJSON(url, { method }).catch((error) => error.message)
  await refresh()
}

document.documentElement.lang = language
for (const node of document.querySelectorAll('[data-text]')) {
  node.textContent = text[node.dataset.text]
}
byID('trigger').onclick = () => sendCommand('trigger', 'POST')
byID('save').onsubmit = (event) => {
  event.preventDefault()
  const method = status.saves[camera.name]?.active ? 'DELETE' : 'POST'
  sendCommand('save', method, new URLSearchParams(new FormData(byID('save'))))
}
addEventListener('hashchange', render)

async function poll() {
  for (;;) {
    await refresh()
    await sleep(500)
  }
}
poll()
