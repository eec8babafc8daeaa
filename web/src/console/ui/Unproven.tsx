import { apiURL } from '../../api/routes.ts'
import { href, path } from '../../app/route.ts'
import { texts } from '../i18n/index.ts'
import { Note } from './layout.tsx'
import { useResource } from './useResource.ts'
import { useTexts } from './useTexts.ts'

/** Warns of each of these recipes that has never found an independent defect. */
export function Unproven({ recipes, asks }: { recipes: string[]; asks?: boolean }) {
  const text = useTexts(texts).unproven
  const all = useResource(apiURL('/v1/unproven-recipes')).value?.recipes ?? []
  return all
    .filter(({ name }) => recipes.includes(name))
    .map(({ name, taught, tools }) => (
      <Note key={name} tone="warning">
        <div className="button-row">
          <p className="grow">
            <b>{text.title(name)}</b> {tools.length > 0 && text.tools(tools.join(', '))}{' '}
            {text.remedy} {asks && taught && <b>{text.question}</b>}
          </p>
          {!asks && (
            <a className="button-secondary" href={href(path`products/${name}/images`)}>
              {text.action}
            </a>
          )}
        </div>
      </Note>
    ))
}
