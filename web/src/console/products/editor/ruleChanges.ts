import type { RuleChange } from '../../../wire.gen.ts'
import { parse, removeValue, renameKey, setValue, valueAt } from './yamlEdit.ts'

/** Writes the thresholds that a newly taught version needs into a recipe, because each version has its own scale. */
export function withRuleChanges(yaml: string, changes: RuleChange[]): string {
  const hasTools = Boolean(valueAt(parse(yaml), ['tools']))
  return changes.reduce((text, { class: key, to, widen }) => {
    const [tool, ...label] = key.split('/')
    const rule = hasTools ? ['tools', tool, 'classes', label.join('/')] : ['classes', key]
    const reviewed = setValue(text, [...rule, 'review_at'], to.reviewAt)
    // A threshold above 1 means that no part fails.
    const edited =
      to.rejectAt > 1
        ? removeValue(reviewed, [...rule, 'reject_at'])
        : setValue(reviewed, [...rule, 'reject_at'], to.rejectAt)
    return widen ? renameKey(edited, rule, '*') : edited
  }, yaml)
}
