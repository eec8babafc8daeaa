import { useStation } from '../app/context.ts'

/** The node's own messages, with remedies for engineers. They are folded: an operator at the node's own PC has every right. */
export function Advice({ lines }: { lines: (string | undefined)[] }) {
  const { t, engineer } = useStation()
  return (
    engineer &&
    lines.some(Boolean) && (
      <details className="advice">
        <summary>{t.forEngineers}</summary>
        {lines.map((line, i) => (
          <p key={i} lang="en">
            {line}
          </p>
        ))}
      </details>
    )
  )
}
