// The cameras of a station, as their agents report them.
import './style.css'

export { AddCamera } from './AddCamera.tsx'
export { useCameras } from './api.ts'
export { CameraPanel } from './CameraPanel.tsx'
