import { createRoot } from 'react-dom/client'
import { App } from './app/App.tsx'
import { node } from './api/client.ts'
import { Station } from './state/store.ts'
import './style.css'
import './grid/style.css'
import './products/style.css'

createRoot(document.getElementById('page')!).render(
  <App station={new Station(node, localStorage, sessionStorage)} />,
)
