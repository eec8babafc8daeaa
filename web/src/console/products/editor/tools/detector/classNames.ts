// The order of a detector's classes, which gives them their keys, and the names that a person has given them since the
// detector was taught.
import { useState } from 'react'
import { useEditing } from '../../context.ts'
import { toolOf, finderOf } from '../../objects/rules.ts'
import { keysAt, listAt, modelOf, parseRecipe, shapesOf, textAt, toolPath } from '../../recipe.ts'
import { renameKey, setValue, type Path } from '../../yamlEdit.ts'

/** The present name of each renamed class, by the name that the model has learned. */
export type Renamed = Record<string, string>

const newName = (renamed: Renamed, name: string) =>
  Object.hasOwn(renamed, name) ? renamed[name] : name

/** Carries the rules of a tool's classes over to their new names, so that the typed limits stay. */
export function withRenamedClasses(yaml: string, tool: string, renamed: Renamed): string {
  const recipe = parseRecipe(yaml)!
  const rules = [...toolPath(tool), 'classes']
  const ruled = keysAt(recipe, rules)
  const moved = ruled.filter((name) => newName(renamed, name) !== name)
  const isFree = (name: string) => !ruled.includes(name) || moved.includes(name)
  const names = moved.filter((name) => isFree(renamed[name]))
  // Two classes may have swapped their names, so each rule first gets a name that no class can have.
  let text = names.reduce((now, name) => renameKey(now, [...rules, name], ` ${name}`), yaml)
  text = names.reduce((now, name) => renameKey(now, [...rules, ` ${name}`], renamed[name]), text)
  const rename = (path: Path, prefix = '') => {
    const old = Object.keys(renamed).find((name) => prefix + name === textAt(recipe, path))
    if (old !== undefined) text = setValue(text, path, prefix + renamed[old])
  }
  const own = shapesOf(recipe).filter((it) => toolOf(recipe, finderOf(recipe, it) ?? it) === tool)
  for (const { path } of own) {
    const handedOn = [...path, 'each', 'classes']
    for (const i of listAt(recipe, handedOn).keys()) rename([...handedOn, i])
    for (const i of listAt(recipe, ['plc_values']).keys()) {
      const isOwn =
        textAt(recipe, ['plc_values', i, 'region']) === textAt(recipe, [...path, 'name'])
      if (isOwn) rename(['plc_values', i, 'value'], 'objects_')
    }
  }
  return text
}

/** A value that outlasts a reload. */
function useStored<T>(storage: () => Storage, key: string, initial: T) {
  const [written, setWritten] = useState<Record<string, T>>({})
  const read = (): T => {
    try {
      return JSON.parse(storage().getItem(key)!) ?? initial
    } catch {
      return initial
    }
  }
  const write = (value: T) => {
    setWritten((all) => ({ ...all, [key]: value }))
    try {
      storage().setItem(key, JSON.stringify(value))
    } catch {
      // the value then lasts only as long as the dialog
    }
  }
  return [written[key] ?? read(), write] as const
}

export function useClassNames(tool: string) {
  const { recipe, edit, models } = useEditing()
  const model = modelOf(recipe, tool)
  const active = models.find((it) => it.active && it.ref.name === model)?.ref.version
  const version =
    edit.models.find((it) => it.startsWith(`${model}@`)) ?? (active && `${model}@${active}`)
  const [order, setOrder] = useStored<string[]>(() => sessionStorage, `assay.classes ${model}`, [])
  const [renamed, setRenamed] = useStored<Renamed>(
    () => localStorage,
    `assay.renamed ${version}`,
    {},
  )
  return {
    ...{ order, setOrder, renamed },
    nameOf: (learned: string) => newName(renamed, learned),
    rename(classes: string[], from: string, to: string) {
      setOrder(classes.map((it) => (it === from ? to : it)))
      const learned = Object.keys(renamed).find((it) => renamed[it] === from)
      const isNew = learned === undefined && Object.hasOwn(renamed, from)
      if (version && !isNew) setRenamed({ ...renamed, [learned ?? from]: to })
    },
  }
}
