// The cameras of a station, as their agents report them.
import './style.css'

export { AddCamera } from './AddCamera.tsx'
export { useCameras, type Camera } from './api.ts'
export { CameraPanel } from './CameraPanel.tsx'
export { LiveView } from './LiveView.tsx'
export { SerialSource } from './SerialSource.tsx'
export { hasRange, Slider } from './Settings.tsx'
