import type { ComponentType } from 'react'
import type { ViewProps } from '../../app/views.ts'
import { ownerOf } from '../../auth/api.ts'
import { Addons } from '../addons/Addon.tsx'
import { Page, Tabs } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { Access } from './Access.tsx'
import { Alarms } from './Alarms.tsx'
import { Audit } from './Audit.tsx'
import { Backup } from './Backup.tsx'
import { Deliveries } from './Deliveries.tsx'
import { texts } from './i18n/index.ts'
import { Nodes } from './Nodes.tsx'
import './style.css'

const tabs = {
  nodes: Nodes,
  alarms: Alarms,
  deliveries: Deliveries,
  access: Access,
  audit: Audit,
  addons: Addons,
  backup: Backup,
} satisfies Record<string, ComponentType<ViewProps>>
const names = Object.keys(tabs) as (keyof typeof tabs)[]

export default function SystemPage(props: ViewProps) {
  const text = useTexts(texts)
  const current = names.find((name) => name === props.route.path) ?? 'nodes'
  const Tab: ComponentType<ViewProps> = tabs[current]
  const links = names.map((name) => ({
    href: `#system/${name}`,
    title: text[name].title,
    current: name === current,
  }))
  return (
    <Page title={text.title} className="system-page">
      <Tabs label={text.title} links={links} />
      <Tab key={ownerOf(props.identity.name)} {...props} />
    </Page>
  )
}
