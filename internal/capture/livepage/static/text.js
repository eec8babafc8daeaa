// The texts in the browser's language. Errors come from the agent, in English.
import { en } from './en.js'
import { zh } from './zh.js'

export const language = navigator.language.startsWith('zh') ? 'zh-CN' : 'en'
export const text = language === 'en' ? en : zh
