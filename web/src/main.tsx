import { createRoot } from 'react-dom/client'
import { App } from './App.tsx'
import { node } from './node.ts'
import { Station } from './station.ts'
import './style.css'
import './grid/style.css'
import './products/style.css'

createRoot(document.getElementById('page')!).render(
  <App station={new Station(node, localStorage, sessionStorage)} />,
)
