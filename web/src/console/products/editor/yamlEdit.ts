// Changes single values of a YAML text, and leaves every other character as it is: comments, spacing and style. So the
// diff of a draft shows only what was changed. Pure functions.
import { isMap, isNode, isPair, isScalar, isSeq, parseDocument, stringify } from 'yaml'
import type { Document, Node, Pair, YAMLMap, YAMLSeq } from 'yaml'

/** Keys and list positions from the root. */
export type Path = (string | number)[]

type Collection = YAMLMap<Node, Node> | YAMLSeq<Node>
type Entry = Pair<Node, Node> | Node

/** The text's value, or undefined if it is no YAML. */
export function parse(text: string): unknown {
  const doc = parseDocument(text)
  return doc.errors.length > 0 ? undefined : plain(doc)
}

function plain(doc: Document): unknown {
  try {
    return doc.toJS({ maxAliasCount: 0 }) // the node refuses aliases too
  } catch {
    return undefined
  }
}

/** The value at a path of parsed data. */
export const valueAt = (data: unknown, path: Path): unknown =>
  path.reduce((value, key) => (value as Record<string, unknown> | undefined)?.[key], data)

/** A value on one line. A text that YAML might misread gets double quotes. */
function inline(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(inline).join(', ')}]`
  if (typeof value === 'object' && value) {
    const pairs = Object.entries(value).filter(([, v]) => v !== undefined)
    return `{${pairs.map(([key, v]) => `${inline(key)}: ${inline(v)}`).join(', ')}}`
  }
  const isPlain =
    /^[\w\p{L}][\w\p{L}@./-]*$/u.test(String(value)) && stringify(value) === `${value}\n`
  return isPlain ? String(value) : JSON.stringify(value)
}

const isCollection = (node: unknown): node is Collection => isMap(node) || isSeq(node)
const valueOf = (entry: Entry) => (isPair<Node, Node>(entry) ? entry.value : entry)
const startOf = (entry: Entry) => (isPair<Node, Node>(entry) ? entry.key : entry).range![0]
const lineStart = (text: string, at: number) => text.lastIndexOf('\n', at - 1) + 1
const lineEnd = (text: string, at: number) => `${text}\n`.indexOf('\n', at)

/** Where an entry's last value ends, before any comment. */
function endOf(entry: Entry): number {
  const value = valueOf(entry) ?? (entry as Pair<Node>).key
  return isCollection(value) && !value.flow ? endOf(value.items.at(-1)!) : value.range![1]
}

function find(parent: Collection, key: string | number): Entry | undefined {
  if (isSeq(parent)) return parent.items[key as number]
  return parent.items.find((pair) => isScalar(pair.key) && String(pair.key.value) === key)
}

/** Follows a path as far as the text has it. entry is that of the key at depth, if parent has one. */
function locate(text: string, path: Path) {
  let parent = parseDocument(text).contents as Collection
  for (let depth = 0; ; depth++) {
    const entry = find(parent, path[depth])
    const next = entry && valueOf(entry)
    if (depth === path.length - 1 || !isCollection(next)) return { parent, entry, depth }
    parent = next
  }
}

const splice = (text: string, from: number, to: number, insert: string) =>
  text.slice(0, from) + insert + text.slice(to)

/** Wraps a value in the collections that a path names. */
const nest = (path: Path, value: unknown): unknown =>
  path.reduceRight((inner, key) => (typeof key === 'number' ? [inner] : { [key]: inner }), value)

/** What follows a new key: one line for each entry of a top-level mapping, or of a list of mappings. */
function afterKey(value: unknown, indent: string, topLevel: boolean): string {
  if (Array.isArray(value) && value.some((item) => item?.constructor === Object)) {
    return value.map((item) => `\n${indent}  - ${inline(item)}`).join('')
  }
  if (!topLevel || value?.constructor !== Object) return ` ${inline(value)}`
  return Object.entries(value)
    .map(([key, inner]) => `\n  ${inline(key)}:${afterKey(inner, '  ', false)}`)
    .join('')
}

function write(text: string, path: Path, value: unknown): string {
  const { parent, entry, depth } = locate(text, path)
  const nested = nest(path.slice(depth + 1), value)
  if (entry) {
    const [from, to] = valueOf(entry)!.range!
    return splice(text, from, to, (text[from - 1] === ':' ? ' ' : '') + inline(nested))
  }
  const key = isMap(parent) ? `${inline(path[depth])}:` : ''
  const last = parent.items.at(-1)
  if (parent.flow) {
    const at = last ? endOf(last) : parent.range![0] + 1
    return splice(text, at, at, `${last ? ', ' : ''}${key && `${key} `}${inline(nested)}`)
  }
  const start = parent.range![0]
  const indent = ' '.repeat(start - lineStart(text, start))
  const at = lineEnd(text, endOf(last!))
  const line = key ? key + afterKey(nested, indent, depth === 0) : `- ${inline(nested)}`
  return splice(text, at, at, `\n${indent}${line}`)
}

function erase(text: string, path: Path): string {
  const { parent, entry } = locate(text, path)
  const items: Entry[] = parent.items
  const index = items.indexOf(entry!)
  const from = startOf(entry!)
  const sharesLine =
    parent.flow || (isMap(parent) && text.slice(lineStart(text, from), from).trim())
  if (!sharesLine) {
    return splice(text, lineStart(text, from), lineEnd(text, endOf(entry!)) + 1, '')
  }
  if (index + 1 < items.length) return splice(text, from, startOf(items[index + 1]), '')
  return splice(text, index > 0 ? endOf(items[index - 1]) : from, endOf(entry!), '')
}

/**
 * Returns the text of the spliced edit if that means the same as the library's edit. For a layout that splicing does
 * not know, it returns the library's text, which keeps the comments but not their alignment.
 */
function checked(text: string, spliced: () => string, edit: (doc: Document) => void): string {
  const doc = parseDocument(text)
  edit(doc)
  try {
    const result = spliced()
    if (JSON.stringify(parse(result)) === JSON.stringify(plain(doc))) return result
  } catch {
    // the layout is unusual
  }
  return doc.toString({ lineWidth: 0, flowCollectionPadding: false })
}

/** The path with the keys that the text has: the library tells the key 1 from the key "1". */
function nativePath(doc: Document, path: Path): unknown[] {
  let node: unknown = doc.contents
  return path.map((key) => {
    const entry = isCollection(node) ? find(node, key) : undefined
    node = entry && valueOf(entry)
    return isPair(entry) && isScalar(entry.key) ? entry.key.value : key
  })
}

/** Sets a value in the text of a mapping. It adds what the path lacks; the position after a list's last appends. */
export function setValue(text: string, path: Path, value: unknown): string {
  const { entry, depth } = locate(text, path)
  const at = entry ? path.slice(0, depth + 1) : path // a scalar in the way is replaced
  const inner = nest(path.slice(at.length), value)
  return checked(
    text,
    () => write(text, path, value),
    (doc) => {
      const native = nativePath(doc, at)
      const node = doc.createNode(inner, { flow: true })
      const old = doc.getIn(native, true)
      if (isNode(old)) node.comment = old.comment
      doc.setIn(native, node)
    },
  )
}

/** Removes a value, and each collection that is empty without it, up to but not including the first keep keys. */
export function removeValue(text: string, path: Path, keep = 0): string {
  const { parent, entry, depth } = locate(text, path)
  if (!entry || depth < path.length - 1) return text
  if (parent.items.length === 1 && depth > keep) return removeValue(text, path.slice(0, -1), keep)
  return checked(
    text,
    () => erase(text, path),
    (doc) => doc.deleteIn(nativePath(doc, path)),
  )
}

export function renameKey(text: string, path: Path, name: string): string {
  const [from, to] = (locate(text, path).entry as Pair<Node>).key.range!
  return splice(text, from, to, inline(name))
}

/** Moves keys of the root, with their comments, into a new mapping at outer.inner. */
export function nestKeys(text: string, keys: string[], outer: string, inner: string): string {
  const data = parse(text) as Record<string, unknown>
  const present = keys.filter((key) => key in data)
  const spliced = () => {
    const lines = present.map((key) => {
      const { entry } = locate(text, [key])
      return text.slice(startOf(entry!), lineEnd(text, endOf(entry!))).replace(/^/gm, '    ')
    })
    const rest = present.reduce((left, key) => erase(left, [key]), text)
    return `${rest.trimEnd()}\n${outer}:\n  ${inline(inner)}:\n${lines.join('\n')}\n`
  }
  return checked(text, spliced, (doc) => {
    for (const key of present) {
      doc.setIn([outer, inner, key], doc.get(key, true))
      doc.delete(key)
    }
  })
}
