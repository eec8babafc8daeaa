// What one browser remembers of its user.
import { useEffect, useState } from 'react'
import type { Language } from '../i18n/en.ts'

/** Who decides is asked once a shift. Milliseconds. */
const shift = 10 * 3600_000

const kept = (key: string): string | null => {
  try {
    return localStorage.getItem(key)
  } catch {
    return null
  }
}
const keep = (key: string, value: string) => {
  try {
    localStorage.setItem(key, value)
  } catch {
    /* asked again next time */
  }
}

export function operator(): string {
  const [at, ...name] = (kept('assay.operator') ?? '').split(' ')
  return Date.now() - Number(at) < shift ? name.join(' ') : ''
}
export const setOperator = (name: string) => keep('assay.operator', `${Date.now()} ${name}`)

type Theme = 'dark' | 'light'

export function useSettings() {
  const asked = new URLSearchParams(location.search)
  const [language, setLanguage] = useState<Language>(() => {
    const wanted = asked.get('lang') ?? kept('assay.language') ?? navigator.language
    return wanted.toLowerCase().startsWith('zh') ? 'zh' : 'en'
  })
  const [theme, setTheme] = useState<Theme>(() => {
    const wanted = asked.get('theme') ?? kept('assay.theme')
    return wanted === 'light' || wanted === 'dark'
      ? wanted
      : matchMedia('(prefers-color-scheme: light)').matches
        ? 'light'
        : 'dark'
  })
  useEffect(() => {
    document.documentElement.lang = language === 'zh' ? 'zh-CN' : 'en'
    document.documentElement.dataset.theme = theme
  }, [language, theme])
  return {
    language,
    theme,
    turnLanguage() {
      const l = language === 'en' ? 'zh' : 'en'
      keep('assay.language', l)
      setLanguage(l)
    },
    turnTheme() {
      const l = theme === 'dark' ? 'light' : 'dark'
      keep('assay.theme', l)
      setTheme(l)
    },
  }
}
