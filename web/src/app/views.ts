// The views and dialogs that the top bar offers beside the review lists. Each lives in a folder of its own.
import { Download } from 'lucide-react'
import type { ComponentType } from 'react'
import { Line } from '../line/LineView.tsx'
import { ExportDialog } from '../export/ExportDialog.tsx'
import type { Me } from '../api/client.ts'
import type { Route } from './route.ts'
import type { Language } from '../i18n/en.ts'
import { ThresholdsView } from '../thresholds/ThresholdsView.tsx'

/** who is the name under which changes are recorded. */
export interface ViewProps {
  route: Route
  me: Me
  who: string
}

interface Entry {
  name: string
  title: Record<Language, string>
  /** Absent: everybody. */ allowed?(me: Me): boolean
}

/** A tab at "#name". Its component renders a main element. */
export interface View extends Entry {
  Component: ComponentType<ViewProps>
}

/** A button that opens a dialog. */
export interface Action extends Entry {
  Icon: ComponentType<{ size?: number }>
  Component: ComponentType<ViewProps & { onClose(): void }>
}

export const views: View[] = [
  { name: 'line', title: { en: 'Line', zh: '产线' }, Component: Line },
  { name: 'thresholds', title: { en: 'Thresholds', zh: '阈值' }, Component: ThresholdsView },
]

export const actions: Action[] = [
  { name: 'export', title: { en: 'Export', zh: '导出' }, Icon: Download, Component: ExportDialog },
]
