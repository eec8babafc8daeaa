import { Page } from '../ui/layout.tsx'

export default function SystemPage() {
  return <Page title="System">{null}</Page>
}
