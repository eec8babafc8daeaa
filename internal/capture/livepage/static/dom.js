export const $ = (id) => document.getElementById(id)
export const element = (tag, properties) => Object.assign(document.createElement(tag), properties)
export const sleep = (ms) => new Promise((done) => setTimeout(done, ms))
export const cameraPath = (name) => `api/cameras/${encodeURIComponent(name)}`

/** Sets an element's text. Unchanged text is left alone, so that it stays selected and is not announced again. */
export function show(id, value, warn = false) {
  if ($(id).textContent !== `${value}`) $(id).textContent = value
  $(id).classList.toggle('warn', warn)
}

/** Returns the agent's JSON, or null if it sends none. Throws its error text. */
export async function call(path, options) {
  const response = await fetch(path, options)
  if (!response.ok) throw new Error((await response.text()).trim())
  return response.status === 204 ? null : response.json()
}
