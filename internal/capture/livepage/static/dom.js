export const byID = (id) => document.getElementById(id)
export const createElement = (tag, properties) =>
  Object.assign(document.createElement(tag), properties)
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms))
export const cameraPath = (name) => `api/cameras/${encodeURIComponent(name)}`

/** Sets an element's text. Unchanged text is left alone, so that it stays selected and is not announced again. */
export function setText(id, value, warn = false) {
  if (byID(id).textContent !== `${value}`) byID(id).textContent = value
  byID(id).classList.toggle('warn', warn)
}

/** Returns the agent's JSON, or null if it sends none. Throws its error text. */
export async function fetchJSON(path, options) {
  const response = await fetch(path, options)
  if (!response.ok) throw new Error((await response.text()).trim())
  return response.status === 204 ? null : response.json()
}
