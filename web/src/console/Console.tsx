import { Boxes, Camera, Flag, GitCompareArrows, Server } from 'lucide-react'
import { Activity, lazy, Suspense, useState, type ComponentType } from 'react'
import { useApp } from '../app/context.ts'
import type { Route } from '../app/route.ts'
import type { ConsoleView, ViewProps } from '../app/views.ts'
import { canChangeRecipes } from '../auth/api.ts'
import { texts } from './i18n/index.ts'
import './ui/style.css'
import { useTexts } from './ui/useTexts.ts'

const pages: Record<ConsoleView, ComponentType<ViewProps>> = {
  start: lazy(() => import('./start/StartPage.tsx')),
  stations: lazy(() => import('./stations/StationsPage.tsx')),
  products: lazy(() => import('./products/ProductsPage.tsx')),
  versions: lazy(() => import('./versions/VersionsPage.tsx')),
  system: lazy(() => import('./system/SystemPage.tsx')),
}

const tabs = [
  ['stations', Camera],
  ['products', Boxes],
  ['versions', GitCompareArrows],
  ['system', Server],
] as const

/** The engineer's pages. One that was opened keeps its state while it is hidden, but makes no requests. */
export default function Console({ route, ...props }: ViewProps) {
  const { t } = useApp()
  const text = useTexts(texts)
  const [lastRoutes, setLastRoutes] = useState<Record<string, Route>>({})
  if (route.view in pages && lastRoutes[route.view] !== route) {
    setLastRoutes({ ...lastRoutes, [route.view]: route })
  }
  return (
    <div className="console">
      <nav className="console-tabs" aria-label={t.console}>
        {tabs.map(([name, Icon]) => (
          <a key={name} className="tab" href={`#${name}`} aria-current={route.view === name}>
            <Icon size={16} />
            {text.pages[name]}
          </a>
        ))}
        {canChangeRecipes(props.identity) && (
          <a className="tab last" href="#start" aria-current={route.view === 'start'}>
            <Flag size={16} />
            {t.firstStart.getStarted}
          </a>
        )}
      </nav>
      {Object.entries(lastRoutes).map(([name, lastRoute]) => {
        const Page = pages[name as ConsoleView]
        return (
          <Activity key={name} mode={name === route.view ? 'visible' : 'hidden'}>
            <Suspense>
              <Page route={lastRoute} {...props} />
            </Suspense>
          </Activity>
        )
      })}
    </div>
  )
}
