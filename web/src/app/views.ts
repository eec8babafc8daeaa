// What the views beside the review lists share. Each view has a folder of its own.
import type { Identity } from '../wire.gen.ts'
import type { Route } from './route.ts'

export interface ViewProps {
  route: Route
  identity: Identity
  /** The name under which changes are recorded. */
  operator: string
}

/** The views of the engineer's console. Their code is loaded when one of them is opened. */
export const consoleViews = ['products', 'stations', 'system'] as const
export type ConsoleView = (typeof consoleViews)[number]
