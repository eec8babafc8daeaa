// Where a part lies in its image. Pure functions. Mirrors inspection.Pose.
import type { Result } from '../wire.gen.ts'
import type { Point } from './geometry.ts'

/** A point of the template is turned about the origin, clockwise in degrees, and then moved by x and y. */
export interface Pose extends Point {
  angle: number
}

export const identity: Pose = { x: 0, y: 0, angle: 0 }

/** The pose that the locator found, if any. */
export const locatedPose = (result: Result): Pose | undefined =>
  result.judgements.find((j) => j.imageStats?.pose)?.imageStats?.pose ?? undefined

/** The pose of a part that was located, or whose shift was measured. */
export function poseOf(result: Result): Pose | undefined {
  const facts = result.judgements.find((j) => j.imageStats?.aligned)?.imageStats
  return locatedPose(result) ?? (facts ? { x: facts.shiftX, y: facts.shiftY, angle: 0 } : undefined)
}

/** Whether the recipe looked for the part and did not find it. Its template and regions then have no place. */
export const isLost = (result: Result) =>
  !poseOf(result) && result.judgements.some((j) => j.reason === 'ALIGNMENT')

function turn({ x, y }: Point, degrees: number): Point {
  const sin = Math.sin((degrees * Math.PI) / 180)
  const cos = Math.cos((degrees * Math.PI) / 180)
  return { x: cos * x - sin * y, y: sin * x + cos * y }
}

export function toFrame(pose: Pose, point: Point): Point {
  const { x, y } = turn(point, pose.angle)
  return { x: x + pose.x, y: y + pose.y }
}

export const toTemplate = (pose: Pose, { x, y }: Point): Point =>
  turn({ x: x - pose.x, y: y - pose.y }, -pose.angle)
