import { inPageWords } from './pageWords.ts'

/** An English message of the node, in the words of the page. A message with a code belongs in a ProblemText. */
export const NodeText = ({ children = '' }: { children?: string }) => (
  <span lang="en">{inPageWords(children)}</span>
)
