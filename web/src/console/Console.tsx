import { Activity, Suspense, useState, type ComponentType } from 'react'
import type { Route } from '../app/route.ts'
import type { ConsoleView, ViewProps } from '../app/views.ts'
import './ui/style.css'
// The pages are in one file, which compresses better than a file for each.
import ProductsPage from './products/ProductsPage.tsx'
import StationsPage from './stations/StationsPage.tsx'
import SystemPage from './system/SystemPage.tsx'

const pages: Record<ConsoleView, ComponentType<ViewProps>> = {
  stations: StationsPage,
  products: ProductsPage,
  system: SystemPage,
}

/** The engineer's pages. One that was opened keeps its state while it is hidden, but makes no requests. */
export default function Console({ route, ...props }: ViewProps) {
  const [lastRoutes, setLastRoutes] = useState<Record<string, Route>>({})
  if (route.view in pages && lastRoutes[route.view] !== route) {
    setLastRoutes({ ...lastRoutes, [route.view]: route })
  }
  return (
    <div className="console">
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
