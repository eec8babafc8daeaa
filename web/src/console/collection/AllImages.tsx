import { useState } from 'react'
import { Fold } from '../../ui/Fold.tsx'
import { apiURL, longCall } from '../../api/routes.ts'
import type { TestSetAddition } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Note } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { go, linkTo, type TabProps } from '../versions/api.ts'
import { Button, Choices } from '../versions/parts.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { Added } from './AddImages.tsx'
import { AddImagesDialog } from './AddImagesDialog.tsx'
import { useShownSet } from './context.ts'
import { ImageGrid } from './ImageGrid.tsx'
import { filters, mistakenOutcomes } from './images.ts'

type Filter = keyof typeof filters

/** Every image of the collection or of a named test set, and the way to the other sets. */
export function AllImages(props: TabProps) {
  const { recipe, user } = props
  const text = useTexts(texts)
  const { name, entries, reload } = useShownSet()
  const [chosen, setChosen] = useState<Filter>()
  const [dialog, setDialog] = useState<'add' | 'delete'>()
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
      {addition?.set?.name === name && <Added addition={addition} />}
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
        <div className="button-row">
          {user.canChange && recipe.active && (
            <Button onClick={() => setDialog('add')}>{text.add}</Button>
          )}
        </div>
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
      {dialog === 'add' && (
        <AddImagesDialog
          {...props}
          set={name}
          onAdded={(it) => {
            setAddition(it)
            show(it.set?.name ?? name)
          }}
          onClose={close}
        />
      )}
    </Card>
  )
}
