// The preferences that one browser remembers.
import { useEffect, useState } from 'react'
import { languageTag, type Language } from '../i18n/index.ts'

type Theme = 'dark' | 'light'

/** A typed name is asked for once a shift. Milliseconds. */
const shiftLength = 10 * 3600_000

function load(key: string): string | null {
  try {
    return localStorage.getItem(key)
  } catch {
    return null
  }
}

function save(key: string, value: string): void {
  try {
    localStorage.setItem(key, value)
  } catch {
    // The storage is full or forbidden, so the page asks again next time.
  }
}

/** The name that was typed in this shift, or "". */
export function loadOperator(): string {
  const [savedAt, ...name] = (load('assay.operator') ?? '').split(' ')
  return Date.now() - Number(savedAt) < shiftLength ? name.join(' ') : ''
}

export const saveOperator = (name: string) => save('assay.operator', `${Date.now()} ${name}`)

const urlParam = (name: string) => new URLSearchParams(location.search).get(name)

function initialLanguage(): Language {
  const wanted = urlParam('lang') ?? load('assay.language') ?? navigator.language
  return wanted.toLowerCase().startsWith('zh') ? 'zh' : 'en'
}

function initialTheme(): Theme {
  const wanted = urlParam('theme') ?? load('assay.theme')
  if (wanted === 'light' || wanted === 'dark') return wanted
  return matchMedia('(prefers-color-scheme: light)').matches ? 'light' : 'dark'
}

export function useSettings() {
  const [language, setLanguage] = useState(initialLanguage)
  const [theme, setTheme] = useState(initialTheme)
  useEffect(() => {
    document.documentElement.lang = languageTag(language)
    document.documentElement.dataset.theme = theme
  }, [language, theme])

  return {
    language,
    theme,
    toggleLanguage() {
      const next = language === 'en' ? 'zh' : 'en'
      save('assay.language', next)
      setLanguage(next)
    },
    toggleTheme() {
      const next = theme === 'dark' ? 'light' : 'dark'
      save('assay.theme', next)
      setTheme(next)
    },
  }
}

export type Settings = ReturnType<typeof useSettings>
