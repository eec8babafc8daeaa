import { useApp } from '../../app/context.ts'
import type { Language } from '../../i18n/index.ts'

/** A page's texts in the chosen language. Each page has its own, so that operators load none of them. */
export const useTexts = <T>(texts: Record<Language, T>): T => texts[useApp().language]
