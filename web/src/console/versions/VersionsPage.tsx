import { Page } from '../ui/layout.tsx'

export default function VersionsPage() {
  return <Page title="Versions">{null}</Page>
}
