// Gives a camera the settings of the recipe that is being edited, and fetches images taken with them.
import { useEffect, useState } from 'react'
import { messageOf } from '../../../api/errors.ts'
import { hasFullImage } from '../../../api/images.ts'
import { call } from '../../../api/routes.ts'
import type { Camera } from '../../cameras/index.ts'
import { keysAt, listAt, textAt, type Recipe } from './recipe.ts'
import type { Path } from './yamlEdit.ts'

/** The trial is a lease, so that it also ends when the browser is closed. */
const leaseTTL = '10s'
/** These times are in milliseconds. */
const renewalInterval = 3000
const typingPause = 300
const imagePoll = 300
const imagePolls = 15

/** Returns the key of camera_settings that applies to a camera's view, or that a first edit creates. */
export function entryFor(recipe: Recipe, cameraView = ''): string {
  const views = listAt(recipe, ['views']).map(String)
  const entries = keysAt(recipe, ['camera_settings'])
  const view = cameraView || (views.length === 1 ? views[0] : '')
  const isListed = views.includes(view) || views.includes(`${view}-1`)
  return entries.includes(view) || (isListed && !entries.includes('*')) ? view : '*'
}

/** Writes an entry of camera_settings in the format of inspection.CameraSettings. */
export function settingsText(recipe: Recipe, entry: Path): string {
  const words = ['user_set', 'exposure_us', 'gain'].flatMap((key) => {
    const value = textAt(recipe, [...entry, key])
    return value
      ? `${key}=${key === 'user_set' ? value : Math.round(1e6 * Number(value)) / 1e6}`
      : []
  })
  return words.join(' ')
}

/** Keeps a camera at the given settings until the component unmounts. It returns the last error. */
export function useCameraTrial(path: Camera['path'], cameraSettings: string): string {
  const [error, setError] = useState('')
  const send = (trial: { cameraSettings: string; duration: string }) =>
    call('POST /v1/agents/{id}/cameras/{name}/settings', { path, body: { trial } })
  useEffect(() => {
    const renew = () =>
      void send({ cameraSettings, duration: leaseTTL }).then(
        () => setError(''),
        (failure: Error) => setError(messageOf(failure)),
      )
    const first = setTimeout(renew, typingPause)
    const later = setInterval(renew, renewalInterval)
    return () => {
      clearTimeout(first)
      clearInterval(later)
    }
  }, [path.id, path.name, cameraSettings])
  // If this last call fails, the lease ends the trial.
  const end = () => void send({ cameraSettings: '', duration: '0s' }).catch(() => {})
  useEffect(() => end, [path.id, path.name])
  return error
}

/**
 * Returns the camera's next setup frame with the given settings. If no frame comes, as with a
 * hardware trigger on a stopped line, it returns the latest such frame, if there is one.
 */
export async function takeImage(camera: Camera, settings: string) {
  const { line, station, name, path } = camera
  const latest = async () => {
    const { frames } = await call('GET /v1/stations/frames', { query: { line, station } })
    return frames.find(
      (it) => it.key?.camera === name && it.frame?.cameraSettings === settings && hasFullImage(it),
    )
  }
  const before = await latest()
  if (camera.triggers) await call('POST /v1/agents/{id}/cameras/{name}/trigger', { path, body: {} })
  for (let i = 0; i < imagePolls; i++) {
    await new Promise((resume) => setTimeout(resume, imagePoll))
    const frame = await latest()
    if (frame?.id !== before?.id) return frame
  }
  return before
}
