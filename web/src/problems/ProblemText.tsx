import { useApp } from '../app/context.ts'
import { parseRoute, useRoute } from '../app/route.ts'
import { texts } from './i18n/index.ts'
import type { Params } from './i18n/sentences.ts'
import { remedyOf } from './remedies.ts'
import { describeProblem, sentenceOf, type Problem } from './sentence.ts'
import './style.css'

interface Props {
  problem: Problem
  /** Adds to the node's parameters or replaces them, for example with a class's label in the page's language. */
  params?: Params
  withoutLink?: boolean
}

/** A problem in the page's language, with a link to its remedy. The browser tests check every `data-problem`. */
export function ProblemText({ problem: given, params, withoutLink }: Props) {
  const { language, isEngineer } = useApp()
  const problem = { ...given, params: { ...given.params, ...params } }
  const sentence = sentenceOf(problem, language)
  // An operator cannot change a setting, and would take the advice for a way to pass the part.
  const namesSetting = isEngineer && sentence && 'origin_station' in problem.params
  return (
    <>
      <span
        data-problem={problem.code ?? ''}
        data-language={language}
        lang={sentence ? undefined : 'en'}
      >
        {sentence ? withCode(sentence) : describeProblem(problem, language)}
      </span>
      {namesSetting && <span> {withCode(texts[language].sharedSerial)}</span>}
      {!withoutLink && <RemedyLink problem={problem} />}
    </>
  )
}

/** A sentence puts backticks around a file's name, and around a command for which the page has no button. */
const withCode = (sentence: string) =>
  sentence.split('`').map((piece, i) => (i % 2 ? <code key={i}>{piece}</code> : piece))

function RemedyLink({ problem }: { problem: Problem }) {
  const { language } = useApp()
  const here = useRoute()
  const remedy = remedyOf(problem)
  if (!remedy || JSON.stringify(parseRoute(remedy.href)) === JSON.stringify(here)) return null
  return (
    <>
      {' '}
      <a className="problem-remedy" href={remedy.href}>
        {texts[language].links[remedy.place]}
      </a>
    </>
  )
}
