// A recipe's test sets: images with their truth, on which drafts are replayed.
import { useState } from 'react'
import { shortName } from '../../api/enums.ts'
import { apiURL, longCall, nonEmpty } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { Dialog } from '../../ui/Dialog.tsx'
import type { TestCounts, TestItem, TestSetAddition } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, Loaded, Note, Status } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { AddImagesDialog } from './AddImagesDialog.tsx'
import { baseName, go, linkTo, type TabProps } from './api.ts'
import { texts } from './i18n/index.ts'
import { MarkedImage } from './MarkedImage.tsx'
import { Button, Choices, Stamp, usePage } from './parts.tsx'

const kinds = {
  escape: { count: 'escapes', tone: 'bad' },
  defect: { count: 'defects', tone: 'bad' },
  false_call: { count: 'falseCalls', tone: 'good' },
  good: { count: 'good', tone: 'good' },
  undecided: { count: 'undecided', tone: 'neutral' },
} as const
type Kind = keyof typeof kinds

const nameOf = (item: TestItem) => item.serial || baseName(item.file) || item.id
const kindOf = (item: TestItem): Kind => shortName(item.kind, 'TEST_KIND_')
const hasImage = (item: TestItem) => item.image?.state === 'IMAGE_STATE_KEPT'
const itemURL = (set: string, { id }: TestItem, width?: number) =>
  apiURL('/v1/testsets/{name}/items/{id}/view', { path: { name: set, id }, query: { width } })
const total = (counts?: TestCounts | null) =>
  Object.values(counts ?? {}).reduce((sum, n) => sum + n, 0)

function KindStatus({ item }: { item: TestItem }) {
  const kind = kindOf(item)
  return <Status tone={kinds[kind].tone}>{useTexts(texts).tests.kinds[kind]}</Status>
}

function ItemDialog(props: { set: string; item: TestItem; onRemove?(): void; onClose(): void }) {
  const { set, item, onRemove, onClose } = props
  const { t } = useApp()
  const text = useTexts(texts).tests
  return (
    <Dialog title={nameOf(item)} className="versions-item" onClose={onClose}>
      <div className="button-row">
        <KindStatus item={item} />
        <span className="grow">
          {[item.class, item.view, item.lot].filter(Boolean).join(' · ')}
        </span>
        <Stamp by={item.by} at={item.at} />
      </div>
      {hasImage(item) ? (
        <MarkedImage
          url={itemURL(set, item)}
          label={nameOf(item)}
          size={item.image?.width ? item.image : undefined}
          marks={item.boxes.map((box) => ({ box, className: 'fail' }))}
        />
      ) : (
        <p lang="en">{item.missing}</p>
      )}
      <div className="button-row end">
        {onRemove && <Button onClick={onRemove}>{text.remove}</Button>}
        <Button onClick={onClose}>{t.close}</Button>
      </div>
    </Dialog>
  )
}

function Added({ addition }: { addition: TestSetAddition }) {
  const text = useTexts(texts).tests
  const { added, known, noTruth, missing, rejected } = addition
  const complete = noTruth + missing.length + rejected.length === 0
  return (
    <Note tone={complete ? 'good' : 'warning'}>
      <p role="status">{text.added(added, known)}</p>
      {noTruth > 0 && <p>{text.noTruth(noTruth)}</p>}
      {missing.length > 0 && <p>{text.missing(missing.length)}</p>}
      {rejected.map((why) => (
        <p key={why} lang="en">
          {why}
        </p>
      ))}
    </Note>
  )
}

export function TestSets(props: TabProps) {
  const { recipe, user, params } = props
  const all = useTexts(texts)
  const text = all.tests
  const [filter, setFilter] = useState({ name: '', kind: '' })
  const [item, setItem] = useState<TestItem>()
  const [dialog, setDialog] = useState<'add' | 'remove' | 'delete'>()
  const [addition, setAddition] = useState<TestSetAddition>()
  const name = params.set ?? recipe.name
  const kind = filter.name === name ? filter.kind : ''
  const list = useResource(apiURL('/v1/testsets', { query: { recipe: recipe.name } }))
  const page = usePage(
    apiURL('/v1/testsets/{name}', { path: { name }, query: nonEmpty({ page_size: 30, kind }) }),
  )

  const names = [...new Set([recipe.name, ...(list.value?.sets.map((it) => it.name) ?? [])])]
  const set = page.value?.set
  const own = name === recipe.name
  const show = (to: string) => {
    go(linkTo(recipe.name, 'tests', { set: to }))
    list.reload()
    page.reload()
  }
  const close = () => {
    setDialog(undefined)
    setItem(undefined)
  }
  const remove = async (reason: string) => {
    const items = dialog === 'remove' ? [item!.id] : undefined
    const path = { name }
    const body = { by: user.by, reason }
    if (!items) await longCall('POST /v1/testsets/{name}/remove', { path, body })
    else await longCall('POST /v1/testsets/{name}/items/remove', { path, body: { items, ...body } })
    setAddition(undefined)
    // A set exists for as long as it has an image.
    show(items && total(set?.counts) > 1 ? name : recipe.name)
  }
  const actions = user.canChange && recipe.active && (
    <>
      {!own && <Button onClick={() => setDialog('delete')}>{text.delete}</Button>}
      <Button primary onClick={() => setDialog('add')}>
        {text.add}
      </Button>
    </>
  )
  const kindOptions = Object.entries(kinds).flatMap(([it, { count }]): [string, string][] => {
    const n = set?.counts?.[count]
    return n ? [[it, `${text.kinds[it as Kind]} ${n}`]] : []
  })
  return (
    <>
      {names.length > 1 && (
        <Choices
          label={all.tabs.tests}
          options={names.map((it) => [it, it])}
          value={name}
          onChange={show}
        />
      )}
      <Card title={all.replays.onSet(name)} actions={actions}>
        <p className="muted">{own ? text.own : text.other}</p>
        {addition?.set?.name === name && <Added addition={addition} />}
        {Boolean(set?.missing) && <Note tone="warning">{text.missing(set!.missing)}</Note>}
        {total(set?.dropped) > 0 && <p>{text.dropped(total(set?.dropped))}</p>}
        {kindOptions.length > 0 && (
          <Choices
            label={text.kind}
            options={[['', text.all(total(set?.counts))], ...kindOptions]}
            value={kind}
            onChange={(it) => setFilter({ name, kind: it })}
          />
        )}
        <Loaded from={page}>
          {({ items }) =>
            items.length === 0 ? (
              <p>{text.empty}</p>
            ) : (
              <div className="versions-grid">
                {items.map((it) => (
                  <button key={it.id} className="versions-tile" onClick={() => setItem(it)}>
                    {hasImage(it) ? (
                      <img loading="lazy" alt="" src={itemURL(name, it, 240)} />
                    ) : (
                      <span className="gone muted">{all.imageGone}</span>
                    )}
                    <span className="name">{nameOf(it)}</span>
                    <KindStatus item={it} />
                  </button>
                ))}
              </div>
            )
          }
        </Loaded>
        {page.pager}
      </Card>
      {item && !dialog && (
        <ItemDialog
          set={name}
          item={item}
          onRemove={user.canChange ? () => setDialog('remove') : undefined}
          onClose={close}
        />
      )}
      {(dialog === 'remove' || dialog === 'delete') && (
        <FormDialog
          title={item ? text.removeTitle(nameOf(item)) : text.deleteTitle(name)}
          submit={text[dialog]}
          withReason
          onSubmit={remove}
          onClose={close}
        >
          <p>{text.removeEffect}</p>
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
    </>
  )
}
