import { createRoot } from 'react-dom/client'
import { apiClient } from './api/client.ts'
import { App } from './app/App.tsx'
import { ReviewStore } from './state/store.ts'
import './style.css'
import './grid/style.css'

const store = new ReviewStore(apiClient, localStorage, sessionStorage)
createRoot(document.getElementById('page')!).render(<App store={store} />)
