// The views and dialogs that the top bar offers beside the review lists. Each has a folder of its own.
import type { ComponentType } from 'react'
import type { Identity } from '../wire.gen.ts'
import { ExportDialog } from '../export/ExportDialog.tsx'
import type { Texts } from '../i18n/index.ts'
import { LineView } from '../line/LineView.tsx'
import type { Route } from './route.ts'

export interface ViewProps {
  route: Route
  identity: Identity
  /** The name under which changes are recorded. */
  operator: string
}

/** A tab at "#name". Its component renders a main element. */
export interface View {
  name: string
  title(t: Texts): string
  Component: ComponentType<ViewProps>
}

/** An entry of the top bar's menu, which opens a dialog. */
export interface Action {
  name: string
  title(t: Texts): string
  Component: ComponentType<ViewProps & { onClose(): void }>
}

export const views: View[] = [
  { name: 'line', title: (t) => t.statistics.line, Component: LineView },
]

/** The views of the engineer's console. Their code is loaded when one of them is opened. */
export const consoleViews = ['products', 'stations', 'system'] as const
export type ConsoleView = (typeof consoleViews)[number]

export const actions: Action[] = [
  { name: 'export', title: (t) => t.export.title, Component: ExportDialog },
]
