// Writes the page's own sentence for a problem that the node reports. See ADR 0143.
import { formatDateTime, type Language } from '../i18n/index.ts'
import { texts } from './i18n/index.ts'
import type { Params, Sentences } from './i18n/sentences.ts'
import { inPageWords } from './pageWords.ts'

/** The fields of the API's Problem that the page needs. An older result has only the text. */
export interface Problem {
  code?: string
  params?: Params
  text?: string
}

/** The code of the locator's guard, if the problem names one that the page knows. Otherwise the problem's own code. */
export function finestCode({ code = '', params }: Problem): string {
  const guard = params?.guard ?? ''
  return Object.hasOwn(texts.en.sentences.guards, guard) ? guard : code
}

const timeParams = ['at', 'since', 'until']

/**
 * The sentence for a problem. It is undefined if the page does not know the code, or if the node did
 * not send a parameter that the sentence reads. A sentence tests for an optional one with `in`.
 */
export function sentenceOf(problem: Problem, language: Language) {
  const sentence = sentenceOfCode(problem, language)
  const mayBeCarrier = sentence && problem.params?.may_be_carrier
  return mayBeCarrier ? texts[language].mayBeCarrier(sentence) : sentence
}

function sentenceOfCode(problem: Problem, language: Language) {
  const code = finestCode(problem)
  const { params = {} } = problem
  const groups: Sentences[] = Object.values(texts[language].sentences)
  const sentence = groups.find((group) => Object.hasOwn(group, code))?.[code]
  if (typeof sentence !== 'function') return sentence
  let isComplete = true
  const get = (_: Params, name: string) => {
    isComplete &&= name in params
    return timeParams.includes(name) ? formatDateTime(params[name]) : (params[name] ?? '')
  }
  const written = sentence(new Proxy({ ...params }, { get }))
  return isComplete ? written : undefined
}

/** The sentence for a problem, or else the node's text. */
export const describeProblem = (problem: Problem, language: Language) =>
  sentenceOf(problem, language) ?? inPageWords(problem.text || problem.code || '')
