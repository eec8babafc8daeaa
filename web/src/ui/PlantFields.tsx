/** The plant's own fields of an image or a part, sorted by name. They are its users' text, and are shown as they are. */
export function PlantFields({ fields = {} }: { fields?: Record<string, string> }) {
  const names = Object.keys(fields).sort()
  if (names.length === 0) return null
  return (
    <dl className="plant-fields" translate="no" data-verbatim>
      {names.map((name) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{fields[name]}</dd>
        </div>
      ))}
    </dl>
  )
}
