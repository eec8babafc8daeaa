import { useState } from 'react'
import { Fold } from '../../ui/Fold.tsx'
import { apiURL, longCall } from '../../api/routes.ts'
import type { TestSetAddition } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Field, Note } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { go, linkTo, type TabProps } from '../versions/api.ts'
import { Button, Choices, FramesFields, lastShift, toFilter } from '../versions/parts.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { useShownSet } from './context.ts'
import { ImageGrid } from './ImageGrid.tsx'
import { filters, mistakenOutcomes } from './images.ts'

type Filter = keyof typeof filters

/** Every image of the collection or of a named test set, and the way to the other sets. */
export function AllImages({ recipe, user }: TabProps) {
  const text = useTexts(texts)
  const { name, entries, reload } = useShownSet()
  const [chosen, setChosen] = useState<Filter>()
  const [dialog, setDialog] = useState<'decided' | 'apart' | 'delete'>()
  const [frames, setFrames] = useState(lastShift)
  const [label, setLabel] = useState('')
  const [addition, setAddition] = useState<TestSetAddition>()
  const list = useResource(apiURL('/v1/testsets', { query: { recipe: recipe.name } }))
  const sets = list.value?.sets ?? []
  const names = [...new Set([recipe.name, ...sets.map((it) => it.name), name])]
  const set = sets.find((it) => it.name === name)
  const dropped = Object.values(set?.dropped ?? {}).reduce((sum, n) => sum + n, 0)
  const isOwn = name === recipe.name
  const matching = (filter: Filter) => entries.filter(({ item }) => filters[filter](item))
  const offered = (Object.keys(filters) as Filter[]).filter((it) => matching(it).length > 0)
  // While the test result shows mistakes, the other images wait until a filter is pressed.
  const isFolded = !chosen && entries.some(({ outcome }) => mistakenOutcomes.includes(outcome!))
  const filter = offered.find((it) => it === chosen) ?? 'all'

  const show = (to: string) => {
    if (to !== name) go(linkTo(recipe.name, 'images', { set: to }))
    list.reload()
    reload()
  }
  const remove = async (reason: string) => {
    await longCall('POST /v1/testsets/{name}/remove', {
      path: { name },
      body: { by: user.by, reason },
    })
    show(recipe.name)
  }
  const addDecided = async () => {
    const body = { filter: toFilter(frames), by: user.by }
    setAddition(
      (await longCall('POST /v1/testsets/{name}/results', { path: { name }, body })).addition!,
    )
    show(name)
  }
  const close = () => setDialog(undefined)
  const actions = (
    <>
      {names.length > 1 && (
        <div>
          <select
            aria-label={text.testSet}
            value={name}
            onChange={({ target }) => show(target.value)}
          >
            {names.map((it) => (
              <option key={it}>{it}</option>
            ))}
          </select>
        </div>
      )}
      {user.canChange && !isOwn && (
        <Button onClick={() => setDialog('delete')}>{text.delete}</Button>
      )}
    </>
  )
  return (
    <Card title={isOwn ? text.allImages : text.namedSet(name)} actions={actions}>
      {!isOwn && <p className="muted">{text.other}</p>}
      {addition?.set?.name === name && (
        <Note tone={addition.noTruth > 0 ? 'warning' : 'good'}>
          <p role="status">{text.added(addition.added, addition.known)}</p>
          {addition.noTruth > 0 && <p>{text.noTruth(addition.noTruth)}</p>}
        </Note>
      )}
      {!!set?.missing && <Note tone="warning">{text.missing(set.missing)}</Note>}
      {dropped > 0 && <p>{text.dropped(dropped)}</p>}
      <Choices<Filter>
        label={text.filter}
        options={offered.map((it) => [it, `${text.filters[it]} ${matching(it).length}`])}
        value={isFolded ? undefined : filter}
        onChange={setChosen}
      />
      <ImageGrid
        key={`${name} ${filter} ${chosen}`}
        label={text.allImages}
        entries={isFolded ? [] : matching(filter)}
        pageSize={chosen || !isOwn ? 24 : 8}
        selectable
      />
      <Fold title={text.more}>
        <p>{text.own}</p>
        {user.canChange && recipe.active && (
          <div className="button-row">
            <Button onClick={() => setDialog('decided')}>{text.addDecided}</Button>
            <Button onClick={() => setDialog('apart')}>{text.keepApart}</Button>
          </div>
        )}
      </Fold>
      {dialog === 'delete' && (
        <FormDialog
          title={text.deleteTitle(name)}
          submit={text.delete}
          withReason
          onSubmit={remove}
          onClose={close}
        >
          <p>{text.weakensGate}</p>
        </FormDialog>
      )}
      {dialog === 'decided' && (
        <FormDialog title={text.addDecided} submit={text.add} onSubmit={addDecided} onClose={close}>
          <FramesFields value={frames} onChange={setFrames} />
        </FormDialog>
      )}
      {dialog === 'apart' && (
        <FormDialog
          title={text.keepApart}
          submit={text.next}
          onSubmit={async () => show(`${recipe.name}:${label.trim()}`)}
          onClose={close}
        >
          <Field label={text.label} hint={text.labelHint}>
            <input required value={label} onChange={({ target }) => setLabel(target.value)} />
          </Field>
        </FormDialog>
      )}
    </Card>
  )
}
