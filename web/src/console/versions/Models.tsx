// The versions of a recipe's models, or of all models.
import { useState } from 'react'
import { NodeText } from '../../problems/NodeText.tsx'
import { withoutKeys } from '../../problems/pageWords.ts'
import { formatModels } from '../../i18n/index.ts'
import { shortName } from '../../api/enums.ts'
import { apiURL, longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { href } from '../../app/route.ts'
import { Dialog } from '../../ui/Dialog.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type { ListModelsResponse, Model, ModelRef } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, ErrorText, Loaded, Note, Status } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { go, linkTo, modelLabels, saveDraft, selectorsOf } from './api.ts'
import type { RecipeHistory, TabProps } from './api.ts'
import { texts } from './i18n/index.ts'
import { optimizeTexts } from './i18n/optimize.ts'
import { OptimizeButton } from './Optimize.tsx'
import { Button, Stamp, throughGate } from './parts.tsx'
import { UploadDialog } from './UploadDialog.tsx'

interface Props extends Omit<TabProps, 'recipe'> {
  /** Only its models are shown. */
  recipe?: RecipeHistory
  /** All recipes, if all models are shown. */
  recipes?: RecipeHistory[]
}

const labelOf = ({ name, version }: ModelRef) => `${name}@${version}`
const modelOf = (selector: string) => selector.split('@')[0]

function ManifestDialog({ model, onClose }: { model: ModelRef; onClose(): void }) {
  const { t } = useApp()
  const details = useResource(
    apiURL('/v1/models/{name}/versions/{version}', { path: model }),
    60_000,
  )
  return (
    <Dialog title={`${formatModels(model, t)}: model.yaml`} onClose={onClose}>
      <Loaded from={details}>
        {({ manifest }) => (
          // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a keyboard must be able to scroll it
          <pre className="versions-manifest" lang="en" tabIndex={0}>
            {manifest}
          </pre>
        )}
      </Loaded>
      <div className="button-row end">
        <Button onClick={onClose}>{t.close}</Button>
      </div>
    </Dialog>
  )
}

function RemoveDialog({
  model,
  user,
  reload,
  onClose,
}: Props & { model: ModelRef; onClose(): void }) {
  const { t } = useApp()
  const text = useTexts(texts).models
  const submit = async (reason: string) => {
    await longCall('POST /v1/models/{name}/versions/{version}/remove', {
      path: model,
      body: { by: user.by, reason },
    })
    reload()
  }
  return (
    <FormDialog
      title={text.removeTitle(formatModels(model, t))}
      submit={text.remove}
      withReason
      onSubmit={submit}
      onClose={onClose}
    >
      <p>{text.removeEffect}</p>
    </FormDialog>
  )
}

/** Activates a version of a model that no product follows, such as a model for Triton clients. */
function ActivateDialog({
  model,
  user,
  reload,
  onClose,
}: Props & { model: ModelRef; onClose(): void }) {
  const { t } = useApp()
  const text = useTexts(texts).models
  const submit = async (reason: string) => {
    const { id } = await saveDraft({ models: [labelOf(model)], by: user.by, reason })
    const body = { by: user.by, reason }
    const done = await throughGate(longCall('POST /v1/drafts/{id}/release', { path: { id }, body }))
    reload({ revision: done })
  }
  return (
    <FormDialog
      title={text.activateTitle(formatModels(model, t))}
      submit={text.activate}
      withReason
      onSubmit={submit}
      onClose={onClose}
    >
      <p>{text.activateEffect}</p>
    </FormDialog>
  )
}

const dialogs = { activate: ActivateDialog, remove: RemoveDialog }

interface Change {
  action: keyof typeof dialogs
  model: ModelRef
}

function VersionState({ model }: { model: Model }) {
  const text = useTexts(texts)
  const state = shortName(model.state, 'MODEL_STATE_')
  return (
    <div className="button-row">
      {model.active && <Status tone="good">{text.active}</Status>}
      {state === 'failed' && <Status tone="bad">{text.models.failed}</Status>}
      {state === 'loading' && <Status tone="warning">{text.models.loading}</Status>}
      {state === 'ready' && <span>{text.models.runsOn(model.devices.join(', '))}</span>}
      {model.message && <NodeText>{model.message}</NodeText>}
    </div>
  )
}

function ModelCard({ name, versions, ...props }: Props & { name: string; versions: Model[] }) {
  const { recipe, recipes, user } = props
  const { t } = useApp()
  const all = useTexts(texts)
  const text = all.models
  const [change, setChange] = useState<Change>()
  const [manifest, setManifest] = useState<ModelRef>()
  const saving = useRequest()
  const users = (recipe ? [recipe] : (recipes ?? [])).filter((it) =>
    selectorsOf(it.active).some((selector) => modelOf(selector) === name),
  )
  const follower = users.find((it) => selectorsOf(it.active).includes(name))
  const inUse = users.flatMap((it) => modelLabels(it.active?.model))

  const ask = (action: Change['action'], { ref }: Model) => (
    <Button label={formatModels(ref, t)} onClick={() => setChange({ action, model: ref })}>
      {text[action]}
    </Button>
  )
  const test = ({ ref }: Model, on: RecipeHistory) =>
    saving.run(async () => {
      const models = [labelOf(ref)]
      const draft = await saveDraft({
        models,
        by: user.by,
        reason: text.testReason(formatModels(ref, t)),
      })
      go(linkTo(on.name, 'revisions', { draft: draft.id }))
    })
  const actions = (it: Model) =>
    user.canChange && (
      <>
        {users.length === 0 && (
          <a
            className="button-primary"
            aria-label={`${text.createProduct}: ${formatModels(it.ref, t)}`}
            href={href('products', {
              new: 'true',
              check: 'model',
              name: it.ref.name,
              model: labelOf(it.ref),
            })}
          >
            {text.createProduct}
          </a>
        )}
        {!it.active && follower && (
          <Button label={formatModels(it.ref, t)} onClick={() => test(it, follower)}>
            {text.test}
          </Button>
        )}
        {!it.active && !follower && !recipe && ask('activate', it)}
        {(!it.active || versions.length === 1) &&
          !inUse.includes(labelOf(it.ref)) &&
          ask('remove', it)}
      </>
    )
  const version = ({ ref }: Model) => (
    <button className="versions-link" title={text.manifest} onClick={() => setManifest(ref)}>
      {formatModels(ref, t)}
    </button>
  )
  const stamp = ({ added }: Model) => added && <Stamp by={added.author} at={added.time} />
  const { ref: current, task, inputs, labels } = versions.find((it) => it.active) ?? versions[0]
  const facts = [task, inputs[0] && `${inputs[0].width} × ${inputs[0].height} px`]
  facts.push(text.classes(labels.length))
  const userNames = users.map((it) => it.name).join(', ')
  if (recipes) facts.push(userNames ? text.usedBy(userNames) : text.unused)
  const ChangeDialog = change && dialogs[change.action]
  const optimize = user.canChange && follower && (
    <OptimizeButton model={current} product={follower.name} by={user.by} />
  )
  return (
    <Card title={name} actions={optimize}>
      <p className="muted">{facts.filter(Boolean).join(' · ')}</p>
      {recipe && !follower && <p>{text.pinned}</p>}
      <Table
        label={name}
        rows={versions}
        keyOf={(it) => it.ref.version}
        empty=""
        columns={[
          { title: text.version, cell: version },
          { title: all.state, cell: (it) => <VersionState model={it} /> },
          { title: text.addedBy, cell: stamp },
          { title: all.reason, cell: (it) => withoutKeys(it.added?.reason ?? '') },
          { title: all.actions, cell: actions, kind: 'actions' },
        ]}
      />
      <ErrorText error={saving.error} />
      {change && ChangeDialog && (
        <ChangeDialog {...props} model={change.model} onClose={() => setChange(undefined)} />
      )}
      {manifest && <ManifestDialog model={manifest} onClose={() => setManifest(undefined)} />}
    </Card>
  )
}

export function Models(props: Props) {
  const { recipe, user, params } = props
  const { t } = useApp()
  const { models: text, tabs, upload } = useTexts(texts)
  const { afterUpload } = useTexts(optimizeTexts)
  const list = useResource(apiURL('/v1/models'))
  const [uploaded, setUploaded] = useState<ModelRef>()
  const used = recipe && selectorsOf(recipe.active).map(modelOf)
  const link = (open?: string) =>
    recipe
      ? linkTo(recipe.name, 'models', { upload: open })
      : `#products?${open ? 'upload=1' : 'models'}`
  const reload: Props['reload'] = (done) => {
    list.reload()
    props.reload(done)
  }
  const cards = ({ models }: ListModelsResponse) => {
    const names = [...new Set(models.map((it) => it.ref.name))].filter(
      (name) => !used || used.includes(name) || name === uploaded?.name,
    )
    names.sort((a, b) => Number(b === uploaded?.name) - Number(a === uploaded?.name))
    if (names.length === 0) return <p className="muted">{text.none}</p>
    return names.map((name) => (
      <ModelCard
        key={name}
        {...props}
        recipe={used?.includes(name) ? recipe : undefined}
        name={name}
        versions={models
          .filter((it) => it.ref.name === name)
          .sort((a, b) => Number(b.ref.version) - Number(a.ref.version))}
        reload={reload}
      />
    ))
  }
  return (
    <>
      {user.canChange && (
        <div className="button-row">
          {recipe && <h2 className="grow">{tabs.models}</h2>}
          <a className={recipe ? 'button-secondary' : 'button-primary'} href={link('1')}>
            {upload.title}
          </a>
        </div>
      )}
      {uploaded && (
        <Note tone="good">
          <p role="status">{upload.done(formatModels(uploaded, t))}</p>
          <p>{afterUpload}</p>
        </Note>
      )}
      <Loaded from={list}>{cards}</Loaded>
      {user.canChange && params.upload && (
        <UploadDialog
          by={user.by}
          name={used?.[0]}
          onUploaded={(ref) => {
            setUploaded(ref)
            reload()
          }}
          onClose={() => location.replace(link())}
        />
      )}
    </>
  )
}
