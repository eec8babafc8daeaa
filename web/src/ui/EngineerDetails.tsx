import { useApp } from '../app/context.ts'
import { NodeText } from '../problems/NodeText.tsx'

/** The node's messages. They are collapsed, because an operator at the node's own PC counts as an engineer. */
export function EngineerDetails({ messages }: { messages: (string | undefined)[] }) {
  const { t, isEngineer } = useApp()
  if (!isEngineer || !messages.some(Boolean)) return null
  return (
    <details className="engineer-details">
      <summary>{t.forEngineers}</summary>
      {messages.map((message, i) => (
        <p key={i}>
          <NodeText>{message}</NodeText>
        </p>
      ))}
    </details>
  )
}
